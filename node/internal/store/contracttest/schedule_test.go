package contracttest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// planner makes the ops of one caller for bob's schedules, and plays the writer.
type planner struct {
	t     *testing.T
	s     testStore
	calls uint64
}

func (p *planner) ask(q store.Query) (store.Reply, error) {
	return p.s.Ask(p.t.Context(), store.QuestionOf(q), p.s.Last())
}

func (p *planner) op(kind store.Kind, key string, due int64, text string) store.Op {
	p.calls++
	id := store.ScheduledID(wire.MessageID{Instance: 1, Counter: p.calls})
	o := store.Op{Kind: kind, From: "alice", To: to("bob"), Sender: id.Instance, ID: id.Counter, Payload: []byte(text)}
	o.Scheduling = &store.Scheduling{Key: key, Due: due, Call: wire.Stamp{Caller: 1, Number: p.calls}}
	if err := o.Check(); err != nil {
		p.t.Fatal(err)
	}
	return o
}

func (p *planner) want(what, codes string, ops ...store.Op) {
	p.t.Helper()
	var got []string
	for _, a := range appendOps(p.t, p.s, ops...) {
		got = append(got, a.Code.String())
	}
	if strings.Join(got, " ") != codes {
		p.t.Errorf("%s: %v, want %s", what, got, codes)
	}
}

func (p *planner) look(now time.Time) store.DueWork {
	p.t.Helper()
	work, err := new(store.ScheduleScan).Look(p.ask, now, time.Second)
	if err != nil {
		p.t.Fatal(err)
	}
	return work
}

// due returns the messages that are due at a time in milliseconds, which must have these texts.
func (p *planner) due(now int64, want ...string) []store.Op {
	p.t.Helper()
	messages := p.look(time.UnixMilli(now)).Messages
	var got []string
	for _, m := range messages {
		got = append(got, string(m.Payload))
	}
	if !slices.Equal(got, want) {
		p.t.Fatalf("at %d, %q are due; want %q", now, got, want)
	}
	return messages
}

// leavesNothing cleans up as the writer does after a while, and wants that no row of any schedule is left.
func (p *planner) leavesNothing() {
	p.t.Helper()
	if soon := p.look(time.Now().Add(time.Minute)); len(soon.Cleanup) > 0 {
		p.t.Error("the calls are forgotten while they may still be repeated")
	}
	p.want("the cleanup", "ok", p.look(time.Now().Add(time.Hour)).Cleanup...)
	r, err := p.ask(store.AttributesQuery{Ranges: []store.AttributeRange{
		{Keys: store.Under([]byte("T"))},
		{Keys: store.Under([]byte("P"))},
		{Namespace: store.Namespace{User: "bob"}, Keys: store.Under([]byte("I"))},
	}})
	if left := slices.Concat(r.Attributes...); err != nil || len(left) > 0 {
		p.t.Errorf("these rows are left: %v, %v", left, err)
	}
}

func TestScheduleIsSentOnce(t *testing.T) {
	inEachStore(t, func(t *testing.T, s testStore) {
		p := &planner{t: t, s: s}
		first, second := p.op(store.Schedule, "a", 1000, "first"), p.op(store.Schedule, "a", 2000, "second")
		p.want("a schedule", "stored", first)
		p.due(999)
		if next := p.look(time.UnixMilli(999)).Next; next.UnixMilli() != 1000 {
			t.Errorf("the next message is due at %v", next)
		}
		stale := p.due(1000, "first")
		p.want("its key replaces it, also for a late retry", "stored stored", second, first)
		p.want("a writer that has read the first one", "gone", stale...)
		p.due(1999)

		p.want("more for the same moment", "stored stored", p.op(store.Schedule, "z", 2000, "third"), p.op(store.Schedule, "b", 2000, "fourth"))
		due := p.due(2000, "second", "third", "fourth")
		p.want("two writers", "stored stored stored gone gone gone", slices.Concat(due, due)...)
		p.want("retries after the message was sent", "stored stored", first, second)
		p.due(9000)
		page := askStore(t, s, store.Question{User: "bob", With: to("alice"), Limit: 9})
		if got := texts(page.Changes); got != "a1:second a2:third a3:fourth" {
			t.Errorf("the conversation is %q", got)
		}

		p.leavesNothing()
		p.want("a retry much later", "stored", second)
		p.due(9000)
	})
}

