package routing

import (
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/base/filter"
	"imroute/raftfsm"
)

func TestOnlyTheTableEndsPartsAfterRestart(t *testing.T) {
	for _, subscription := range []string{"a/+", "$share/s/a/+"} {
		g := newPublishRig(t)
		l := g.peer(2, 1<<20)
		g.op(2, raftfsm.Op{Kind: raftfsm.Join, Topic: filter.Row("", subscription)})
		g.publish("a/b", wire.AckClient)
		g.PeerRestarted(l)
		if len(g.sender) > 0 {
			t.Errorf("%s: the publish has ended with %+v", subscription, <-g.sender)
		}
		g.NodeEnded(2, rigInc)
		if len(g.sender) != 1 {
			t.Errorf("%s: the publish outlasts the incarnation", subscription)
		}
	}
}

func TestLostPublishIsNotAcknowledged(t *testing.T) {
	g := newPublishRig(t)
	l := g.peer(2, 1<<20)
	g.op(2, raftfsm.Op{Kind: raftfsm.Join, Topic: filter.Row("", "a/+")})
	g.publish("a/b", wire.AckOwner)
	_ = l.Close()
	g.wants(wire.Unavailable, 0)
}

func TestWhatIsResent(t *testing.T) {
	g := newPublishRig(t)
	l := g.peer(2, 1<<20)
	for kind, want := range map[wire.Kind]bool{
		wire.ToGroup: true, wire.ToTopic: true, wire.ToAll: true, wire.ToShare: true, wire.ToClient: false, wire.ToService: false,
	} {
		if got := g.Resend(l, &wire.Forward{Kind: kind, Incarnation: rigInc}, false); got != want {
			t.Errorf("%v: %v, want %v", kind, got, want)
		}
		if g.Resend(l, &wire.Forward{Kind: kind, Incarnation: rigInc - 1}, false) {
			t.Errorf("%v is resent to an incarnation that has ended", kind)
		}
	}
}
