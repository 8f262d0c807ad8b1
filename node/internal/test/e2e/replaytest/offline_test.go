package replaytest

import (
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/internal/test/kit/testcluster"
)

// The client logs in again, but its line breaks before it has joined the room and asked for its list.
func TestListCountsAfterAFailedReturn(t *testing.T) {
	three(t, func(t *testing.T, r *rig) {
		cat, ticket := r.app(r.config("cat", 0, false)), r.miss(1, 0, 0)[0]
		r.RawLoginFrame(r.Nodes[2], &wire.Frame{
			Type: wire.TypeLogin, Client: "m0", Instance: 8, Attempt: 2, Version: 1, Resume: 1,
		}).Want(wire.TypeWelcome)
		time.Sleep(15 * time.Second)
		wantResult(t, cat.say(room, "0"), wire.Timeout, 0, 1)
		wantReplay(t, r.rawReturn(0, 0, 3, wire.Frame{Ticket: ticket}), 1)
	})
}

// The client has not read its new ticket when the next node crashes, so it returns to a list that no result has counted.
func TestFetchedListEndsWithTheNextNode(t *testing.T) {
	three(t, func(t *testing.T, r *rig) {
		cat, ticket := r.app(r.config("cat", 0, false)), r.miss(1, 0, 0)[0]
		wantReplay(t, r.rawReturn(0, 2, 2, wire.Frame{Ticket: ticket}), 0)
		time.Sleep(time.Second)
		r.Kill(r.Nodes[2])
		time.Sleep(12 * time.Second)
		wantResult(t, cat.say(room, "too late"), wire.Offline, 0, 0)
		bob := r.rawReturn(0, 0, 3, wire.Frame{Ticket: ticket})
		if bob.Want(wire.TypeResume).Gap == 0 {
			t.Error("the client is not told of a gap")
		}
		cat.say(room, "next")
		if got := string(bob.Want(wire.TypeDeliver).Payload); got != "next" {
			t.Errorf("the client gets %q", got)
		}
	})
}

func TestClientThatClosesLeavesNoList(t *testing.T) {
	holder := func(r *rig) *testcluster.Raw {
		c := r.RawLoginFrame(r.Nodes[1], &wire.Frame{Type: wire.TypeLogin, Client: "holder", Instance: 8, Attempt: 1, Version: 1, Slots: 1})
		c.Want(wire.TypeWelcome)
		c.Write(&wire.Frame{Type: wire.TypeLogin, Slot: 1, Client: "m0", Instance: 8, Attempt: 1, Version: 1, Resume: 1, Groups: []string{"room"}})
		c.Write(&wire.Frame{Type: wire.TypeResume, Slot: 1})
		c.Want(wire.TypeResume)
		return c
	}
	member := func(r *rig) *app { return r.app(r.config("m0", 1, true, "room")) }
	for name, end := range map[string]func(*rig){
		"bye":             func(r *rig) { r.Must(member(r).Close(r.Ctx)) },
		"bye of a slot":   func(r *rig) { holder(r).Write(&wire.Frame{Type: wire.TypeBye, Slot: 1}) },
		"bye of a holder": func(r *rig) { holder(r).Write(&wire.Frame{Type: wire.TypeBye}) },
		"bye after a return": func(r *rig) {
			bob := member(r)
			bob.leave()
			bob.returnTo(2)
			bob.sees("back")
			r.Must(bob.Close(r.Ctx))
		},
		"kick": func(r *rig) {
			member(r)
			_, err := r.Admin.Kick(r.Ctx, wire.ClientID{ID: "m0"}, "")
			r.Must(err)
		},
		"replacement": func(r *rig) {
			member(r)
			r.Must(r.app(r.config("m0", 2, true)).Close(r.Ctx))
		},
		"replacement while absent": func(r *rig) {
			member(r).leave()
			r.Must(r.app(r.config("m0", 2, true)).Close(r.Ctx))
		},
	} {
		t.Run(name, func(t *testing.T) {
			three(t, func(t *testing.T, r *rig) {
				ann := r.app(r.config("ann", 0, false))
				end(r)
				time.Sleep(10 * time.Millisecond)
				for _, to := range []client.Address{room, client.ToPrefix("m")} {
					wantResult(t, ann.say(to, "hello"), wire.Offline, 0, 0)
				}
				time.Sleep(time.Second)
				if lists := r.metric(r.Nodes[1], "replay_lists"); lists != 0 {
					t.Errorf("%v lists are left", lists)
				}
			})
		})
	}
}
