package replaytest

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/internal/test/kit/simnet"
	"imroute/testdata/kit/wait"
)

func TestStoredMessagesAreReplayed(t *testing.T) {
	for name, tc := range map[string]struct {
		event func(r *rig, ann *app, seq uint64)
		want  string
	}{
		"nothing": {func(*rig, *app, uint64) {}, "back one typing two"},
		"recall":  {func(r *rig, ann *app, seq uint64) { r.Must(ann.Recall(r.Ctx, room, seq)) }, "back typing two"},
		"edit":    {func(r *rig, ann *app, seq uint64) { r.Must(ann.Edit(r.Ctx, room, seq, []byte("1"))) }, "back 1 typing two"},
		"removal": {func(r *rig, _ *app, _ uint64) { r.Must(r.Admin.RemoveMember(r.Ctx, "room", wire.ClientID{ID: "bob"})) }, "gap"},
	} {
		t.Run(name, func(t *testing.T) {
			three(t, func(_ *testing.T, r *rig) {
				ann, bob := r.app(r.config("ann", 0, false)), r.app(r.config("bob", 1, true, "room"))
				r.Must(ann.JoinForGood(r.Ctx, "room"))
				ann.store("before", room)
				bob.sees("before")
				bob.leave()
				seq := ann.store("one", room)
				time.Sleep(100 * time.Millisecond) // stored and live messages have no common order
				ann.say(room, "typing")
				ann.store("two", room)
				tc.event(r, ann, seq)
				bob.sees(strings.Fields(tc.want)...)
			})
		})
	}
}

// The former node hears of a message and a recall only after the client has asked for its list.
func TestReplayWaitsForTheFormerNode(t *testing.T) {
	three(t, func(_ *testing.T, r *rig) {
		r.app(r.config("founder", 0, false)).store("first", client.ToGroup("elsewhere"))
		writer := r.writer()
		former, next := (writer+1)%3, (writer+2)%3
		cfg := r.config("bob", former, true, "room")
		cfg.BackoffMax = 50 * time.Millisecond
		ann, bob := r.app(r.config("ann", writer, false)), r.app(cfg)
		r.app(r.config("cat", next, false, "room"))
		r.Must(ann.JoinForGood(r.Ctx, "room"))
		bob.leave()
		secret := ann.store("secret", room)
		time.Sleep(time.Second)
		r.Net.Set(r.Host(r.Nodes[writer].Name()), r.Host(r.Nodes[former].Name()), simnet.Path{Delay: 900 * time.Millisecond})
		r.Must(ann.Recall(r.Ctx, room, secret))
		ann.store("late", room)
		bob.returnTo(next)
		bob.sees("back", "late")
	})
}

func TestMembersWithSync(t *testing.T) {
	three(t, func(_ *testing.T, r *rig) {
		cfg := r.config("bob", 1, true, "lobby")
		cfg.Sync = &client.Sync{}
		r.Must(r.Admin.AddMember(r.Ctx, "room", wire.ClientID{ID: "bob"}))
		ann, bob := r.app(r.config("ann", 0, false)), r.app(cfg)
		ann.store("hello", client.ToGroup("lobby"))
		bob.sees("hello")
		bob.leave()
		ann.store("chat", room)
		bob.sees("back", "chat")
		for _, n := range r.Nodes {
			if replayed := r.metric(n, "replayed_messages_total"); replayed != 0 {
				r.T.Errorf("%s has replayed %v messages that sync brings", n.Name(), replayed)
			}
		}
	})
}

// The SDKs of release 0.7.0 count no stored messages, and drop repeats themselves.
func TestWhichStoredMessagesAreRepeated(t *testing.T) {
	for name, tc := range map[string]struct {
		request wire.Frame
		quiet   time.Duration // between the first two messages and the end of the session
		first   int
	}{
		"counted":             {wire.Frame{Count: 3}, 0, 2},
		"counted none, older": {wire.Frame{Count: 1}, 24 * time.Second, 0},
		"not counted":         {wire.Frame{}, 0, 0},
		"not counted, older":  {wire.Frame{}, 24 * time.Second, 2},
		"not counted, lapsed": {wire.Frame{}, 80 * time.Second, 2},
	} {
		t.Run(name, func(t *testing.T) {
			three(t, func(t *testing.T, r *rig) {
				ann, bob := r.app(r.config("ann", 0, false)), r.rawReturn(0, 1, 1, wire.Frame{})
				r.Must(bob.Conn.SetDeadline(time.Time{}))
				tc.request.Ticket = bob.Want(wire.TypeResume).Ticket
				for i := range 2 {
					ann.store(strconv.Itoa(i), room)
					bob.Want(wire.TypeDeliver)
				}
				for end := time.Now().Add(tc.quiet); time.Now().Before(end); time.Sleep(2 * time.Second) {
					bob.Write(&wire.Frame{Type: wire.TypePing})
				}
				r.Must(bob.Conn.Close())
				ann.store("2", room)
				r.Must(r.Nodes[2].Parts().Coordinator.AwaitChanges(r.Ctx, 0)) // a node that lags delivers its own copies, whatever the list has
				if bob = r.rawReturn(0, 2, 2, tc.request); bob.Want(wire.TypeResume).Gap != 0 {
					t.Fatal("the client is told of a gap")
				}
				ann.store("3", room)
				for want := tc.first; want <= 3; want++ {
					if got := string(bob.Want(wire.TypeDeliver).Payload); got != fmt.Sprint(want) {
						t.Fatalf("message %s is in the place of %d", got, want)
					}
				}
			})
		})
	}
}

// writer returns the index of the node that writes to the store.
func (r *rig) writer() (index int) {
	wait.Until(r.T, "a writer", func() bool {
		index = slices.IndexFunc(r.Nodes, func(n *node.Node) bool { return n.Parts().Coordinator.Writer() == n.ID() })
		return index >= 0
	})
	return index
}
