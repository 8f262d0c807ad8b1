package replaytest

import (
	"slices"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/internal/routing"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/test/kit/simnet"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/wait"
)

// Each test here stalls one step of a return, and sends a message that is lost unless the next step waits for it.

// stall is far longer than a return takes, and shorter than any timeout of a hold or a lease.
const stall = 500 * time.Millisecond

// roles returns the indexes of the routing table's leader and of the two other nodes.
func (r *rig) roles() (leader, second, third int) {
	leader = slices.Index(r.Nodes, r.Leader(r.Nodes...))
	return leader, (leader + 1) % 3, (leader + 2) % 3
}

// setPath first waits for direct connections, because a detour would bypass the fault.
func (r *rig) setPath(from, to int, p simnet.Path) {
	wait.Until(r.T, "direct connections", func() bool { return r.Nodes[from].Parts().Mesh.DirectAddr(r.Nodes[to].ID()) != "" })
	r.Net.Set(r.Host(r.Nodes[from].Name()), r.Host(r.Nodes[to].Name()), p)
}

// absentMember returns a member of the room with resume, whose session at a node has ended.
func (r *rig) absentMember(at int) *app {
	cfg := r.config("bob", at, true, "room")
	cfg.BackoffMax = 50 * time.Millisecond
	bob := r.app(cfg)
	bob.leave()
	return bob
}

// post sends to the room without an acknowledgement, so the node uses its own table and nobody repeats the message.
func (a *app) post(text string) {
	a.r.T.Helper()
	_, err := a.SendTo(a.r.Ctx, room, []byte(text), client.WithAck(wire.AckNone))
	a.r.Must(err)
	time.Sleep(50 * time.Millisecond) // its node has chosen the targets
}

// rawMember logs in a member of the room without resume.
func (r *rig) rawMember(at int, attempt uint64) *testcluster.Raw {
	r.T.Helper()
	bob := r.RawLoginFrame(r.Nodes[at], &wire.Frame{
		Type: wire.TypeLogin, Client: "bob", Instance: 8, Attempt: attempt, Version: 1, Groups: []string{"room"},
	})
	bob.Want(wire.TypeWelcome)
	return bob
}

// drainedMember returns a member without resume that its node has asked to move.
func (r *rig) drainedMember(at int) *testcluster.Raw {
	r.T.Helper()
	bob := r.rawMember(at, 1)
	_, err := r.Admin.Drain(r.Ctx, r.Nodes[at].Name(), false)
	r.Must(err)
	bob.Want(wire.TypeGoaway)
	return bob
}

// The sender's node lags, so its table still names only the former node.
func TestFetchWaitsUntilAllNodesKnowTheJoins(t *testing.T) {
	three(t, func(t *testing.T, r *rig) {
		former, next, sender := r.roles()
		ann, bob := r.app(r.config("ann", sender, false)), r.absentMember(former)
		r.setPath(former, sender, simnet.Path{Cut: true})
		bob.returnTo(next)
		time.Sleep(stall)
		holders := r.Nodes[sender].Parts().Table.Holders(wire.Topic{Kind: wire.TopicGroup, Name: "room"}, nil)
		if len(holders) != 1 || holders[0].Node != r.Nodes[former].ID() {
			t.Fatalf("the sender's table does not lag: the room is at %v", holders)
		}
		ann.post("late")
		r.Net.Heal()
		bob.sees("back", "late")
	})
}

func TestFetchWaitsForTheLanesToTheFormerNode(t *testing.T) {
	three(t, func(_ *testing.T, r *rig) {
		next, former, sender := r.roles()
		ann, bob := r.app(r.config("ann", sender, false)), r.absentMember(former)
		r.setPath(sender, former, simnet.Path{Cut: true})
		ann.post("late")
		bob.returnTo(next)
		time.Sleep(stall)
		r.Net.Heal()
		bob.sees("back", "late")
	})
}

// slowMember blocks the fan-out of its group, as a crowd of members does on a real processor.
type slowMember struct {
	routing.Session
	proceed chan struct{}
}

func (*slowMember) Client() wire.ClientID { return wire.ClientID{ID: "slow"} }

func (*slowMember) ReportLoss() {}

func (m *slowMember) DeliverMulticast(*ownership.Multicast) wire.Code {
	<-m.proceed
	return wire.None
}

func TestFetchWaitsForTheFanoutOfTheFormerNode(t *testing.T) {
	three(t, func(t *testing.T, r *rig) {
		next, former, sender := r.roles()
		ann, bob := r.app(r.config("ann", sender, false)), r.absentMember(former)
		parts, slow := r.Nodes[former].Parts(), &slowMember{proceed: make(chan struct{})}
		proceed := sync.OnceFunc(func() { close(slow.proceed) })
		defer proceed()
		member := parts.Routed.NewMember(slow)
		defer member.End()
		member.Join(wire.Topic{Kind: wire.TopicGroup, Name: "room"}, func(*wire.Error) {})
		ann.post("first") // the list may get this one before the slow member does
		ann.post("second")
		wait.Until(t, "a queued message", func() bool { return parts.Router.FanoutBytes() > 0 })
		bob.returnTo(next)
		time.Sleep(stall)
		proceed()
		bob.sees("back", "first", "second")
	})
}

// The client hangs up, so its next login needs no answer from the former node once the route is gone.
func TestRouteStaysUntilTheListIsAnnounced(t *testing.T) {
	three(t, func(t *testing.T, r *rig) {
		sender, former, next := r.roles()
		ann, bob := r.app(r.config("ann", sender, false)), r.drainedMember(former)
		r.setPath(former, next, simnet.Path{Delay: stall})
		r.Must(bob.Conn.Close())
		ann.post("missed")
		time.Sleep(stall / 2) // long enough for a removal of the route to reach every table
		bob = r.rawMember(next, 2)
		time.Sleep(stall)
		r.Net.Heal()
		ann.post("live")
		if got := string(bob.Want(wire.TypeDeliver).Payload); got != "missed" {
			t.Errorf("the first message of the next session is %q", got)
		}
	})
}

// The client has stopped reading, so most messages are still in the queue when its next login ends the session.
func TestMoveReplaysUnwrittenMessages(t *testing.T) {
	three(t, func(t *testing.T, r *rig) {
		const messages = 10
		sender, former, next := r.roles()
		ann, old := r.app(r.config("ann", sender, false)), r.drainedMember(former)
		for i := range byte(messages) {
			ann.post(string(slices.Repeat([]byte{i}, 64<<10)))
		}
		bob := r.rawMember(next, 2)
		var written byte
		for f := new(wire.Frame); old.In.Next(f) == nil; {
			if f.Type == wire.TypeDeliver {
				written++
			}
		}
		if written == messages {
			t.Fatal("the former session has written all messages")
		}
		time.Sleep(stall)
		ann.post(string([]byte{messages}))
		first := bob.Want(wire.TypeDeliver).Payload[0]
		if first > written { // it may be lower: a failed write is replayed as a whole
			t.Fatalf("the former session has written %d messages, and the next one begins with number %d", written, first)
		}
		for want := first + 1; want <= messages; want++ {
			if got := bob.Want(wire.TypeDeliver).Payload[0]; got != want {
				t.Fatalf("bob got message %d, want %d", got, want)
			}
		}
	})
}
