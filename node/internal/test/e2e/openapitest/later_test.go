package openapitest

import (
	"bytes"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strconv"
	"testing"
)

// laterItems has what a later release adds to the lists of these names: a copy of the first item, with
// values that no enum has today.
var laterItems = map[string]map[string]any{
	"changes":       {"type": "pin", "kind": "channel"},
	"conversations": {"kind": "channel"},
	"events":        {"event": "pinned"},
}

// grow adds a field to each object in v, and laterItems to their lists.
func grow(v any) {
	switch v := v.(type) {
	case []any:
		for _, item := range v {
			grow(item)
		}
	case map[string]any:
		for name, field := range v {
			if name == "by_node" {
				continue // its keys are names of nodes, and not fields
			}
			grow(field)
			if list, _ := field.([]any); len(list) > 0 && laterItems[name] != nil {
				item := maps.Clone(list[0].(map[string]any))
				maps.Copy(item, laterItems[name])
				v[name] = append(list, item)
			}
		}
		v["added_later"] = map[string]any{"count": 1}
	}
}

// grown returns a JSON body as a later release may write it.
func grown(body io.ReadCloser) (io.ReadCloser, int64, error) {
	defer body.Close()
	decoder := json.NewDecoder(body)
	decoder.UseNumber()
	var v any
	if err := decoder.Decode(&v); err != nil {
		return nil, 0, err
	}
	grow(v)
	text, err := json.Marshal(v)
	return io.NopCloser(bytes.NewReader(text)), int64(len(text)), err
}

// laterAPI returns the URL of a proxy for a node's admin port, whose answers have grown.
func laterAPI(t *testing.T, node string) string {
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: node})
	proxy.ModifyResponse = func(r *http.Response) (err error) {
		r.Body, r.ContentLength, err = grown(r.Body)
		r.Header.Set("Content-Length", strconv.FormatInt(r.ContentLength, 10))
		return err
	}
	server := httptest.NewServer(proxy)
	t.Cleanup(server.Close)
	return server.URL
}

// laterWebhooks returns the URL of a proxy for a back end, whose requests have grown. They wait until
// the back end's address is set.
func laterWebhooks(t *testing.T) (proxyURL string, setBackEnd func(addr string)) {
	var proxy http.Handler
	known := make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var err error
		if r.Body, r.ContentLength, err = grown(r.Body); err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
			return
		}
		select {
		case <-known:
			proxy.ServeHTTP(w, r)
		case <-t.Context().Done():
		}
	}))
	t.Cleanup(server.Close)
	return server.URL, func(addr string) {
		proxy = httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: addr})
		close(known)
	}
}
