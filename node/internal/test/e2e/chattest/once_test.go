package chattest

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/test/kit/lossy"
	"imroute/testdata/kit/wait"
)

func TestChangeTakesEffectOnce(t *testing.T) {
	inEachStore(t, 1, nil, stories{
		"an SDK repeats it":     repeatsOfAnSDK,
		"a request comes late":  lateRequests,
		"a part is superseded":  partlySuperseded,
		"it names a version":    conditionalEdits,
		"a removal is repeated": repeatedRemoval,
		"a ban comes late":      lateBan,
		"a room is deleted":     orderedRoomDeletion,
		"a user is deleted":     orderedUserDeletion,
		"a leave comes late":    lateLeaveOfPrivateRoom,
		"an end has data":       orderedDataOfEnd,
	})
}

// toggle is something of ann's that can be on or off. It begins off.
type toggle struct {
	name string
	http func(ctx context.Context, on bool) error
	sdk  func(ctx context.Context, c *client.Client, on bool) error // nil: only back ends set it
	isOn func() bool
}

func either[T any](on bool, yes, no T) T {
	if on {
		return yes
	}
	return no
}

func (w *world) group(name string) admin.GroupSettings {
	settings, err := w.Admin.Group(w.ctx(), w.tenant, name)
	w.check(err)
	return settings
}

func (w *world) conversation(user, with string) (found admin.Conversation) {
	list, err := w.Admin.Conversations(w.ctx(), w.id(user), 0)
	w.check(err)
	for _, c := range list.Conversations {
		if c.With == with {
			found = c
		}
	}
	return found
}

func (w *world) setGroup(ctx context.Context, name string, change admin.GroupChange) error {
	change.Tenant = w.tenant
	_, err := w.Admin.SetGroup(ctx, name, change)
	return err
}

func (w *world) toggles() []toggle {
	api, of, bob, ann := w.Admin, w.ref("ann", "bob"), address("bob"), w.id("ann")
	seq := w.device("ann/first").say("bob", "false")
	return []toggle{
		{
			name: "edit",
			http: func(ctx context.Context, on bool) error { return api.Edit(ctx, of, seq, fmt.Append(nil, on)) },
			sdk: func(ctx context.Context, c *client.Client, on bool) error {
				return c.Edit(ctx, bob, seq, fmt.Append(nil, on))
			},
			isOn: func() bool { return *w.stored("ann", "bob")[0].Payload == "true" },
		},
		{
			name: "data",
			http: func(ctx context.Context, on bool) error {
				return api.SetData(ctx, of, seq, admin.DataRequest{Data: either(on, "1", admin.Null)})
			},
			sdk: func(ctx context.Context, c *client.Client, on bool) error {
				return c.SetData(ctx, bob, seq, either(on, "1", "0"))
			},
			isOn: func() bool { return w.stored("ann", "bob")[0].Data == "1" },
		},
		{
			name: "reaction",
			http: func(ctx context.Context, on bool) error { return either(on, api.React, api.Unreact)(ctx, of, seq, "k") },
			sdk: func(ctx context.Context, c *client.Client, on bool) error {
				return either(on, c.React, c.Unreact)(ctx, bob, seq, "k")
			},
			isOn: func() bool { return len(w.stored("ann", "bob")[0].Reactions) > 0 },
		},
		{
			name: "mute",
			http: func(ctx context.Context, on bool) error {
				return api.SetPreferences(ctx, of, admin.PreferenceChange{Muted: &on})
			},
			sdk:  func(ctx context.Context, c *client.Client, on bool) error { return c.SetMuted(ctx, bob, on) },
			isOn: func() bool { return w.conversation("ann", "bob").Muted },
		},
		{
			name: "membership",
			http: func(ctx context.Context, on bool) error {
				return either(on, api.AddMember, api.RemoveMember)(ctx, "room", ann)
			},
			sdk: func(ctx context.Context, c *client.Client, on bool) error {
				return either(on, c.JoinForGood, c.LeaveForGood)(ctx, "room")
			},
			isOn: func() bool { return w.conversation("ann", "room").With != "" },
		},
		{
			name: "block",
			http: func(ctx context.Context, on bool) error { return either(on, api.Block, api.Unblock)(ctx, ann, "eve") },
			sdk: func(ctx context.Context, c *client.Client, on bool) error {
				return either(on, c.Block, c.Unblock)(ctx, "eve")
			},
			isOn: func() bool {
				list, err := api.Blocked(w.ctx(), ann)
				w.check(err)
				return slices.Contains(list.Blocked, "eve")
			},
		},
		{
			name: "room data",
			http: func(ctx context.Context, on bool) error {
				return w.setGroup(ctx, "hall", admin.GroupChange{Data: either(on, "1", admin.Null)})
			},
			isOn: func() bool { return w.group("hall").Data == "1" },
		},
		{
			name: "mute in a room",
			http: func(ctx context.Context, on bool) error { return api.SetMuted(ctx, w.tenant, "hall", "ann", on) },
			isOn: func() bool { return len(w.group("hall").Muted) > 0 },
		},
	}
}

