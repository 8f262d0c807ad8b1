package replaytest

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/test/kit/simnet"
	"imroute/testdata/kit/wait"
)

var toBob = client.ToClient("bob")

// Bob is in no group and does not use sync, so only his list has these messages.
func TestStoredDirectMessagesAreReplayed(t *testing.T) {
	for name, tc := range map[string]struct {
		id    string
		event func(r *rig, ann *app, seq uint64)
		want  string
	}{
		"nothing":  {"bob", func(*rig, *app, uint64) {}, "back unread one two"},
		"device":   {"bob/phone", func(*rig, *app, uint64) {}, "back unread one two"},
		"recall":   {"bob", func(r *rig, ann *app, seq uint64) { r.Must(ann.Recall(r.Ctx, toBob, seq)) }, "back unread two"},
		"edit":     {"bob", func(r *rig, ann *app, seq uint64) { r.Must(ann.Edit(r.Ctx, toBob, seq, []byte("1"))) }, "back unread 1 two"},
		"block":    {"bob", func(r *rig, _ *app, _ uint64) { r.Must(r.Admin.Block(r.Ctx, wire.ClientID{ID: "bob"}, "ann")) }, "back"},
		"too late": {"bob", func(*rig, *app, uint64) { time.Sleep(time.Minute) }, "gap"},
	} {
		t.Run(name, func(t *testing.T) {
			three(t, func(_ *testing.T, r *rig) {
				ann, bob := r.app(r.config("ann", 0, false)), r.app(r.config(tc.id, 1, true))
				ann.store("before", toBob)
				bob.sees("before")
				bob.Deafen()
				ann.store("unread", toBob) // the node writes it
				time.Sleep(100 * time.Millisecond)
				bob.leave()
				seq := ann.store("one", toBob)
				ann.store("two", toBob)
				tc.event(r, ann, seq)
				bob.sees(strings.Fields(tc.want)...)
			})
		})
	}
}

// Bob's handler owes an ack when he moves. So his former session outlasts its id, and the next one cannot open yet.
func TestStoredDirectMessagesReachASessionThatHasLostItsID(t *testing.T) {
	for _, resume := range []bool{false, true} {
		t.Run(fmt.Sprint("resume=", resume), func(t *testing.T) {
			three(t, func(t *testing.T, r *rig) {
				ann, bob := r.app(r.config("ann", 0, false)), &app{r: r}
				ann.store("first", client.ToGroup("elsewhere"))
				cfg := r.config("bob", 1, resume)
				cfg.OnMessage = func(m client.Message) {
					if string(m.Payload) == "slow" {
						time.Sleep(4 * time.Second)
					} else {
						bob.add(string(m.Payload))
					}
				}
				var err error
				bob.Client, err = client.Dial(r.Ctx, cfg)
				r.Must(err)
				r.closeLater(bob.Client)
				time.Sleep(time.Second) // for his ticket
				_, err = ann.SendAsync("bob", []byte("slow"), wire.AckClient, time.Minute, nil)
				r.Must(err)
				time.Sleep(100 * time.Millisecond)

				former := bob.State().Epoch
				_, err = r.Admin.Drain(r.Ctx, "n2", false)
				r.Must(err)
				var stored []string
				for bob.State().Epoch <= former {
					stored = append(stored, strconv.Itoa(len(stored)))
					ann.store(stored[len(stored)-1], toBob)
					time.Sleep(20 * time.Millisecond)
				}
				bob.sees(stored...)
			})
		})
	}
}

// laggingBob returns the store's writer, a sender at the next node, and a recipient at the third.
func (r *rig) laggingBob() (ann, bob *app, writer int) {
	r.app(r.config("founder", 0, false)).store("first", client.ToGroup("elsewhere"))
	writer = r.writer()
	return r.app(r.config("ann", (writer+1)%3, false)), r.app(r.config("bob", (writer+2)%3, true, "room")), writer
}

func TestLiveMessageFollowsAStoredOne(t *testing.T) {
	three(t, func(_ *testing.T, r *rig) {
		ann, bob, writer := r.laggingBob()
		r.setPath(writer, (writer+2)%3, simnet.Path{Delay: 300 * time.Millisecond})
		for _, to := range []client.Address{toBob, room} {
			ann.store("stored", to)
			_, err := ann.SendTo(r.Ctx, to, []byte("one-way"), client.WithAck(wire.AckNone))
			r.Must(err)
			ann.say(to, "live")
			bob.sees("stored", "one-way", "live")
		}
		backEnd := r.API(r.Nodes[(writer+1)%3])
		for _, text := range []string{"stored", "live"} {
			_, err := backEnd.Send(r.Ctx, admin.SendRequest{To: "bob", Payload: &text, Keep: text == "stored"})
			r.Must(err)
		}
		bob.sees("stored", "live")
	})
}

