package replaytest

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/test/kit/simnet"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/seed"
	"imroute/testdata/kit/wait"
)

// The line also breaks in each phase of a return, and the member sends meanwhile.
func TestBrokenLinesCauseNoGap(t *testing.T) {
	three(t, func(t *testing.T, r *rig) {
		random := rand.New(rand.NewPCG(seed.Of(t), 1))
		cfg := r.config("bob", 1, true, "room")
		cfg.BackoffMin, cfg.BackoffMax = time.Millisecond, 20*time.Millisecond
		bob := r.member(cfg, client.ToAll())
		cfg.Client, cfg.Sync = "cat", &client.Sync{}
		cat := r.member(cfg, client.ToAll(), client.ToClient("cat"))
		ann := r.app(r.config("ann", 2, false, "room"))
		r.Net.SetAll(simnet.Path{Jitter: 10 * time.Millisecond})
		stop := every(20*time.Millisecond, func() {
			r.record.Send(ann.Client, room, wire.AckNone)
			r.record.Send(ann.Client, client.ToAll(), wire.AckClient)
			r.record.Send(bob.Client, room, wire.AckOwner)
			r.record.Store(ann.Client, room)
			r.record.Store(ann.Client, client.ToClient("cat")) // sync brings these, between those of the replay
		})
		defer stop()
		for range 40 {
			bob.Deafen()
			cat.Deafen()
			time.Sleep(time.Duration(random.IntN(200)) * time.Millisecond)
			bob.Cut()
			cat.Cut()
			bob.Restore()
			cat.Restore()
			time.Sleep(time.Duration(random.IntN(400)) * time.Millisecond)
		}
		stop()
		if totals := r.complete(); totals.Returns < 10 {
			t.Errorf("%+v", totals)
		}
	})
}

func TestAbsentMember(t *testing.T) {
	three(t, func(t *testing.T, r *rig) {
		ann, bob := r.app(r.config("ann", 0, false)), r.app(r.config("bob", 1, true, "room"))
		watching, cancel := context.WithCancel(r.Ctx)
		defer cancel()
		go func() {
			_ = ann.WatchGroup(watching, "room", func(m client.Members) { ann.add(fmt.Sprint(m.Joined, m.Left)) })
		}()
		ann.sees("[bob] []")
		left := time.Now()
		bob.leave()
		ann.sees("[] [bob]")
		members, err := r.Admin.GroupMembers(r.Ctx, "room", admin.GroupQuery{})
		if err != nil || members.Count != 0 {
			t.Errorf("the members are %+v: %v", members, err)
		}
		wantResult(t, ann.say(room, "1"), wire.Timeout, 0, 1)
		wantResult(t, ann.say(client.ToAll(), "2"), wire.Delivered, 1, 1)
		time.Sleep(30*time.Second - time.Since(left))
		bob.sees("back", "1", "2")
		wantResult(t, ann.say(room, "3"), wire.Delivered, 1, 0)

		r.Must(bob.Close(r.Ctx))
		time.Sleep(time.Second)
		wantResult(t, ann.say(room, "4"), wire.Offline, 0, 0)
	})
}

func TestEventsDuringTheAbsence(t *testing.T) {
	bobID := wire.ClientID{ID: "bob"}
	deleteUser := func(r *rig, user string) {
		_, err := r.Admin.ForgetUser(r.Ctx, wire.ClientID{ID: user})
		r.Must(err)
	}
	for name, tc := range map[string]struct {
		event func(r *rig, bob *app)
		want  string
	}{
		"nothing":  {func(*rig, *app) {}, "back to-room to-all"},
		"too long": {func(*rig, *app) { time.Sleep(45 * time.Second) }, "gap"},
		"crash":    {func(r *rig, _ *app) { r.Kill(r.Nodes[1]) }, "gap"},
		"leave":    {func(r *rig, bob *app) { r.Must(bob.Leave(r.Ctx, "room")) }, "back to-all"},
		"join":     {func(r *rig, bob *app) { go func() { _ = bob.Join(r.Ctx, "other") }() }, "gap to-room to-all"},
		"removal":  {func(r *rig, _ *app) { r.Must(r.Admin.RemoveMember(r.Ctx, "room", bobID)) }, "gap to-all"},
		"block":    {func(r *rig, _ *app) { r.Must(r.Admin.Block(r.Ctx, bobID, "ann")) }, "back to-room"},
		"short ban": {func(r *rig, _ *app) {
			_, err := r.Admin.Ban(r.Ctx, bobID, 0, "")
			r.Must(err, r.Admin.Unban(r.Ctx, bobID))
		}, "gap"},
		"author deleted":    {func(r *rig, _ *app) { deleteUser(r, "ann") }, "back"},
		"recipient deleted": {func(r *rig, _ *app) { deleteUser(r, "bob") }, "gap"},
	} {
		t.Run(name, func(t *testing.T) {
			three(t, func(_ *testing.T, r *rig) {
				ann, bob := r.app(r.config("ann", 0, false, "other")), r.app(r.config("bob/phone", 1, true, "room"))
				foreign := r.config("ann", 1, false, "room")
				foreign.Tenant = "acme"
				bob.leave()
				r.app(foreign).say(client.ToAll(), "foreign")
				ann.say(room, "to-room")
				ann.say(client.ToGroup("other"), "before-the-join")
				ann.say(client.ToAll(), "to-all")
				tc.event(r, bob)
				time.Sleep(time.Second)
				bob.sees(strings.Fields(tc.want)...)
			})
		})
	}
}

