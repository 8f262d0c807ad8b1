package coordinator

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/node/webhook"
)

func TestPushToALargeGroupTakesSteps(t *testing.T) {
	const members = 4 * pushStep
	p, team := newPhones(t), store.AddressOf(wire.ToGroup, "team")
	for i := range members {
		p.do(store.Op{Kind: store.Join, From: fmt.Sprint("u", i), To: team})
	}
	step := func() store.At {
		t.Helper()
		if err := p.pusher.step(t.Context(), 0); err != nil {
			t.Fatal(err)
		}
		done, err := p.pusher.review(t.Context(), 0)
		if err != nil {
			t.Fatal(err)
		}
		return done
	}
	p.do(store.Op{Kind: store.Send, From: "alice", To: team, Payload: []byte("all")})
	if done := step(); done != members || len(p.events) != pushStep {
		t.Fatalf("%d events in a step, and the next writer would continue after %d", len(p.events), done)
	}
	last := p.pusher.backlog.jobs[0].users[members-pushStep-1].ID
	p.say("alice", last, "direct")
	step()
	if next := p.events[pushStep:]; next[0].Client != last || next[0].Text != "all" || next[1].Text != "direct" {
		t.Errorf("a later message waits, or overtakes: %+v", next[:2])
	}
	for p.pusher.busy(p.state.Last()) {
		step()
	}
	slices.SortFunc(p.events, func(a, b webhook.Event) int { return strings.Compare(a.ID, b.ID) })
	all := len(p.events)
	distinct := len(slices.CompactFunc(p.events, func(a, b webhook.Event) bool { return a.ID == b.ID }))
	if done := step(); all != members+1 || distinct != all || done != p.state.Last() || p.pusher.backlog.bytes != 0 {
		t.Errorf("%d events, %d distinct, up to %d; %+v is left", all, distinct, done, p.pusher.backlog)
	}
}

func TestBadgeOfAnIndexedList(t *testing.T) {
	p := newPhones(t)
	p.do(store.Op{Kind: store.Index})
	for i := range 2 * store.IndexedList {
		p.say(fmt.Sprint(i), "shop", "question")
	}
	p.do(store.Preference{Muted: new(true)}.Op("", "shop", store.Address{Name: "0"}))
	p.pusher.at = p.state.Last()
	p.say("0", "shop", "muted")
	p.say("1", "shop", "again")
	p.after(0, p.state.Last(), fmt.Sprint("shop again ", 2*store.IndexedList))
	for i := range 2*fewHeads + 1 {
		p.say(fmt.Sprint(2*fewHeads-i), "shop", "more")
	}
	want := fmt.Sprint("shop more ", 2*store.IndexedList+2*fewHeads)
	p.after(0, p.state.Last(), slices.Repeat([]string{want}, 2*fewHeads)...)
}
