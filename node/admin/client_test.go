package admin

import (
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

// TestLongCallNeedsALivingNode: a stopped process accepts connections and never answers. A call
// that may take an hour must not wait for it.
func TestLongCallNeedsALivingNode(t *testing.T) {
	minority := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) }))
	defer minority.Close()
	stopped, err := net.Listen("tcp", "127.0.0.1:0") // nobody accepts
	if err != nil {
		t.Fatal(err)
	}
	defer stopped.Close()
	c, err := NewClient(ClientConfig{Addrs: []string{minority.URL, stopped.Addr().String()}, DialTimeout: 100 * time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for range 20 { // on a busy machine, the living node may be too slow as well
		if _, err = c.VerifyStore(t.Context()); is(err, StatusUnavailable) {
			break
		}
	}
	if !is(err, StatusUnavailable) {
		t.Errorf("%v", err)
	}

	// The reason of a node that answers says more than the silence of another one.
	silent := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusGatewayTimeout) }))
	defer silent.Close()
	if c, err = NewClient(ClientConfig{Addrs: []string{silent.URL, minority.URL}}); err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, _, err := c.Backup(t.Context()); !is(err, StatusUnavailable) {
		t.Errorf("%v", err)
	}
}

func TestTokenAsItsFileHasIt(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if got := r.Header.Get("Authorization"); got != "Bearer abc" {
			t.Errorf("the header is %q", got)
		}
		_, _ = w.Write([]byte("{}"))
	}))
	defer server.Close()
	c, err := NewClient(ClientConfig{Addrs: []string{server.URL}, Token: "\uFEFFabc\r\n"})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := c.RouteStats(t.Context()); err != nil {
		t.Error(err)
	}
	if _, err := NewClient(ClientConfig{Addrs: []string{server.URL}, Token: "abc\ndef"}); err == nil || !strings.Contains(err.Error(), "line break") {
		t.Errorf("two lines: %v", err)
	}
}
