package access

import (
	"cmp"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/auth"
	"imroute/node/internal/base/mqttmsg"
	"imroute/raftfsm"
)

// A door asks the policy as one way into or out of a group does, from the hook to the last check.
type door func(r *rig, c Client, group string) *wire.Error

var errWithheld = wire.Errorf(wire.Forbidden, "withheld")

func withheldUnless(may bool) *wire.Error {
	if may {
		return nil
	}
	return errWithheld
}

// entered checks that a way into a group enters exactly if it allows.
func entered(r *rig, way func(enter func()) *wire.Error) *wire.Error {
	count := 0
	why := way(func() { count++ })
	if (why == nil) != (count == 1) {
		r.t.Errorf("entered %d times, and the answer is %v", count, why)
	}
	return why
}

func send(r *rig, c Client, group string) *wire.Error {
	if _, why := r.ScreenMessage(r.t.Context(), c, PendingMessage{Kind: wire.ToGroup, To: group}, false); why != nil {
		return why
	}
	return r.MaySend(r.t.Context(), c.(Sender), Message{Kind: wire.ToGroup, To: group}, outside)
}

func publish(r *rig, c Client, topic string) *wire.Error {
	if _, why := r.ScreenPublish(r.t.Context(), c, PendingMessage{To: topic}); why != nil {
		return why
	}
	return cmp.Or(r.MayDevicePublish(r.t.Context(), c, nil, topic, func() {}), r.MayPublish(r.t.Context(), c, topic, outside))
}

func dueWill(r *rig, c Client, topic string) *wire.Error {
	return r.MayPublishWill(r.t.Context(), c.Client(), topic)
}

func join(r *rig, c Client, group string) *wire.Error {
	if why := r.ScreenJoin(r.t.Context(), c, group, false); why != nil {
		return why
	}
	return entered(r, func(enter func()) *wire.Error { return r.Join(r.t.Context(), c, group, func(bool) { enter() }) })
}

func subscribe(r *rig, c Client, topic string) *wire.Error {
	if why := r.ScreenSubscription(r.t.Context(), c, topic); why != nil {
		return why
	}
	return entered(r, func(enter func()) *wire.Error {
		return r.Subscribe(r.t.Context(), c, topic, func(wire.Topic) { enter() })
	})
}

func watch(r *rig, c Client, group string) *wire.Error {
	if why := r.MayWatch(c, wire.ToGroup, group, ""); why != nil {
		return why
	}
	return entered(r, func(enter func()) *wire.Error {
		return r.EnterWatch(r.t.Context(), c, group, outside, func(bool) { enter() })
	})
}

func dequeue(r *rig, c Client, topic string) *wire.Error {
	may, err := r.MayReadTopic(r.t.Context(), c.Client(), topic)
	if err != nil {
		return wire.ErrorOf(err, wire.Unavailable)
	}
	subscribed := func() bool { return r.ScreenSubscription(r.t.Context(), c, topic) == nil }
	if why := cmp.Or(withheldUnless(may), r.MayDequeue(c, topic, subscribed)); why != nil {
		return why
	}
	return deliver(r, c, &mqttmsg.Message{Topic: topic, Restricted: true})
}

// catchUp is a sync. The back end has added ann to each group, and sam has joined each one by himself.
func catchUp(r *rig, c Client, group string) *wire.Error {
	var memberOf []string
	switch c.Client().User() {
	case "ann":
		memberOf = []string{group}
	case "sam":
		why := r.ScreenJoin(r.t.Context(), c, group, true)
		if !r.CountsSelfMade(c, group, why == nil) {
			return cmp.Or(why, errWithheld)
		}
		memberOf = []string{group}
	}
	return withheldUnless(r.MayRead(c, group) && r.MayCatchUp("", group, memberOf))
}