func TestUnschedule(t *testing.T) {
	inEachStore(t, func(t *testing.T, s testStore) {
		p := &planner{t: t, s: s}
		set, remove := p.op(store.Schedule, "a", 1000, "one"), p.op(store.Unschedule, "a", 0, "")
		p.want("a schedule", "stored", set)
		stale := p.due(1000, "one")
		foreign := p.op(store.Unschedule, "a", 0, "")
		foreign.Scheduling.Own = true
		p.want("a user has other keys", "gone", foreign)
		p.want("the removal, and retries", "ok stored ok", remove, set, remove)
		p.want("a writer that has read it", "gone", stale...)

		late := p.op(store.Schedule, "b", 1000, "overtaken")
		p.want("a removal that overtakes its message", "gone stored", p.op(store.Unschedule, "b", 0, ""), late)
		p.due(9000)

		p.want("the key again, and a retry of the removal", "stored gone", p.op(store.Schedule, "a", 1000, "two"), remove)
		refused := p.due(1000, "two")[0]
		p.want("a drop leaves the successor", "stored gone", p.op(store.Schedule, "a", 1000, "three"), store.DropOf(&refused))
		p.want("a drop", "ok", store.DropOf(&p.due(1000, "three")[0]))

		p.want("a schedule of a user who is deleted", "stored", p.op(store.Schedule, "c", 1000, "four"))
		names, err := store.IDRowsOfUser(p.ask, wire.ClientID{ID: "alice"}, 0)
		if err != nil || len(names) != 1 {
			t.Fatal(names, err)
		}
		p.want("the deletion", "ok", names[0].DropOp())
		p.leavesNothing()
	})
}

func TestScheduleCountsForTheQuota(t *testing.T) {
	inEachStore(t, func(t *testing.T, s testStore) {
		p := &planner{t: t, s: s}
		quota := func(bytes int64) { appendOps(t, s, store.QuotaSetting{Bytes: bytes}.Op()) }
		used := func() int64 { return askStore(t, s, store.Question{Usage: true}).Usage[0].Bytes }
		text := strings.Repeat("x", 1000)
		quota(3000)
		p.want("the third does not fit", "stored stored full",
			p.op(store.Schedule, "a", 1, text), p.op(store.Schedule, "b", 2, text), p.op(store.Schedule, "c", 3, text))
		quota(used())
		p.want("a due message needs no further space", "stored", p.due(1, text)...)

		quota(1)
		p.want("the quota was lowered", "full", p.due(2, text)...)
		p.due(time.Now().UnixMilli())
		p.want("the removal of an unknown key would add rows", "full gone", p.op(store.Unschedule, "c", 0, ""), p.op(store.Unschedule, "a", 0, ""))
		quota(3000)
		inFullStore := p.op(store.Unschedule, "c", 0, "")
		inFullStore.Scheduling.StoreFull = true
		p.want("likewise in a full store", "full", inFullStore)
		p.want("it is postponed and not lost", "stored", p.due(time.Now().Add(time.Minute).UnixMilli(), text)...)
		if want := int64(2 * (store.MessageBytes + len(text))); used() != want {
			t.Errorf("two messages count %d bytes, want %d", used(), want)
		}

		p.want("another message", "stored", p.op(store.Schedule, "d", 4, ""))
		quota(1)
		remove := p.op(store.Unschedule, "d", 0, "")
		remove.Scheduling.StoreFull = true
		p.want("its removal needs no space", "ok ok", remove, remove)
	})
}

func TestScheduleScanContinues(t *testing.T) {
	inEachStore(t, func(t *testing.T, s testStore) {
		p := &planner{t: t, s: s}
		var ops []store.Op
		for i := range store.StepOps + 10 {
			ops = append(ops, p.op(store.Schedule, fmt.Sprint(i), 1000+int64(i), ""))
		}
		appendOps(t, s, ops...)
		var scan store.ScheduleScan
		want := func(messages int, more bool) {
			t.Helper()
			work, err := scan.Look(p.ask, time.UnixMilli(9000), time.Second)
			if err != nil || len(work.Messages) != messages || work.More != more {
				t.Fatalf("%d messages, more %t, %v; want %d, %t", len(work.Messages), work.More, err, messages, more)
			}
			appendOps(t, s, append(work.Messages, store.PushMark{}.Op())...)
		}
		want(store.StepOps, true)
		want(10, false)
		p.want("a message for a time that the scan has passed", "stored", p.op(store.Schedule, "early", 500, ""))
		want(0, false)
		scan.Rewind(500)
		want(1, false)
		p.want("a message after the last one, and before the last look", "stored", p.op(store.Schedule, "late", 8000, ""))
		want(0, false)
	})
}
