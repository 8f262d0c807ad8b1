package client

import (
	"strings"
	"testing"
	"testing/synctest"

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
		fc.send(wire.Frame{Type: wire.TypeWelcome, Epoch: 1, Node: "n1", Revision: wire.MinRevision - 1, Receipts: 1})
		why := wire.ErrorOf(<-dialled, wire.None)
		if why.Code != wire.Refused || !strings.Contains(why.Text, "node n1 is too old for this SDK: upgrade the cluster to 0.10.0") {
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