// TestEachRuleAtEachDoor has a row for each rule of a group, and a column for each door.
func TestEachRuleAtEachDoor(t *testing.T) {
	const ok, no, wait, full, busy = wire.OK, wire.Forbidden, wire.Unavailable, wire.Refused, wire.Busy
	type codes [8]wire.Code
	doors := [8]struct {
		name string
		ask  door
	}{
		{"send", send},
		{"publish", publish},
		{"due will", dueWill},
		{"join", join},
		{"subscribe", subscribe},
		{"watch", watch},
		{"queue", dequeue},
		{"sync", catchUp},
	}
	storeDown := func(r *rig) { r.storeDown = true }
	atLimit := func(r *rig) { r.full = true }
	closedByDefault := func(r *rig) { r.setRules(raftfsm.GroupRule{Flags: raftfsm.GroupPrivate}) }
	unset := func(r *rig) { r.setRules(raftfsm.GroupRule{Tenant: raftfsm.AllTenants, Clear: raftfsm.GroupAccess}) }
	hooked := func(r *rig) { unset(r); r.withHooks() }
	hookDown := func(r *rig) { hooked(r); r.hookDown = true }
	withRoom := func(r *rig) { unset(r); r.rooms["park"] = true }
	for _, tc := range []struct {
		rule   string
		client Client
		group  string
		setUp  func(*rig)
		want   codes // send, publish, due will, join, subscribe, watch, queue, sync
	}{
		{"open group", user("bob"), "park", nil, codes{ok, ok, ok, ok, ok, ok, ok, ok}},
		{"open group, store down", user("bob"), "park", storeDown, codes{ok, ok, ok, ok, ok, ok, ok, ok}},
		{"token names the group", confined("bob", "group:park"), "park", nil, codes{ok, ok, ok, ok, ok, ok, ok, ok}},
		{"token covers the topic", confined("bob", "topic:%u/#"), "bob/x", nil, codes{ok, ok, ok, ok, ok, ok, ok, ok}},
		{"token forbids", confined("bob", "group:pond"), "park", nil, codes{no, no, ok, no, no, no, no, no}},
		{"private, member", user("ann"), "team", nil, codes{ok, ok, ok, ok, ok, ok, ok, ok}},
		{"private, member's device", user("ann/phone"), "team", nil, codes{ok, ok, ok, ok, ok, ok, ok, ok}},
		{"private, outsider", user("bob"), "team", nil, codes{no, no, no, no, no, no, no, no}},
		{"private, outsider with a token", confined("bob", "group:team"), "team", nil, codes{no, no, no, no, no, no, no, no}},
		{"private, outsider with a pattern for the service of that name", confined("team", "service:team"), "team", nil, codes{no, no, no, no, no, no, no, no}},
		{"private, outsider with the group's name", user("team"), "team", nil, codes{no, no, no, no, no, no, no, no}},
		{"private by default", user("bob"), "park", closedByDefault, codes{no, no, no, no, no, no, no, no}},
		{"private, store down", user("ann"), "team", storeDown, codes{wait, wait, wait, wait, wait, wait, wait, ok}},
		{"muted", user("bob/phone"), "lobby", nil, codes{no, no, no, ok, ok, ok, ok, ok}},
		{"another is muted", user("ann"), "lobby", nil, codes{ok, ok, ok, ok, ok, ok, ok, ok}},
		{"announcements, reader", user("bob"), "news", nil, codes{no, no, no, ok, ok, ok, ok, ok}},
		{"announcements, writer", user("ann"), "news", nil, codes{ok, ok, ok, ok, ok, ok, ok, ok}},
		{"hook allows", user("bob"), "park", (*rig).withHooks, codes{ok, ok, ok, ok, ok, ok, ok, ok}},
		{"hook refuses", user("bob"), "vetoed", (*rig).withHooks, codes{no, no, ok, no, no, no, no, ok}},
		{"hook allows a muted user", user("bob"), "lobby", (*rig).withHooks, codes{no, no, no, ok, ok, ok, ok, ok}},
		{"self-made, open group", user("sam"), "park", nil, codes{ok, ok, ok, ok, ok, ok, ok, ok}},
		{"self-made, token grants", confined("sam", "group:pa*"), "park", unset, codes{ok, ok, ok, ok, ok, ok, ok, ok}},
		{"self-made, token no longer grants", user("sam"), "park", unset, codes{no, no, ok, no, no, no, no, no}},
		{"self-made, members only", confined("sam", "group:te*"), "team", nil, codes{no, no, no, no, no, no, no, no}},
		{"self-made, hook allows", user("sam"), "park", hooked, codes{ok, ok, ok, ok, ok, ok, ok, ok}},
		{"self-made, hook refuses", user("sam"), "vetoed", hooked, codes{no, no, ok, no, no, no, no, no}},
		{"hook fails, outsider", user("sam"), "park", hookDown, codes{busy, busy, ok, busy, busy, busy, no, busy}},
		{"hook fails, member", user("ann"), "park", hookDown, codes{ok, ok, ok, ok, ok, ok, ok, ok}},
		{"hook fails, token grants", confined("sam", "group:park"), "park", hookDown, codes{ok, ok, ok, ok, ok, ok, ok, ok}},
		// Only MQTT has devices, so the first door never meets one.
		{"device, room", device("pump"), "park", withRoom, codes{ok, no, ok, ok, ok, ok, no, no}},
		{"device, member of the room", device("ann"), "park", withRoom, codes{ok, ok, ok, ok, ok, ok, ok, ok}},
		{"device, its own topic", device("pump"), "pond", withRoom, codes{ok, ok, ok, ok, ok, ok, no, no}},
		{"tenant's limit of groups", user("bob"), "park", atLimit, codes{ok, ok, ok, full, full, ok, ok, ok}},
	} {
		for i, d := range doors {
			t.Run(tc.rule+"/"+d.name, func(t *testing.T) {
				r := furnished(t)
				if tc.setUp != nil {
					tc.setUp(r)
				}
				if why := d.ask(r, tc.client, tc.group); codeOf(why) != tc.want[i] {
					t.Errorf("got %v, want %s", why, tc.want[i])
				}
			})
		}
	}
}

