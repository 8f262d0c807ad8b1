package server

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/api"
)

// TestCallsInFlight: a server takes as many calls as the manual says from operators, and as many
// again from back ends. The stub holds each call until the test ends, so no time-out frees a place.
func TestCallsInFlight(t *testing.T) {
	entered, release := make(chan struct{}), make(chan struct{})
	b := &stub{onCall: func(context.Context) error {
		entered <- struct{}{}
		<-release
		return nil
	}}
	s := start(t, b, func(c *config) {
		c.HeaderTimeout = patience
		c.stub().checkKey = func(string) (api.Key, bool) { return api.Key{ID: "k", Scopes: wire.ScopeSend}, true }
	})
	manual, err := os.ReadFile("../../../../docs/reference/limits.md")
	row := fmt.Sprintf("| calls in flight at a node | %d of operators, and as many of back ends |", s.cfg.MaxCalls)
	if err != nil || !strings.Contains(string(manual), row) {
		t.Errorf("docs/reference/limits.md lacks the row %q: %v", row, err)
	}

	var calls sync.WaitGroup
	defer calls.Wait()
	defer close(release)
	for _, token := range []string{testToken, admin.KeyPrefix + "x"} {
		// send returns the status of a call, or 0 once the stub holds it.
		send := func() int {
			answered := make(chan int, 1)
			calls.Go(func() {
				defer close(answered) // raw may end the goroutine
				code, _, _ := raw(t, s, "POST", "/v1/messages", `{"to":"bob","payload":"x"}`, "Authorization", "Bearer "+token)
				answered <- code
			})
			select {
			case <-entered:
				return 0
			case code := <-answered:
				return code
			}
		}
		for i := range s.cfg.MaxCalls {
			if code := send(); code != 0 {
				t.Fatalf("call %d of %d got status %d", i+1, s.cfg.MaxCalls, code)
			}
		}
		for i := range 200 {
			if code := send(); code != http.StatusTooManyRequests {
				t.Fatalf("call %d above the limit got status %d, want 429", i+1, code)
			}
		}
	}
}