func repeatsOfAnSDK(w *world) {
	network := &lossy.Network{}
	phone, err := client.Dial(w.ctx(), client.Config{
		Addrs: []string{w.Nodes[0].Addrs().ClientTCP}, Tenant: w.tenant, Client: "ann/phone",
		DialContext: network.DialContext, BackoffMin: time.Millisecond, BackoffMax: 10 * time.Millisecond,
	})
	w.check(err)
	defer phone.Close(w.ctx())
	for _, tg := range w.toggles() {
		if tg.sdk == nil {
			continue
		}
		for _, on := range []bool{true, false} {
			w.check(tg.sdk(w.ctx(), phone, !on))
			network.LoseAnswers()
			ctx, repeated := w.ctx(), make(chan error, 1)
			go func() { repeated <- tg.sdk(ctx, phone, on) }()
			wait.Until(w.t, "the first attempt of the "+tg.name, func() bool { return tg.isOn() == on })
			w.check(tg.http(w.ctx(), !on))
			network.Recover()
			w.check(<-repeated)
			w.same(tg.name+" after the repeat", tg.isOn(), fmt.Sprint(!on))
		}
	}
}

func lateRequests(w *world) {
	for _, tg := range w.toggles() {
		for _, step := range []struct {
			caller    string
			number    uint64
			set, want bool
		}{
			{"a", 2, false, false}, // it changes nothing, and still supersedes
			{"a", 1, true, false},
			{"a", 3, true, true},
			{"b", 1, false, false},
			{"a", 3, true, false},
			{"a", 4, true, true},
			{"b", 1, false, true},
		} {
			w.check(tg.http(admin.WithOrder(w.ctx(), step.caller, step.number), step.set))
			w.same(fmt.Sprintf("%s after %+v", tg.name, step), tg.isOn(), fmt.Sprint(step.want))
		}
		w.same("the number 0", statusOf(tg.http(admin.WithOrder(w.ctx(), "a", 0), true)), "bad_request")
	}
}

func partlySuperseded(w *world) {
	w.device("ann").say("bob", "hi")
	first, second := admin.WithOrder(w.ctx(), "a", 1), admin.WithOrder(w.ctx(), "a", 2)
	of := w.ref("ann", "bob")
	w.check(w.Admin.SetPreferences(second, of, admin.PreferenceChange{OwnData: new("new")}))
	w.check(w.Admin.SetPreferences(first, of, admin.PreferenceChange{OwnData: new("old"), Muted: new(true)}))
	c := w.conversation("ann", "bob")
	w.same("the preferences", []any{c.OwnData, c.Muted}, "[new true]")

	w.check(w.setGroup(second, "hall", admin.GroupChange{Access: "members", Data: "2"}))
	w.check(w.setGroup(first, "hall", admin.GroupChange{Access: "open", Data: "1", Announcements: new(true), History: "all"}))
	g := w.group("hall")
	w.same("the room", []any{g.Access, g.Data, g.Announcements, g.History}, "[members 2 true all]")
}

// A removal also takes sessions out of the room, which its repeat must not do to a member.
func repeatedRemoval(w *world) {
	removal := admin.WithOrder(w.ctx(), "a", 1)
	w.check(w.Admin.RemoveMember(removal, "room", w.id("bob")))
	w.addMembers("room", "ann", "bob")
	bob := w.receiver("bob", nil, "room")
	w.check(w.Admin.RemoveMember(removal, "room", w.id("bob")))
	w.device("ann").say("#room", "hello")
	w.receives(bob, "hello")
}

func lateBan(w *world) {
	step := func(number uint64) context.Context { return admin.WithOrder(w.ctx(), "a", number) }
	ban := func(number uint64) {
		_, err := w.Admin.Ban(step(number), w.id("eve"), 0, "")
		w.check(err)
	}
	w.same("lifting a ban that is on its way", statusOf(w.Admin.Unban(step(2), w.id("eve"))), "not_found")
	ban(1)
	w.same("lifting it after it has come", statusOf(w.Admin.Unban(step(3), w.id("eve"))), "not_found")
	ban(4)
	for range 2 {
		w.check(w.Admin.Unban(step(5), w.id("eve")))
	}
}

func conditionalEdits(w *world) {
	ann, of, bob := w.device("ann"), w.ref("ann", "bob"), address("bob")
	seq := ann.say("bob", "one")
	page, err := ann.History(w.ctx(), bob, client.Page{})
	w.check(err)
	seen := page[0].Version()
	w.check(w.Admin.React(w.ctx(), w.ref("bob", "ann"), seq, "k"))
	w.refused("a version to come", ann.EditIf(w.ctx(), bob, seq, seen+1000, nil), wire.VersionMismatch)
	w.check(ann.EditIf(w.ctx(), bob, seq, seen, []byte("two")))
	w.refused("a former version", ann.EditIf(w.ctx(), bob, seq, seen, []byte("two")), wire.VersionMismatch)
	w.same("over HTTP", statusOf(w.Admin.EditIf(w.ctx(), of, seq, seen, nil)), "version_mismatch")
	w.same("version 0", statusOf(w.Admin.EditIf(w.ctx(), of, seq, 0, nil)), "bad_request")

	seen = w.stored("ann", "bob")[0].Version
	for range 2 {
		w.check(w.Admin.EditIf(admin.WithOrder(w.ctx(), "a", 1), of, seq, seen, []byte("three")))
	}
	w.same("the feed", w.feed(), "message:three react:bob:k=1 edit:three")

	seen = w.stored("ann", "bob")[0].Version
	var rivals sync.WaitGroup
	var winners atomic.Int32
	for i := range 8 {
		rivals.Go(func() {
			if w.Admin.EditIf(w.ctx(), of, seq, seen, fmt.Append(nil, i)) == nil {
				winners.Add(1)
			}
		})
	}
	rivals.Wait()
	w.same("edits of one version that succeeded", winners.Load(), "1")
}