func codeOf(why *wire.Error) wire.Code {
	if why == nil {
		return wire.OK
	}
	return why.Code
}

func TestMaySend(t *testing.T) {
	toAnn := confined("bob", "client:ann", "group:park")
	forwards := func(group string) Message {
		return Message{To: "ann", Refs: []wire.Ref{{Kind: wire.ToGroup, To: group}}}
	}
	for _, tc := range []struct {
		name   string
		client Sender
		m      Message
		want   wire.Code
	}{
		{"to a client, no token", user("bob"), Message{To: "eve"}, wire.OK},
		{"to a client that the token names", toAnn, Message{To: "ann"}, wire.OK},
		{"to another client", toAnn, Message{To: "eve"}, wire.Forbidden},
		{"an instance's answer", toAnn, Message{To: "eve", Answer: true}, wire.OK},
		{"to all, no token", user("bob"), Message{Kind: wire.ToAll}, wire.Forbidden},
		{"forwards what it may read", toAnn, forwards("park"), wire.OK},
		{"forwards what it may not read", toAnn, forwards("pond"), wire.Forbidden},
	} {
		if why := furnished(t).MaySend(t.Context(), tc.client, tc.m, outside); codeOf(why) != tc.want {
			t.Errorf("%s: got %v, want %s", tc.name, why, tc.want)
		}
	}
}

func TestServicesAndRenewals(t *testing.T) {
	r := furnished(t)
	service := wire.Topic{Kind: wire.TopicService, Name: "echo"}
	park := MembershipOf(id("bob"), "park").Group
	for _, tc := range []struct {
		name string
		got  *wire.Error
		want wire.Code
	}{
		{"a person has the service's name", r.MayServe(user("echo/1"), "echo"), wire.Forbidden},
		{"the new token has only the service's name", r.MayStay(user("echo/1"), service), wire.Forbidden},
		{"a holder's id has the service's name", r.MayServe(&fakeClient{id: id("echo/1"), holder: true}, "echo"), wire.OK},
		{"a holder's id has another name", r.MayServe(&fakeClient{id: id("bob"), holder: true}, "echo"), wire.Forbidden},
		{"serves another name", r.MayServe(user("bob"), "echo"), wire.Forbidden},
		{"serves by its token", r.MayServe(confined("bob", "service:echo"), "echo"), wire.OK},
		{"the new token has the service", r.MayStay(confined("bob", "service:echo"), service), wire.OK},
		{"the new token lacks the service", r.MayStay(confined("bob", "group:park"), service), wire.Forbidden},
		{"the new token has the group", r.MayStay(confined("bob", "group:park"), park), wire.OK},
		{"the new token lacks the group", r.MayStay(confined("bob", "group:pond"), park), wire.Forbidden},
	} {
		if codeOf(tc.got) != tc.want {
			t.Errorf("%s: got %v, want %s", tc.name, tc.got, tc.want)
		}
	}
}