func TestPersistentMember(t *testing.T) {
	three(t, func(t *testing.T, r *rig) {
		cfg, id := r.config("bob", 1, true), wire.ClientID{ID: "bob"}
		cfg.Sync = &client.Sync{}
		r.Must(r.Admin.AddMember(r.Ctx, "room", id))
		ann, bob := r.app(r.config("ann", 0, false)), r.app(cfg)
		bob.leave()
		ann.say(room, "typing")
		bob.sees("back", "typing")

		bob.leave()
		r.Must(r.Admin.RemoveMember(r.Ctx, "room", id))
		wantResult(t, ann.say(room, "secret"), wire.Offline, 0, 0)
		r.Must(r.Admin.AddMember(r.Ctx, "room", id))
		ann.say(room, "typing")
		bob.sees("gap")
	})
}

func TestOneTenantCannotUseAllMemory(t *testing.T) {
	three(t, func(t *testing.T, r *rig) {
		in := func(tenant, name string) *app {
			cfg := r.config(name, 1, true, "room")
			cfg.Tenant = tenant
			return r.app(cfg)
		}
		modest, greedy, flooder := in("modest", "bob"), in("greedy", "bob"), in("greedy", "ann")
		modest.leave()
		greedy.leave()
		in("modest", "ann").say(room, "hello")
		for range 100 {
			flooder.say(room, strings.Repeat("x", 30<<10))
		}
		modest.sees("back", "hello")
		greedy.Restore()
		time.Sleep(10 * time.Second)
		if got := greedy.seen(); len(got) < 10 || len(got) > 35 || got[0] != "gap" {
			t.Errorf("the events are %q", got)
		}
	}, func(cfg *node.Config) { cfg.ResumeMemory = 1 << 20 })
}

func TestListsGiveWayToLogins(t *testing.T) {
	three(t, func(_ *testing.T, r *rig) {
		bob := r.app(r.config("bob", 1, true, "room"))
		bob.leave()
		r.app(r.config("ann", 1, false))
		bob.sees("gap")
	}, func(cfg *node.Config) { cfg.MaxSessions = 1 })
}

func TestLargeReplayLeavesRoomForNewMessages(t *testing.T) {
	three(t, func(t *testing.T, r *rig) {
		ann, bob := r.app(r.config("ann", 1, false)), r.app(r.config("bob", 1, true, "room"))
		bob.leave()
		for range 15 {
			ann.say(room, strings.Repeat("x", 512<<10))
		}
		defer every(time.Millisecond, func() { _, _ = ann.SendTo(r.Ctx, room, nil, client.WithAck(wire.AckNone)) })()
		bob.Restore()
		time.Sleep(4 * time.Second)
		if got := bob.seen(); len(got) < 100 || slices.Contains(got, "gap") {
			t.Errorf("%d events, with a gap at %d", len(got), slices.Index(got, "gap"))
		}
	})
}

func TestHoldEndsWithAGap(t *testing.T) {
	three(t, func(t *testing.T, r *rig) {
		bob := r.app(r.config("bob", 1, true, "room"))
		bob.leave()
		r.Net.Isolate(r.Host("n3"))
		bob.returnTo(1)
		began := time.Now()
		wait.Until(t, "a gap", func() bool { return slices.Contains(bob.seen(), "gap") })
		if held := time.Since(began).Round(time.Second); held != 10*time.Second {
			t.Errorf("the hold has lasted %v", held)
		}
	}, testcluster.KeepLease)
}

// n3 stops in good order during a return, while a message is still in its lane to the client's list at n2.
func TestStopDuringAReturnIsAGap(t *testing.T) {
	for at, name := range []string{"at another node", "at the former node"} {
		t.Run(name, func(t *testing.T) {
			three(t, func(_ *testing.T, r *rig) {
				ann, bob := r.app(r.config("ann", 2, false)), r.app(r.config("bob", 1, true, "room"))
				bob.leave()
				r.Net.Set(r.Host("n3"), r.Host("n2"), simnet.Path{Loss: 1})
				_, err := ann.SendTo(r.Ctx, room, []byte("lost"), client.WithAck(wire.AckNone))
				r.Must(err)
				bob.returnTo(at)
				r.Stop(r.Nodes[2])
				bob.sees("gap")
			})
		})
	}
}

