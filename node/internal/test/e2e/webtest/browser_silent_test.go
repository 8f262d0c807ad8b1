package webtest_test

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"testing"

	"imroute/node/client"
	"imroute/node/internal/test/faults"
	"imroute/testdata/kit/tier"
)

// TestBrowserConsoleNoticesSilence: a broken network may leave a stream open that brings nothing.
// The console asks again.
func TestBrowserConsoleNoticesSilence(t *testing.T) {
	tier.Long(t, "starts a node and a browser")
	browser := startBrowser(t)
	c := faults.Start(t, faults.Options{Nodes: 1, Timings: faults.DefaultTimings()})
	node := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: c.Nodes[0].AdminAddr})
	var traces atomic.Int32
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/v1/trace" || traces.Add(1) > 1 {
			node.ServeHTTP(w, r)
			return
		}
		_, _ = w.Write([]byte("{\"event\":\"began\"}\n"))
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	}))
	t.Cleanup(front.Close)
	p := openTab(t, browser, "silent", front.URL+"/")
	ann := dial(t, client.Config{Addrs: []string{c.Nodes[0].ClientTCP}, Client: "ann"})
	connect(t, c.Nodes[0], "bob")
	p.traceWhile("bob", "ann to bob", func() error { return failure(ann.Send(t.Context(), "bob", []byte("hi"))) })
}
