package client

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
)

func TestNodeThatIsTooOld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, "a:1")
		dialled := make(chan error)
		go func() {
			_, err := Dial(t.Context(), n.config("a:1"))
			dialled <- err
		}()
		fc := n.nodes["a:1"].accept()
		fc.want(wire.TypeLogin)
		fc.send(wire.Frame{Type: wire.TypeWelcome, Epoch: 1, Node: "n1", Revision: wire.MinRevision})
		why := wire.ErrorOf(<-dialled, wire.None)
		if why.Code != wire.Refused || !strings.Contains(why.Text, "node n1 is too old for this SDK: upgrade the cluster") {
			t.Errorf("Dial returns %v", why)
		}
	})
}

// A node leaves resume out of a welcome that crosses the end of its incarnation.
func TestWelcomeWithoutResumeIsTriedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, "a:1")
		cfg := n.config("a:1")
		cfg.DisableResume = false
		c := open(t, cfg, func() {
			n.nodes["a:1"].welcome(1)
			fc := n.nodes["a:1"].accept()
			fc.want(wire.TypeLogin)
			fc.send(wire.Frame{Type: wire.TypeWelcome, Epoch: 2, Node: "n1", Revision: wire.NodeRevision, Resume: 1})
			fc.want(wire.TypeResume)
		})
		shut(t, c)
	})
}

// A node of the last release would ignore the due time.
func TestNodeWithoutSchedules(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, "a:1")
		dialled := make(chan *Client)
		go func() {
			c, _ := Dial(t.Context(), n.config("a:1"))
			dialled <- c
		}()
		fc := n.nodes["a:1"].welcome(1)
		c := <-dialled
		defer c.Close(t.Context())
		later := Schedule("close", time.Now().Add(time.Hour))
		results := make(chan Result, 1)
		if _, err := c.SendToAsync(ToClient("bob"), nil, wire.AckOwner, time.Minute, func(r Result) { results <- r }, later); err != nil {
			t.Fatal(err)
		}
		fc.want(wire.TypeSend)
		fc.kick(wire.Frame{Code: wire.ShuttingDown})

		fc = n.nodes["a:1"].accept()
		fc.want(wire.TypeLogin)
		fc.send(wire.Frame{Type: wire.TypeWelcome, Epoch: 2, Node: "n1", Revision: wire.MinRevision, Receipts: 1})
		if r := <-results; r.Code != wire.Unknown || !strings.Contains(r.Text, "too old for scheduled messages") {
			t.Errorf("the repeat ends with %+v", r)
		}
		if r, err := c.Send(t.Context(), "bob", nil, later); r.Code != wire.Refused {
			t.Errorf("a new message ends with %v", err)
		}
	})
}