func TestDefaultsWithoutAToken(t *testing.T) {
	for _, tc := range []struct {
		defaults     auth.Rules
		toAll, watch wire.Code
	}{
		{auth.Rules{}, wire.Forbidden, wire.OK},
		{auth.Rules{FriendsOnly: true}, wire.Forbidden, wire.Forbidden},
		{auth.Rules{FriendsOnly: true, Dev: true}, wire.OK, wire.OK},
	} {
		r := newRig(t, raftfsm.MaxFeatureLevel, func(cfg *Config) { cfg.Defaults = tc.defaults })
		toAll := r.MaySend(t.Context(), user("bob"), Message{Kind: wire.ToAll}, outside)
		watch := r.MayWatch(user("bob"), wire.ToClient, "ann", "")
		if codeOf(toAll) != tc.toAll || codeOf(watch) != tc.watch {
			t.Errorf("%+v: sending to all gives %v, and a watch %v", tc.defaults, toAll, watch)
		}
	}
}

func TestBansAndBlocks(t *testing.T) {
	r := furnished(t)
	for _, tc := range []struct {
		name      string
		got, want bool
	}{
		{"a client connects", r.MayConnect(id("bob")) == nil, true},
		{"a banned client connects", r.MayConnect(id("cat")) == nil, false},
		{"its device connects", r.MayConnect(id("cat/phone")) == nil, false},
		{"its namesake in another tenant connects", r.MayConnect(wire.ClientID{Tenant: "acme", ID: "cat"}) == nil, true},
		{"a block covers all devices", r.Blocks(id("ann/phone"), "dan/laptop"), true},
		{"a block works both ways", r.Blocks(id("dan"), "ann"), false},
		{"two users without a block", r.EitherBlocks(id("ann"), "bob"), false},
		{"the first one blocks", r.EitherBlocks(id("ann"), "dan"), true},
		{"the second one blocks", r.EitherBlocks(id("dan"), "ann"), true},
		{"a push", r.MayNotify(id("ann"), "bob"), true},
		{"a push from a blocked user", r.MayNotify(id("ann"), "dan"), false},
		{"a push to a blocked user", r.MayNotify(id("dan"), "ann"), true},
		{"a push from a banned user", r.MayNotify(id("ann"), "cat"), false},
		{"a push to a banned user", r.MayNotify(id("cat"), "ann"), false},
		{"a token for a user's id reaches it", MayReach(confined("bob", "client:ann").grants, "ann"), true},
		{"that token reaches all devices", MayReachAll(confined("bob", "client:ann", "client:ann/phone").grants, "ann"), false},
		{"an open pattern does", MayReachAll(confined("bob", "client:a*").grants, "ann"), true},
		{"a client without a token does", MayReachAll(nil, "ann"), true},
		{"that token reaches a device", MayReach(confined("bob", "client:ann").grants, "ann/phone"), false},
	} {
		if tc.got != tc.want {
			t.Errorf("%s: got %v", tc.name, tc.got)
		}
	}
	if why := r.MayConnect(id("cat")); why.Code != wire.Kicked || why.Text != "this client is banned: spam" {
		t.Errorf("a banned client is told %v", why)
	}
}

