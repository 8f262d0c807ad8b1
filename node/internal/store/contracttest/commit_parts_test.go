package contracttest

import (
	"fmt"
	"reflect"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/node/internal/store/mqttstate"
)

// committer is the holder of "alice", whose schedules a planner makes.
type committer struct {
	*stateHolder
	plans *planner
}

func newCommitter(t *testing.T, s testStore) *committer {
	appendOps(t, s, store.Op{Kind: store.Upgrade})
	return &committer{loadState(t, s, wire.ClientID{ID: "alice"}), &planner{t: t, s: s}}
}

// commitOf returns the next commit, and leaves the version as it is.
func (c *committer) commitOf(value string, parts ...store.Op) store.Op {
	saving := store.Saving{Version: c.version, Next: c.version + 1, Value: []byte(value), Parts: parts}
	op := saving.Op(c.id)
	if err := op.Check(); err != nil {
		c.t.Fatal(err)
	}
	return op
}

func (c *committer) commits(value string, parts ...store.Op) {
	c.t.Helper()
	c.plans.want("a commit", "ok", c.commitOf(value, parts...))
	c.version++
}

func sendPart(sender uint64, with, text string) store.Op {
	return store.Op{Kind: store.Send, From: "alice", To: to(with), Sender: sender, ID: 1, Payload: []byte(text)}
}

func (c *committer) hasSent(with, want string) {
	c.t.Helper()
	if got := texts(askStore(c.t, c.s, store.Question{User: "alice", With: to(with), Limit: 9}).Changes); got != want {
		c.t.Errorf("the conversation with %s is %q, want %q", with, got, want)
	}
}

// contents has all that a commit of these tests can change.
func (c *committer) contents() []any {
	rows, err := c.plans.ask(store.AttributesQuery{Ranges: []store.AttributeRange{
		{Keys: store.Under([]byte("T"))},
		{Keys: store.Under([]byte("P"))},
		{Namespace: store.Namespace{User: "alice"}, Keys: store.Under([]byte("I"))},
		{Namespace: store.Namespace{User: "bob"}, Keys: store.Under([]byte("I"))},
	}})
	if err != nil {
		c.t.Fatal(err)
	}
	return []any{rows.Attributes, texts(wholeFeed(c.t, c.s)), bytesOfTenant(c.t, c.s, "")}
}

// isRefused wants that a commit changes nothing. part counts from 1, and is 0 if the commit is refused as a whole.
func (c *committer) isRefused(op store.Op, code wire.Code, part store.Seq) {
	c.t.Helper()
	before := c.contents()
	if a := appendOps(c.t, c.s, op)[0]; a.Code != code || a.Seq != part {
		c.t.Errorf("the answer is %v for part %d, want %v for part %d", a.Code, a.Seq, code, part)
	}
	if !reflect.DeepEqual(c.contents(), before) {
		c.t.Errorf("a commit that is refused with %v has changed the store", code)
	}
}

func TestCommitSendsItsPartsOnce(t *testing.T) {
	inEachStore(t, func(t *testing.T, s testStore) {
		c := newCommitter(t, s)
		first := c.commitOf("1", sendPart(11, "bob", "one"), sendPart(12, "carol", "two"), sendPart(13, "bob", "three"),
			c.plans.op(store.Schedule, "a", 1000, "removed"), c.plans.op(store.Schedule, "b", 1000, "due"))
		c.plans.want("a repeat in the same batch", "ok ok", first, first)
		c.plans.want("a repeat in the next batch", "ok", first)
		c.version++
		c.commits("2", c.plans.op(store.Unschedule, "a", 0, ""))
		c.isRefused(first, wire.Superseded, 0)
		c.has("2")
		c.hasSent("bob", "a1:one a2:three")
		c.hasSent("carol", "a1:two")
		c.plans.due(1000, "due")
	})
}

func TestRefusedPartChangesNoRow(t *testing.T) {
	inEachStore(t, func(t *testing.T, s testStore) {
		c := newCommitter(t, s)
		c.commits("before", sendPart(11, "carol", "first"))
		with := func(last store.Op) store.Op {
			return c.commitOf("after", sendPart(12, "bob", "hi"), c.plans.op(store.Schedule, "a", 1000, "due"), last)
		}

		t.Log("a key that has been used in another conversation")
		c.isRefused(with(sendPart(11, "dave", "other")), wire.BadRequest, 3)

		t.Log("a quota")
		appendOps(t, s, store.QuotaSetting{Bytes: bytesOfTenant(t, s, "") + 5000}.Op())
		c.isRefused(with(sendPart(13, "dave", string(make([]byte, 5000)))), wire.Full, 3)
		c.isRefused(c.commitOf(string(make([]byte, 6000)), sendPart(12, "bob", "hi")), wire.Full, 0)

		t.Log("a former holder")
		stale := with(sendPart(13, "dave", "late"))
		c.stateHolder = loadState(t, s, c.id)
		c.isRefused(stale, wire.Superseded, 0)

		c.has("before")
		c.commits("after", sendPart(12, "bob", "hi"))
		c.hasSent("bob", "a1:hi")
	})
}

func TestPartsCountForTheLimitOfSchedules(t *testing.T) {
	inEachStore(t, func(t *testing.T, s testStore) {
		c, due := newCommitter(t, s), time.Now().Add(time.Hour).UnixMilli()
		schedules := func(from, to int) (parts []store.Op) {
			for i := from; i < to; i++ {
				part := c.plans.op(store.Schedule, fmt.Sprint(i), due, "")
				part.Scheduling.Own = true
				parts = append(parts, part)
			}
			return parts
		}
		const most, step = mqttstate.MaxUserSchedules, 1000
		for i := 0; i < most-1; i += step {
			c.commits("before", schedules(i, min(i+step, most-1))...)
		}
		c.isRefused(c.commitOf("after", schedules(most-1, most+1)...), wire.Full, 2)
		c.commits("a replacement takes no further place", schedules(most-2, most)...)
	})
}
