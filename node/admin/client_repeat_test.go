package admin

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"imroute/mesh/wire"
)

// TestRefusalAfterLostAnswer: the first node takes the request and dies. The second one refuses it.
func TestRefusalAfterLostAnswer(t *testing.T) {
	node := func(status int, answer string) string {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.URL.Path == "/healthz":
			case status == 0:
				panic(http.ErrAbortHandler)
			default:
				w.WriteHeader(status)
				_, _ = io.WriteString(w, answer)
			}
		}))
		t.Cleanup(s.Close)
		return s.URL
	}
	send := func(addrs ...string) (SendResult, error) {
		c, err := NewClient(ClientConfig{Addrs: addrs})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		return c.Send(t.Context(), SendRequest{To: "bob", Payload: new("hi"), Keep: true})
	}
	dies, full := node(0, ""), node(http.StatusOK, `{"result":"full","code":16}`)
	if r, err := send(dies, full); err != nil || r.Code != wire.Unknown || r.Result != "unknown" {
		t.Errorf("a full store after a lost answer: %+v, %v", r, err)
	}
	if r, err := send(full, dies); err != nil || r.Code != wire.Full {
		t.Errorf("a full store at the first attempt: %+v, %v", r, err)
	}
	if r, err := send(dies, node(http.StatusOK, `{"result":"stored","code":14}`)); err != nil || r.Code != wire.Stored {
		t.Errorf("stored after a lost answer: %+v, %v", r, err)
	}
	for _, code := range []wire.Code{wire.Offline, wire.OutOfOrder, wire.Forbidden, 999} {
		c, err := NewClient(ClientConfig{Addrs: []string{dies, node(http.StatusOK, fmt.Sprintf(`{"code":%d}`, code))}})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if r, err := c.Send(t.Context(), SendRequest{To: "bob", Payload: new("hi")}); err != nil || r.Code != wire.Unknown {
			t.Errorf("%v after a lost answer: %+v, %v", code, r, err)
		}
	}
	for _, status := range []int{http.StatusServiceUnavailable, http.StatusTooManyRequests, http.StatusForbidden, http.StatusConflict} {
		if _, err := send(dies, node(status, "")); !IsTimeout(err) {
			t.Errorf("%d after a lost answer: %v", status, err)
		}
	}
}