func TestWhatTheStoreTakes(t *testing.T) {
	r := furnished(t)
	for _, tc := range []struct {
		name      string
		got, want bool
	}{
		{"a client's join of an open group", r.MayAddItself("", "park"), true},
		{"a client's join of a private group", r.MayAddItself("", "team"), false},
		{"no quota", Quota{}.MayStore(1<<40, 1), true},
		{"up to the tenant's quota", Quota{Own: 100, Default: 10}.MayStore(90, 10), true},
		{"beyond the tenant's quota", Quota{Own: 100, Default: 1000}.MayStore(90, 11), false},
		{"up to the default quota", Quota{Default: 10}.MayStore(0, 10), true},
		{"beyond the default quota", Quota{Default: 10}.MayStore(0, 11), false},
		{"no limit", Capacity{}.MayGrow(1<<40, 0), true},
		{"below the maximum", Capacity{Max: 100}.MayGrow(99, 0), true},
		{"at the maximum", Capacity{Max: 100}.MayGrow(100, 0), false},
		{"the reserve is free", Capacity{MinFree: 10}.MayGrow(0, 40), true},
		{"less is free", Capacity{MinFree: 10}.MayGrow(0, 39), false},
	} {
		if tc.got != tc.want {
			t.Errorf("%s: got %v", tc.name, tc.got)
		}
	}
}

func TestHooksAreSpared(t *testing.T) {
	r := furnished(t)
	r.withHooks()
	for _, ask := range []door{send, publish, join, subscribe} {
		if ask(r, confined("bob", "group:pond"), "park") == nil {
			t.Error("the token is ignored")
		}
	}
	program := &fakeClient{id: id("worker"), program: true}
	if why := cmp.Or(send(r, program, "vetoed"), join(r, program, "vetoed")); why != nil {
		t.Errorf("a program of the cluster is refused: %v", why)
	}
	if r.ScreensMessages(user("bob"), wire.ToService) || len(r.asked) > 0 {
		t.Errorf("a hook is asked in vain; so far about %q", r.asked)
	}
}

func TestHookChangesThePayload(t *testing.T) {
	r := furnished(t)
	r.withHooks()
	sent, _ := r.ScreenMessage(t.Context(), user("bob"), PendingMessage{To: "ann", Payload: []byte("x")}, false)
	published, _ := r.ScreenPublish(t.Context(), user("bob"), PendingMessage{To: "park", Payload: []byte("x")})
	if string(sent) != "changed" || string(published) != "changed" {
		t.Errorf("the payloads are %q and %q", sent, published)
	}
}

func TestMuteDuringTheWaitCounts(t *testing.T) {
	r := furnished(t)
	r.onRead = func() { r.setRules(raftfsm.GroupRule{Group: "team", User: "ann", Flags: raftfsm.GroupMuted}) }
	if why := send(r, user("ann"), "team"); codeOf(why) != wire.Forbidden {
		t.Errorf("got %v", why)
	}
}

// TestAllowingCostsNothing: the policy is asked before every message.
func TestAllowingCostsNothing(t *testing.T) {
	r, ctx := withKinds(furnished(t)), t.Context()
	ann := confined("ann", "group:team", "client:bob", "user:order-*")
	withoutOptions, pump, bob := newRig(t, raftfsm.MaxFeatureLevel, nil), device("pump"), user("bob")
	withoutOptions.rooms["team"] = true
	allocs := testing.AllocsPerRun(100, func() { // in its first run, the node learns which names are no rooms
		_, screened := r.ScreenPublish(ctx, ann, PendingMessage{To: "team"})
		why := cmp.Or(screened,
			r.MayPublish(ctx, ann, "team", inside),
			r.MaySend(ctx, ann, Message{Kind: wire.ToGroup, To: "team"}, inside),
			r.MaySend(ctx, ann, Message{To: "bob"}, inside),
			r.MaySend(ctx, ann, Message{To: "order-17"}, inside),
			r.MaySend(ctx, bob, Message{To: "order-open-17"}, inside),
			withoutOptions.MayDevicePublish(ctx, pump, nil, "plant/1/temp", func() {}))
		if why != nil || !isUninvited(r, bob, Message{To: "ann"}) || !MayGetUninvited(ann, "bob", 0) {
			t.Fatal(why)
		}
	})
	if allocs != 0 || r.reads != 0 || withoutOptions.reads != 1 {
		t.Errorf("%v allocations, and %d and %d reads of the store", allocs, r.reads, withoutOptions.reads)
	}
}
