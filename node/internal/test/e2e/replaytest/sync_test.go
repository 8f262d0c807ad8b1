package replaytest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/internal/test/kit/simnet"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/wait"
)

// visitor returns a client with resume and sync that has only joined the room. It also lists recalls and revisions.
func (r *rig) visitor(at int) (bob *app) {
	ready := make(chan struct{})
	defer close(ready)
	add := func(event string) {
		<-ready
		bob.add(event)
	}
	cfg := r.config("bob", at, true, "room")
	cfg.BackoffMax = 50 * time.Millisecond
	cfg.Sync = &client.Sync{
		OnChange: func(c client.Change) {
			if c.Recalled != nil {
				add(fmt.Sprint("recall:", c.Recalled.Seq))
			}
		},
		OnRevision: func(v client.Revision) { add(fmt.Sprintf("%s:%s%s", v.Kind, v.Payload, v.Key)) },
	}
	return r.app(cfg)
}

func TestSyncAndReplayLeaveNoHole(t *testing.T) {
	bobID, toBob := wire.ClientID{ID: "bob"}, client.ToClient("bob")
	edit := func(r *rig, ann *app, seq uint64, text string) { r.Must(ann.Edit(r.Ctx, room, seq, []byte(text))) }
	for name, tc := range map[string]struct {
		absence func(r *rig, ann *app, had uint64)
		want    string
	}{
		"between direct messages": {func(_ *rig, ann *app, _ uint64) {
			for i, to := range []client.Address{room, toBob, room, toBob, room} {
				ann.store(fmt.Sprint(i), to)
			}
		}, "back 0 1 2 3 4"},
		"recall":   {func(r *rig, ann *app, had uint64) { r.Must(ann.Recall(r.Ctx, room, had)) }, "back recall:1"},
		"edit":     {func(r *rig, ann *app, had uint64) { edit(r, ann, had, "new") }, "back edit:new"},
		"reaction": {func(r *rig, ann *app, had uint64) { r.Must(ann.React(r.Ctx, room, had, "+1")) }, "back react:+1"},
		"edit and recall": {func(r *rig, ann *app, had uint64) {
			edit(r, ann, had, "secret")
			r.Must(ann.Recall(r.Ctx, room, had))
		}, "back recall:1"},
		"recall of a missed message": {func(r *rig, ann *app, _ uint64) {
			r.Must(ann.Recall(r.Ctx, room, ann.store("secret", room)))
		}, "back recall:2"},
		"edit of a missed message": {func(r *rig, ann *app, _ uint64) { edit(r, ann, ann.store("secret", room), "new") }, "back new edit:new"},
		"membership begins": {func(r *rig, ann *app, _ uint64) {
			ann.store("visitor", room)
			r.Must(r.Admin.AddMember(r.Ctx, "room", bobID))
			ann.store("member", room)
		}, "back visitor member"},
		"removal": {func(r *rig, ann *app, _ uint64) {
			ann.store("secret", room)
			r.Must(r.Admin.RemoveMember(r.Ctx, "room", bobID))
		}, "gap"},
	} {
		t.Run(name, func(t *testing.T) {
			three(t, func(_ *testing.T, r *rig) {
				ann, bob := r.app(r.config("ann", 0, false)), r.visitor(1)
				r.Must(ann.JoinForGood(r.Ctx, "room"))
				had := ann.store("had", room)
				bob.sees("had")
				bob.leave()
				tc.absence(r, ann, had)
				bob.returnTo(2)
				bob.sees(strings.Fields(tc.want)...)
			})
		})
	}
}

func TestVisitorGetsLaterEditsOfWhatItHad(t *testing.T) {
	three(t, func(_ *testing.T, r *rig) {
		ann := r.app(r.config("ann", 0, false))
		r.Must(ann.JoinForGood(r.Ctx, "room"))
		earlier := ann.store("before the visit", room)
		time.Sleep(time.Second) // all nodes have dispatched it
		bob := r.visitor(1)
		had := ann.store("had", room)
		bob.sees("had")
		time.Sleep(90 * time.Second) // the message leaves the list
		for _, at := range []int{2, 0} {
			bob.leave()
			bob.returnTo(at)
			bob.sees("back")
		}
		r.Must(ann.Edit(r.Ctx, room, earlier, []byte("secret")), ann.Edit(r.Ctx, room, had, []byte("new")))
		bob.sees("edit:new")
	})
}

