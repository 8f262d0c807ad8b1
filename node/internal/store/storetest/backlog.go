package storetest

import (
	"slices"
	"testing"

	"imroute/node/internal/store"
)

// Backlog is a user's only conversation, which is long. The store must have format 3 or later.
type Backlog struct {
	T        *testing.T
	User     string
	Messages int // a multiple of 1,000; no two backlogs of a store have the same number
	Apply    func(...store.Op)
	Ask      store.Asking
}

// recallEvery is the distance between two recalled messages.
const recallEvery = 1000

// Fill stores the messages. After each thousand, it recalls the first of those.
func (b *Backlog) Fill() {
	to := store.Address{Name: b.User}
	for first := 1; first <= b.Messages; first += recallEvery {
		var ops []store.Op
		for id := first; id < first+recallEvery; id++ {
			ops = append(ops, store.Op{Kind: store.Send, From: "shop", To: to, Sender: uint64(b.Messages), ID: uint64(id), Payload: []byte("hi")})
		}
		b.Apply(ops...)
		b.Apply(store.Op{Kind: store.Recall, From: "shop", To: to, Seq: store.Seq(first)})
	}
}

// Sync replays the conversation to a device that has it up to the position since. It checks that the device gets the
// messages from first on and the given number of recalls, each once and in order. It returns their positions.
func (b *Backlog) Sync(since store.At, limit int, whole store.At, first store.Seq, recalls int) (positions []store.At) {
	b.T.Helper()
	device := Desk{T: b.T, User: b.User, Ask: b.Ask}
	all, _ := device.replay(store.DeviceQuery{User: b.User, Since: since, Limit: limit, Whole: whole, Groups: true, Joined: true, Backlog: true})
	next := first
	for _, c := range all {
		positions = append(positions, c.At)
		switch {
		case c.Kind == store.Recall:
			recalls--
		case c.Seq != next:
			b.T.Fatalf("got message %d, want %d", c.Seq, next)
		default:
			next++
		}
	}
	if int(next) != b.Messages+1 || recalls != 0 || !slices.IsSorted(positions) {
		b.T.Fatalf("message %d of %d is due, %d recalls are missing, or the order is wrong", next, b.Messages, recalls)
	}
	return positions
}

// Costs checks syncs from several positions. It returns the cost of the whole backlog, and that of its last
// message.
func (b *Backlog) Costs(cost func(work func()) int) (whole, last int) {
	b.T.Helper()
	recalls := b.Messages / recallEvery
	var at []store.At
	whole = cost(func() { at = b.Sync(0, 100, 1, 1, recalls) })
	last = cost(func() { b.Sync(at[len(at)-3], 100, 1, store.Seq(b.Messages), 1) })
	b.Sync(at[recallEvery], 100, 1, recallEvery+1, recalls-1)                 // after the first recall
	b.Sync(at[recallEvery-1], 100, 1, recallEvery+1, recalls)                 // before it
	b.Sync(at[0], 700, 0, store.Seq(b.Messages-699), recalls)                 // the limit leaves out no recall
	b.Sync(at[0], 100, at[recallEvery-1], recallEvery-99, recalls)            // it applies only up to Whole
	b.Sync(at[len(at)-702], 700, 0, store.Seq(b.Messages-699), 1)             // it just fits
	b.Sync(at[len(at)-702], 699, at[len(at)-1], store.Seq(b.Messages-698), 1) // it just does not
	return whole, last
}
