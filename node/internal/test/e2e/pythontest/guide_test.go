package pythontest

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"imroute/node/admin"
	"imroute/node/internal/test/faults"
	"imroute/testdata/kit/testpython"
	"imroute/testdata/kit/wait"
)

// startBusyModel returns the URL of a model that echoes its prompt, once it has used up refusals for status 429.
func startBusyModel(t *testing.T, refusals *atomic.Int64) string {
	model, err := url.Parse(testpython.StartModel(t, func(call *testpython.Completion) {
		call.Send(testpython.Token(call.Prompt))
		call.Send(testpython.Finished)
	}))
	if err != nil {
		t.Fatal(err)
	}
	forward := httputil.NewSingleHostReverseProxy(model)
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if refusals.Add(-1) < 0 {
			forward.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Retry-After-Ms", "1")
		w.WriteHeader(http.StatusTooManyRequests)
	}))
	t.Cleanup(front.Close)
	return front.URL
}

func TestGuideRetriesARateLimit(t *testing.T) {
	testpython.Interpreter(t)
	c := faults.Start(t, faults.Options{Nodes: 1, Timings: faults.PatientTimings()})
	api := c.Nodes[0].Admin()
	var refusals atomic.Int64
	testpython.StartWorker(t, root, "worker", startBusyModel(t, &refusals), adminAddrs(c)...)
	var since uint64
	ask := func(text string) (answer admin.Change) {
		wait.For(t, "a stored question", func() error {
			return store(t, api, admin.SendRequest{From: "ann", Kind: "user", To: "assistant", Payload: &text, Key: text})
		})
		wait.Until(t, "the end of the answer", func() bool {
			page, _ := api.Changes(t.Context(), admin.ChangeQuery{Since: since}) // an error is tried again
			for _, change := range page.Changes {
				if since = change.At; change.Type == admin.ChangeEnd {
					answer = change
				}
			}
			return answer.At != 0
		})
		return answer
	}

	refusals.Store(100)
	if a := ask("One?"); !a.Incomplete || !strings.Contains(string(a.Data), "The model is busy.") {
		t.Errorf("with a model that stays busy: %+v", a)
	}
	refusals.Store(3)
	if a := ask("Two?"); a.Incomplete || *a.Payload != "system: Be brief.|user: Two?" {
		t.Errorf("after three refusals: %+v with %q", a, *a.Payload)
	}
}