// The store's reply to the sync is ahead of the line that brings the room's messages to the client's node.
func TestSyncWaitsForTheLine(t *testing.T) {
	three(t, func(_ *testing.T, r *rig) {
		r.app(r.config("founder", 0, false)).store("first", client.ToGroup("elsewhere"))
		writer := r.writer()
		ann, bob := r.app(r.config("ann", writer, false)), r.visitor((writer+1)%3)
		r.Net.SetAll(simnet.Path{Delay: 20 * time.Millisecond, Jitter: 30 * time.Millisecond})
		var sent []string
		stop := every(10*time.Millisecond, func() {
			sent = append(sent, fmt.Sprint(len(sent)))
			ann.store(sent[len(sent)-1], []client.Address{room, client.ToClient("bob")}[len(sent)%2])
		})
		defer stop()
		for at := range 6 {
			bob.leave()
			bob.returnTo(at % 3)
			time.Sleep(2 * time.Second)
		}
		stop()
		time.Sleep(2 * time.Second)
		if got := strings.ReplaceAll(strings.Join(bob.seen(), " ")+" ", "back ", ""); got != strings.Join(sent, " ")+" " {
			r.T.Errorf("of %d messages, bob got %s", len(sent), got)
		}
	})
}

// The client's queue is full, so its sync falls behind, and the store cannot bring the room's messages later.
func TestSlowVisitorMissesNothing(t *testing.T) {
	three(t, func(t *testing.T, r *rig) {
		ann, events, busy := r.app(r.config("ann", 0, false)), &app{r: r}, make(chan struct{})
		cfg := r.config("bob", 1, true, "room")
		cfg.Sync = &client.Sync{}
		cfg.OnMessage = func(m client.Message) {
			<-busy
			events.add(fmt.Sprintf("%.4s", m.Payload))
		}
		cfg.OnResume = func(bool) { events.add("gap") }
		bob, err := client.Dial(r.Ctx, cfg)
		r.Must(err)
		r.closeLater(bob)
		var sent []string
		for range 40 {
			ann.store("bulk"+strings.Repeat("x", 512<<10), client.ToClient("bob"))
			ann.store("room", room)
			sent = append(sent, "bulk", "room")
		}
		close(busy)
		wait.Until(t, "all direct messages", func() bool { return strings.Count(fmt.Sprint(events.seen()), "bulk") == 40 })
		events.sees(sent...)
	})
}

func TestVisitorBeyondItsLimitGetsAGap(t *testing.T) {
	three(t, func(t *testing.T, r *rig) {
		ann, events, busy := r.app(r.config("ann", 0, false)), &app{r: r}, make(chan struct{})
		cfg := r.config("bob", 1, true, "room")
		cfg.Sync = &client.Sync{}
		cfg.OnMessage = func(client.Message) { <-busy }
		cfg.OnResume = func(gap bool) { events.add(fmt.Sprint("gap:", gap)) }
		bob, err := client.Dial(r.Ctx, cfg)
		r.Must(err)
		r.closeLater(bob)
		for range 40 {
			ann.store(strings.Repeat("x", 512<<10), room)
		}
		close(busy)
		wait.Until(t, "a gap", func() bool { return slices.Contains(events.seen(), "gap:true") })
	})
}

// The protocol lets a client ask for its replay after the result of its sync.
func TestReplayThatComesAfterTheSyncIsAGap(t *testing.T) {
	three(t, func(t *testing.T, r *rig) {
		ann, ticket := r.app(r.config("ann", 0, false)), ""
		ann.store("first", client.ToGroup("elsewhere"))
		for attempt := uint64(1); attempt <= 2; attempt++ {
			bob := r.RawLoginFrame(r.Nodes[attempt], &wire.Frame{
				Type: wire.TypeLogin, Client: "bob", Instance: 8, Attempt: attempt, Version: 1, Resume: 1, Keep: 1, Groups: []string{"room"},
			})
			bob.Want(wire.TypeWelcome)
			bob.Write(&wire.Frame{Type: wire.TypeSync, ID: attempt})
			bob.Want(wire.TypeResult)
			bob.Write(&wire.Frame{Type: wire.TypeResume, Ticket: ticket})
			ticket = bob.Want(wire.TypeResume).Ticket
			if attempt == 2 && bob.Want(wire.TypeResume).Gap == 0 {
				t.Error("no gap follows")
			}
			r.Must(bob.Conn.Close())
			ann.store("missed", room)
		}
	})
}

// If the sync went ahead, the client's position would pass what it has missed. After another cut, nobody could tell.
func TestSyncWaitsForASlowReplay(t *testing.T) {
	three(t, func(t *testing.T, r *rig) {
		r.app(r.config("founder", 0, false)).store("first", client.ToGroup("elsewhere"))
		writer := r.writer()
		ann, bob := r.app(r.config("ann", writer, false)), r.visitor((writer+1)%3)
		bob.leave()
		ann.store("missed", room)
		r.Net.Isolate(r.Host(r.Nodes[(writer+2)%3].Name()))
		bob.returnTo((writer + 1) % 3)
		ann.store("later", room)
		wait.Until(t, "the later message", func() bool { return slices.Contains(bob.seen(), "later") })
		time.Sleep(time.Second)
		if got := bob.seen(); !slices.Contains(got, "gap") && !slices.Contains(got, "missed") {
			t.Errorf("bob has got %q", got)
		}
	}, testcluster.KeepLease)
}