func TestLiveMessageFollowsAStoredOneOfTheFormerSession(t *testing.T) {
	three(t, func(t *testing.T, r *rig) {
		ann, bob, writer := r.laggingBob()
		ann.pinned.Store(r.Nodes[(writer+1)%3])
		r.setPath(writer, (writer+2)%3, simnet.Path{Delay: 800 * time.Millisecond})
		former := ann.State().Epoch
		ann.store("stored", toBob)
		ann.Cut()
		ann.Restore()
		wait.Until(t, "the login", func() bool { return ann.State().Epoch > former })
		ann.say(toBob, "live")
		bob.sees("stored", "live")
	})
}

// Carol's next node lags, so it holds back a stored message that is older than those of the replay.
func TestLiveMessageFollowsAStoredOneInAReplay(t *testing.T) {
	three(t, func(_ *testing.T, r *rig) {
		ann, _, writer := r.laggingBob() // that member keeps the lagging node interested in the room
		r.writeWithoutLeading(writer)
		former, next := (writer+1)%3, (writer+2)%3
		cfg := r.config("carol", former, true, "room")
		cfg.BackoffMax = 50 * time.Millisecond
		carol := r.app(cfg)
		carol.pinned.Store(r.Nodes[next])
		r.setPath(writer, next, simnet.Path{Delay: 400 * time.Millisecond})
		ann.store("old", room)
		time.Sleep(20 * time.Millisecond)
		carol.Cut()
		ann.store("stored", room)
		_, err := ann.SendTo(r.Ctx, room, []byte("live"), client.WithAck(wire.AckNone))
		r.Must(err)
		time.Sleep(20 * time.Millisecond)
		carol.Restore()
		time.Sleep(5 * time.Second)
		carol.sees("old", "back", "stored", "live")
	})
}

// writeWithoutLeading gives the routing table another leader, so that a node can lose the store and keep its lease.
func (r *rig) writeWithoutLeading(writer int) {
	if leader := r.Nodes[(writer+1)%3]; r.Leader(r.Nodes...) != leader {
		_, err := r.Admin.TransferLeadership(r.Ctx, leader.Name())
		r.Must(err)
	}
	time.Sleep(time.Second)
	if r.writer() != writer {
		r.T.Fatal("the store has followed the leader")
	}
}

func (r *rig) cutBetween(a, b int) {
	r.Net.CutBetween(r.Host(r.Nodes[a].Name()), r.Host(r.Nodes[b].Name()))
}

func TestLiveMessagesGoOnWithoutTheStore(t *testing.T) {
	three(t, func(_ *testing.T, r *rig) {
		ann, bob, writer := r.laggingBob()
		r.writeWithoutLeading(writer)
		r.cutBetween(writer, (writer+2)%3)
		ann.store("stored", toBob)
		_, err := ann.SendTo(r.Ctx, toBob, []byte("live"), client.WithTimeout(10*time.Second))
		r.Must(err)
		bob.sees("live")
	})
}

// Bob's node restarts and reaches no writer, so it knows no position at his login.
func TestSyncFromNowBeginsAtTheLogin(t *testing.T) {
	three(t, func(_ *testing.T, r *rig) {
		ann, bob, writer := r.laggingBob()
		r.Must(bob.Close(r.Ctx))
		r.writeWithoutLeading(writer)
		for range 5 {
			ann.store("old", toBob)
		}
		at := (writer + 2) % 3
		again := r.Again(r.Nodes[at].Name(), r.Nodes[at].Addrs())
		r.Stop(r.Nodes[at])
		r.cutBetween(writer, at)
		r.Nodes[at] = r.StartNode(again)
		cfg := r.config("bob", at, false)
		cfg.Sync = &client.Sync{FromNow: true}
		bob = r.app(cfg)
		ann.store("meanwhile", toBob)
		time.Sleep(10 * time.Second)
		r.Net.Heal()
		ann.store("new", toBob)
		bob.sees("meanwhile", "new")
	})
}
