package embedded

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"imroute/node/internal/store"
	"imroute/node/internal/store/storetest"
	"imroute/testdata/kit/seed"
)

func openDesk(t *testing.T, conversations int) (*State, *storetest.Desk) {
	s := openState(t, vfs.NewMem())
	t.Cleanup(func() { _ = s.Close() })
	d := &storetest.Desk{T: t, User: "agent", Conversations: conversations}
	d.Ask = func(q store.Query) (store.Reply, error) { return s.Ask(q, 0) }
	d.Apply = func(ops ...store.Op) {
		if _, err := s.Apply(s.Index()+1, time.UnixMilli(1), ops); err != nil {
			t.Fatal(err)
		}
	}
	d.Apply(store.Op{Kind: store.Upgrade})
	d.Fill()
	return s, d
}

// TestRowsOfManyConversations: a sync costs in proportion to the conversations, and further pages of the
// list do not depend on their number.
func TestRowsOfManyConversations(t *testing.T) {
	rows := func(conversations int) (sync, list uint64) {
		s, d := openDesk(t, conversations)
		d.List(1)
		s.scanned.Store(0)
		d.Sync()
		sync = s.scanned.Swap(0)
		d.List(5)
		list = s.scanned.Load()
		t.Logf("%d conversations: %d rows for a sync, %d for five pages", conversations, sync, list)
		return sync, list
	}
	fewSync, fewList := rows(300)
	manySync, manyList := rows(3000)
	if manySync > 10*fewSync || manyList > fewList {
		t.Error("the cost grows faster than the work")
	}
}

// TestRowsOfLongBacklog: a sync costs in proportion to what the device has missed.
func TestRowsOfLongBacklog(t *testing.T) {
	rows := func(messages int) (whole, last int) {
		s, d := openDesk(t, 1)
		b := &storetest.Backlog{T: t, User: "bob", Messages: messages, Apply: d.Apply, Ask: d.Ask}
		b.Fill()
		whole, last = b.Costs(func(work func()) int {
			s.scanned.Store(0)
			work()
			return int(s.scanned.Load())
		})
		t.Logf("%d messages: %d rows for all, %d for the last one", messages, whole, last)
		return whole, last
	}
	shortWhole, shortLast := rows(4000)
	longWhole, longLast := rows(40_000)
	if longWhole > 12*shortWhole || longLast > shortLast {
		t.Error("the cost grows faster than the work")
	}
}

func TestShortcutsChangeNoAnswer(t *testing.T) {
	s, d := openDesk(t, 400)
	d.Churn(rand.New(rand.NewPCG(seed.Of(t), 1)), func() {
		s.orders = store.Orders[hash]{}
		s.tail.Clear() // so that syncs read the disk
	})
}

// TestPickFromDisk: the numbers are near and far apart, and some of their changes are deleted.
func TestPickFromDisk(t *testing.T) {
	s, d := openDesk(t, 100)
	d.Apply(store.Op{Kind: store.Forget, From: d.User, To: store.Address{Name: "c4"}, Seq: 2}) // changes 5 and 105
	s.tail.Clear()
	wanted := store.Reply{At: s.Last()}
	store.SetBacklog(&wanted, []store.At{1, 2, 5, 6, 9, 105, 107, 205})
	r, err := s.Ask(store.PickQuery{Numbers: wanted.Backlog}, 0)
	var ids []uint64
	for _, c := range r.Changes {
		ids = append(ids, c.ID)
	}
	if err != nil || !slices.Equal(ids, []uint64{1, 2, 6, 9, 107, 205}) {
		t.Errorf("the messages are %v: %v", ids, err)
	}
}