// The return ends with its node, and the next one begins after the stop. So there is no gap, just as for a member that
// stays connected, and both get the message because its sender repeats it.
func TestReturnToANodeThatStops(t *testing.T) {
	three(t, func(t *testing.T, r *rig) {
		ann := r.app(r.config("ann", 2, false))
		bob, cat := r.app(r.config("bob", 1, true, "room")), r.app(r.config("cat", 1, true, "room"))
		bob.leave()
		r.Net.Set(r.Host("n3"), r.Host("n2"), simnet.Path{Loss: 1})
		result := make(chan client.Result, 1)
		go func() { result <- ann.say(room, "repeated") }()
		bob.returnTo(2)
		r.Stop(r.Nodes[2])
		wantResult(t, <-result, wire.Delivered, 1, 1)
		cat.sees("repeated")
		bob.returnTo(0)
		bob.sees("back", "repeated")
	})
}

func TestFullQueueIsAGap(t *testing.T) {
	three(t, func(t *testing.T, r *rig) {
		ann, events := r.app(r.config("ann", 1, false)), &app{r: r}
		cfg, busy := r.config("bob", 1, true, "room"), make(chan struct{})
		cfg.OnMessage = func(client.Message) { <-busy }
		cfg.OnResume = func(gap bool) { events.add(fmt.Sprint(gap)) }
		bob, err := client.Dial(r.Ctx, cfg)
		r.Must(err)
		r.closeLater(bob)
		for range 40 {
			time.Sleep(10 * time.Millisecond)
			_, _ = ann.SendTo(r.Ctx, room, make([]byte, 512<<10), client.WithAck(wire.AckNone))
		}
		close(busy)
		wait.Until(t, "a gap", func() bool { return slices.Contains(events.seen(), "true") })
	})
}

// A sender that has moved may repeat a message after its next one has arrived.
func TestOvertakenMessageIsAGap(t *testing.T) {
	three(t, func(t *testing.T, r *rig) {
		bob, attempt := r.app(r.config("bob", 1, true, "room")), uint64(0)
		say := func(id uint64, text string) (missed uint32) {
			attempt++
			ann := r.RawLogin(r.Nodes[0], "ann", 7, attempt)
			ann.Want(wire.TypeWelcome)
			result, _ := ann.Ask(wire.Frame{Type: wire.TypeSend, Kind: wire.ToGroup, To: "room", ID: id, Ack: wire.AckOwner, Payload: []byte(text)})
			return result.Missed
		}
		say(2, "two")
		say(4, "four")
		// A former session of bob may have had this one, so only the sender is told.
		if missed := say(1, "one"); missed != 1 {
			t.Errorf("the result counts %d clients as missed", missed)
		}
		bob.sees("two", "four")
		say(3, "three")
		bob.sees("gap")
	})
}

func TestHoldRestoresTheOrderOfOvertakenMessages(t *testing.T) {
	three(t, func(t *testing.T, r *rig) {
		bob := r.RawLoginFrame(r.Nodes[1], &wire.Frame{
			Type: wire.TypeLogin, Client: "bob", Instance: 8, Attempt: 1, Version: 1, Resume: 1, Groups: []string{"room"},
		})
		bob.Want(wire.TypeWelcome) // the hold lasts until bob sends resume
		attempt := uint64(0)
		say := func(first, last uint64) {
			attempt++
			ann := r.RawLogin(r.Nodes[0], "ann", 7, attempt)
			ann.Want(wire.TypeWelcome)
			for id := first; id <= last; id++ {
				ann.Write(&wire.Frame{Type: wire.TypeSend, Kind: wire.ToGroup, To: "room", ID: id, Ack: wire.AckOwner})
			}
			time.Sleep(100 * time.Millisecond) // a message that is held back has no result yet
		}
		say(2, 2)
		say(40, 102) // these fill the session's memory for repeats
		say(1, 39)   // the first is left out, because a former session of bob may have had it
		say(2, 103)
		bob.Write(&wire.Frame{Type: wire.TypeResume})
		if bob.Want(wire.TypeResume).Gap != 0 {
			t.Fatal("bob is told of a gap")
		}
		for want := uint64(2); want <= 103; want++ {
			if got := bob.Want(wire.TypeDeliver).ID; got != want {
				t.Fatalf("bob got message %d, want %d", got, want)
			}
		}
	})
}

