package admin

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"imroute/mesh/wire"
)

func TestOrderStaysInRepeatsAndSurvivesAClockThatWasAhead(t *testing.T) {
	const future = uint64(1 << 62)
	orders := make(chan string, 10)
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			return
		}
		orders <- r.Header.Get(OrderHeader)
		switch len(orders) {
		case 1:
			w.WriteHeader(http.StatusServiceUnavailable)
		case 2:
			w.Header().Set(SupersededHeader, fmt.Sprint(future))
		}
	}))
	defer node.Close()
	for range 2 {
		c, err := NewClient(ClientConfig{Addrs: []string{node.URL, node.URL}, Caller: "script", DialTimeout: LongCall})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if err := c.Edit(t.Context(), ConversationRef{User: "a", Kind: wire.ToUser, With: "b"}, 1, nil); err != nil {
			t.Fatal(err)
		}
	}
	if len(orders) != 4 {
		t.Fatalf("%d requests, want 4", len(orders))
	}
	first, repeat, anew, nextRun := <-orders, <-orders, <-orders, <-orders
	caller, _, _ := strings.Cut(first, ":")
	if repeat != first || anew != fmt.Sprint(caller, ":", future+1) || !strings.HasPrefix(nextRun, caller+":") {
		t.Errorf("the requests have %q, %q, %q and %q", first, repeat, anew, nextRun)
	}
}
