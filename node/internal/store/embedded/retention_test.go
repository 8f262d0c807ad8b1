package embedded

import (
	"log/slog"
	"math/rand/v2"
	"net"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/node/internal/store/storetest"
	"imroute/raftfsm/raftgroup"
	"imroute/testdata/kit/seed"
	"imroute/testdata/kit/wait"
)

// unconnected is the network of a group with one member.
type unconnected struct{ net.Listener }

func (unconnected) Dial(raft.ServerAddress, time.Duration) (net.Conn, error) {
	return nil, net.ErrClosed
}

// onlyMember returns a store of the newest format.
func onlyMember(t testing.TB) *member {
	check := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(err)
	g, err := OpenGroup(GroupConfig{Dir: t.TempDir(), Founders: []wire.NodeID{1}, Raft: raftgroup.Config{
		Local: 1, Layer: unconnected{listener}, Logger: slog.New(slog.DiscardHandler), Fatal: func(err error) { panic(err) },
		Heartbeat: 20 * time.Millisecond, Election: 20 * time.Millisecond,
	}})
	check(err)
	t.Cleanup(func() { check(g.Close()) })
	wait.Until(t, "the member leads", g.IsLeader)
	m := &member{Group: g}
	check(m.Upgrade())
	check(m.BuildIndexes(t.Context()))
	return m
}

func TestRetentionFollowsModel(t *testing.T) {
	(&storetest.Retainer{T: t, Store: onlyMember(t)}).FollowModel(rand.New(rand.NewPCG(seed.Of(t), 1)))
}

func TestRetentionReadsLittle(t *testing.T) {
	m := onlyMember(t)
	r, scanned := &storetest.Retainer{T: t, Store: m}, &m.machine.state.scanned
	cost := func(work func()) int {
		before := scanned.Load()
		work()
		return int(scanned.Load() - before)
	}
	r.IdlePasses(cost)
	r.LongConversation(cost)
}

func TestMarksGoWithMessages(t *testing.T) {
	(&storetest.Retainer{T: t, Store: onlyMember(t)}).MarksGoWithMessages()
}

func TestUnsentMarksStay(t *testing.T) {
	(&storetest.Retainer{T: t, Store: onlyMember(t)}).UnsentMarksStay()
}

func TestEndedMembershipsAreDropped(t *testing.T) {
	m := onlyMember(t)
	(&storetest.Retainer{T: t, Store: m}).EndedMemberships(func() int {
		return len((&stepper{s: m.machine.state}).rowsOf(rowSpan))
	})
}

func TestSpansOutOfOrder(t *testing.T) {
	(&storetest.Retainer{T: t, Store: onlyMember(t)}).SpansOutOfOrder()
}

func TestRuleChangeEndsPass(t *testing.T) {
	(&storetest.Retainer{T: t, Store: onlyMember(t)}).RuleChangeEndsPass()
}

func BenchmarkIdlePass(b *testing.B) {
	storetest.BenchmarkIdlePass(b, func(t testing.TB) store.Storage { return onlyMember(t) })
}