func TestSilentReturnDelaysNoSender(t *testing.T) {
	three(t, func(t *testing.T, r *rig) {
		ann := r.app(r.config("ann", 0, false, "room"))
		bob := r.RawLoginFrame(r.Nodes[1], &wire.Frame{
			Type: wire.TypeLogin, Client: "bob", Instance: 8, Attempt: 1, Version: 1, Resume: 1, Groups: []string{"room"},
		})
		bob.Want(wire.TypeWelcome)
		began, texts := time.Now(), []string{"1", "2", "3"}
		for _, text := range texts {
			wantResult(t, ann.say(room, text), wire.Delivered, 1, 1)
		}
		if waited := time.Since(began); waited > 1200*time.Millisecond {
			t.Errorf("the sender has waited for %v", waited)
		}
		bob.Write(&wire.Frame{Type: wire.TypeResume})
		bob.Want(wire.TypeResume)
		for _, want := range texts {
			if got := string(bob.Want(wire.TypeDeliver).Payload); got != want {
				t.Fatalf("bob got %q, want %q", got, want)
			}
		}
		wantResult(t, ann.say(room, "4"), wire.Delivered, 2, 0)
	})
}

func TestTicketBelongsToOneClient(t *testing.T) {
	three(t, func(t *testing.T, r *rig) {
		attempt := uint64(0)
		// session returns the node's ticket, and the gap and the payloads that have come within a second.
		session := func(tenant, id string, instance uint64, ticket string, received uint64) (next, got string) {
			conn, err := r.DialContext(r.Ctx, "tcp", r.Nodes[attempt%3].Addrs().ClientTCP)
			r.Must(err)
			defer conn.Close()
			attempt++
			login := wire.AppendFrame(nil, &wire.Frame{
				Type: wire.TypeLogin, Tenant: tenant, Client: id, Instance: instance, Attempt: attempt, Version: 1, Resume: 1, Groups: []string{"room"},
			})
			_, err = conn.Write(wire.AppendFrame(login, &wire.Frame{Type: wire.TypeResume, Ticket: ticket, Received: received}))
			r.Must(err, conn.SetReadDeadline(time.Now().Add(time.Second)))
			all, _ := io.ReadAll(conn)
			for len(all) > 0 {
				var f wire.Frame
				end := wire.LengthBytes + binary.BigEndian.Uint32(all)
				r.Must(wire.DecodeFrame(all[wire.LengthBytes:end], &f))
				next, got, all = next+f.Ticket, got+strings.Repeat("gap", int(f.Gap))+string(f.Payload), all[end:]
			}
			return next, got
		}
		ticket, _ := session("", "bob", 7, "", 0)
		r.app(r.config("ann", 0, false)).say(room, "secret")
		for _, tc := range []struct {
			tenant, id, ticket string
			instance, received uint64
			want               string
		}{
			{"", "eve", ticket, 7, 0, "gap"},
			{"", "bob/web", ticket, 7, 0, "gap"},
			{"acme", "bob", ticket, 7, 0, "gap"},
			{"", "bob", "nonsense", 7, 0, "gap"},
			{"", "bob", ticket, 7, 2, "gap"},
			{"", "bob", ticket, 7, 1, ""},
			{"", "bob", ticket, 7, 0, "secret"},
			{"", "bob", ticket, 8, 0, "gap"},
		} {
			if _, got := session(tc.tenant, tc.id, tc.instance, tc.ticket, tc.received); got != tc.want {
				t.Errorf("%+v: got %q", tc, got)
			}
		}
	})
}

func TestTraceAndMetrics(t *testing.T) {
	three(t, func(t *testing.T, r *rig) {
		ann, bob, steps := r.app(r.config("ann", 0, false)), r.app(r.config("bob", 1, true, "room")), &app{r: r}
		tracing, cancel := context.WithCancel(r.Ctx)
		defer cancel()
		go func() {
			_ = r.Admin.Trace(tracing, admin.TraceQuery{Client: wire.ClientID{ID: "bob"}}, func(s admin.TraceStep) error {
				steps.add(s.Event)
				return nil
			})
		}()
		bob.leave()
		go func() { _ = bob.Join(r.Ctx, "other") }()
		ann.say(room, "hello")
		bob.sees("gap", "hello")
		for _, event := range []string{"kept", "replayed", "missed"} {
			wait.Until(t, event, func() bool { return slices.Contains(steps.seen(), event) })
		}
		answer, err := r.HTTP().Get("http://" + r.Named(bob.State().Node).Addrs().Admin + "/metrics")
		r.Must(err)
		defer answer.Body.Close()
		text, err := io.ReadAll(answer.Body)
		r.Must(err)
		for _, name := range []string{"replays", "replayed_messages", "gaps"} {
			if !strings.Contains(string(text), "imroute_"+name+"_total 1\n") {
				t.Errorf("the metrics do not count one of %s", name)
			}
		}
	})
}
