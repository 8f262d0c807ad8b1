package admin

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"imroute/mesh/wire"
)

// answering returns the address of a node that gives each call the same answer. With status 0, it dies instead.
func answering(t *testing.T, status int, answer string) string {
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

func TestUnavailableNodeHidesNoOpenOutcome(t *testing.T) {
	dies, unavailable := answering(t, 0, ""), answering(t, http.StatusServiceUnavailable, "")
	for _, addrs := range [][]string{{unavailable, dies}, {dies, unavailable}, {unavailable, answering(t, http.StatusGatewayTimeout, "")}} {
		c, err := NewClient(ClientConfig{Addrs: addrs})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		_, asked := c.Request(t.Context(), Request{To: "till-7", Payload: new("charge")})
		_, sent := c.Send(t.Context(), SendRequest{To: "bob", Payload: new("hi")})
		changed := c.do(t.Context(), call{method: http.MethodPut, path: "/v1/bans/bob"})
		for name, err := range map[string]error{"a request": asked, "a message": sent, "a change": changed} {
			if !is(err, StatusTimeout) && !is(err, StatusUnreachable) {
				t.Errorf("%s that may have taken effect fails with %v", name, err)
			}
		}
	}
}

// TestRefusalAfterLostAnswer: the first node takes the request and dies. The second one refuses it.
func TestRefusalAfterLostAnswer(t *testing.T) {
	node := func(status int, answer string) string { return answering(t, status, answer) }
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
