package gateway

import (
	"errors"
	"fmt"
	"io"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/ondemand"
	"imroute/node/internal/transport"
)

func TestDrainGoesOnWhileSlotsMove(t *testing.T) {
	for name, tc := range map[string]struct {
		code  wire.Code // with which a slot ends every 3 s
		slots uint32
		lasts time.Duration
	}{
		"until they stall":       {wire.Superseded, 8, 24*time.Second + holderStall},
		"until its time-out":     {wire.Superseded, 19, time.Minute},
		"not if they only leave": {wire.Bye, 3, 10 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			clock := newManualClock()
			r := newRig(t, manual(clock, func(c *Config, _ *fakeNode) { c.Idle, c.DrainTimeout = time.Hour, time.Minute }))
			c := r.dial()
			holder, browser := r.loginHolder(c, 0), r.login(r.dial(), "browser")
			var slots []*Session
			for n := range tc.slots {
				slots = append(slots, r.hold(c, slotLogin(n+1, fmt.Sprint("u", n))))
			}
			r.SetAccepting(false, wire.Draining)
			holder.Goaway(wire.Draining, 10*time.Second)
			browser.Goaway(wire.Draining, 10*time.Second)
			end := clock.Now().Add(tc.lasts)
			for _, s := range slots {
				clock.advance(3 * time.Second)
				s.Close(tc.code, "")
			}
			if code := browser.CloseCode(); code != wire.None || r.ClientsMove() != (tc.code == wire.Superseded) {
				t.Fatalf("the other client has %v; clients move: %v", code, r.ClientsMove())
			}
			if clock.advance(end.Sub(clock.Now()) - tick); holder.CloseCode() != wire.None {
				t.Fatal("the holder was closed early")
			}
			if clock.advance(tick); holder.CloseCode() != wire.Draining || browser.CloseCode() != wire.Draining {
				t.Errorf("at the end: %v and %v", holder.CloseCode(), browser.CloseCode())
			}
		})
	}
}

func TestKindOutlastsAHolderThatMoves(t *testing.T) {
	r := newFencedRig(t)
	r.c.send(&wire.Frame{Type: wire.TypeDeclare, To: "room-*", ID: 1})
	expectIn(t, r.c, 0, wire.TypeResult, wire.OK)
	instance, withdrawn := <-r.instances, false
	r.holder.mu.Lock()
	k := r.holder.carrier.kinds["room-"]
	withdraw := k.withdraw
	k.withdraw = sync.OnceFunc(func() {
		withdrawn = true
		withdraw()
	})
	r.holder.mu.Unlock()
	r.holder.Goaway(wire.Draining, patience)
	r.c.send(&wire.Frame{Type: wire.TypeBye})
	<-r.holder.Fenced()
	if reply := instance.Answer(ondemand.Request{Start: "room-1"}); withdrawn || reply.Code != wire.NotReady {
		t.Errorf("withdrawn: %v; a start gets %v", withdrawn, reply.Code)
	}
	if r.clock.advance(redeclareTime); !withdrawn {
		t.Error("the kind is still announced")
	}
}

func TestDrainLetsAStickyProxyTryAnotherNode(t *testing.T) {
	clock := newManualClock()
	r := newRig(t, manual(clock, nil))
	_, addr := r.Addrs()
	answers := func() bool {
		ws, _, err := websocket.Dial(t.Context(), "ws://"+addr+transport.PathWS, &websocket.DialOptions{Subprotocols: []string{Subprotocol}})
		if err == nil {
			_ = ws.CloseNow()
		} else if !errors.Is(err, io.EOF) {
			t.Fatal(err)
		}
		return err == nil
	}
	logIn := func(avoid string) {
		c, login := r.dialWS(), loginFrame("bob")
		login.Node = avoid
		c.send(login)
		expectKick(t, c, wire.Draining)
	}
	r.SetAccepting(false, wire.Draining)
	if logIn("n2"); !answers() {
		t.Error("a client that has not come back gets no response")
	}
	logIn("n1")
	mqtt := httptest.NewRequest("GET", "/mqtt", nil)
	mqtt.RemoteAddr = "127.0.0.1:1"
	mqtt.Header.Set("Sec-WebSocket-Protocol", "mqtt")
	r.serveWS(&Front{Name: "mqtt", Subprotocol: "mqtt", AnyOrigin: true}, httptest.NewRecorder(), mqtt) // must not use up the close
	if answers() {
		t.Error("a proxy that has led a client back gets a response")
	}
	if !answers() {
		t.Error("one login has closed two handshakes")
	}
	logIn("n1")
	if r.SetAccepting(true, 0); !answers() {
		t.Error("the cancelled drain still closes connections")
	}
	r.SetAccepting(false, wire.Draining)
	if clock.advance(stickyTime + tick); !answers() {
		t.Error("the address is never forgotten")
	}
}
