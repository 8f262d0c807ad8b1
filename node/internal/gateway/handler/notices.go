package handler

import (
	"context"
	"slices"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/routing"
)

// Notice tells another node of an id that moves.
type Notice struct {
	Client wire.ClientID `cbor:"1,keyasint"`
	Epoch  wire.Epoch    `cbor:"2,keyasint,omitempty"` // of the holder that has returned messages; 0: expect a successor
	Over   bool          `cbor:"3,keyasint,omitempty"` // all returned messages have their outcome
}

const (
	noticesPerCall = 256
	noticeWait     = 500 * time.Millisecond // for one call
	renewEvery     = routing.YieldTime / 4  // Router.Expect lasts as long as Router.Yield
)

// notices sends Notices to the other nodes. A drain has thousands at once, so each node gets one call at a time, with
// those that have gathered meanwhile. A notice is a lease, which one task renews from begin to end. That task waits for no
// node, so a slow node lets no lease expire at the others.
//
// Invariant: a node that answers each call within noticeWait gets the latest notice of each id and epoch, however many
// there are. One that does not delays a caller by at most two calls, because a failure drops all that was taken with that
// call. At most one notice of an id and epoch waits for a node, and callers wait too, which bounds the memory.
type notices struct {
	ctx    context.Context
	others func() []wire.NodeID
	apply  func(Notice) // at this node
	send   func(to wire.NodeID, some []Notice) error
	start  func(task func())

	mu       sync.Mutex
	open     map[Notice]int // calls of begin that have had no end
	renewing bool
	waiting  map[wire.NodeID]*noticeBatch // has a node while a task sends to it; nil: nothing has gathered
}

type noticeBatch struct {
	all   []Notice
	index map[Notice]int // into all, by the notice without Over
	sent  chan struct{}  // closed when the node has answered, or has failed to
}

// begin returns when each node has acted on n or has failed to answer. n is renewed until end is called.
func (ns *notices) begin(n Notice) {
	ns.mu.Lock()
	ns.open[n]++
	if !ns.renewing {
		ns.renewing = true
		ns.start(func() {
			for clock.Sleep(ns.ctx, renewEvery) && ns.renew() {
			}
		})
	}
	batches := ns.tellLocked(ns.others(), n)
	ns.mu.Unlock()
	ns.await(batches)
}

// end stops the renewals of n. If n has an epoch, end also tells the nodes that it is over, and waits like begin.
func (ns *notices) end(n Notice) {
	var batches []*noticeBatch
	ns.mu.Lock()
	if ns.open[n]--; ns.open[n] == 0 {
		delete(ns.open, n)
	}
	if n.Epoch != 0 {
		n.Over = true
		batches = ns.tellLocked(ns.others(), n)
	}
	ns.mu.Unlock()
	ns.await(batches)
}

// renew returns false if the renewing task must end.
func (ns *notices) renew() bool {
	nodes := ns.others()
	ns.mu.Lock()
	defer ns.mu.Unlock()
	for n := range ns.open {
		ns.tellLocked(nodes, n)
	}
	ns.renewing = len(ns.open) > 0
	return ns.renewing
}

func (ns *notices) tellLocked(nodes []wire.NodeID, n Notice) (batches []*noticeBatch) {
	ns.apply(n)
	for _, to := range nodes {
		batch, sending := ns.waiting[to]
		if batch == nil {
			batch = &noticeBatch{index: map[Notice]int{}, sent: make(chan struct{})}
			ns.waiting[to] = batch
		}
		batch.put(n)
		if !sending {
			ns.start(func() { ns.sendAll(to) })
		}
		batches = append(batches, batch)
	}
	return batches
}

// put replaces a notice of the same id and epoch.
func (b *noticeBatch) put(n Notice) {
	key := Notice{Client: n.Client, Epoch: n.Epoch}
	if i, found := b.index[key]; found {
		b.all[i] = n
		return
	}
	b.index[key] = len(b.all)
	b.all = append(b.all, n)
}

func (ns *notices) await(batches []*noticeBatch) {
	for _, batch := range batches {
		select {
		case <-batch.sent:
		case <-ns.ctx.Done():
		}
	}
}

func (ns *notices) sendAll(to wire.NodeID) {
	for batch := ns.take(to); batch != nil; batch = ns.take(to) {
		for some := range slices.Chunk(batch.all, noticesPerCall) {
			if ns.send(to, some) != nil {
				break
			}
		}
		close(batch.sent)
	}
}

// take returns nil if the task for a node must end.
func (ns *notices) take(to wire.NodeID) *noticeBatch {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	batch := ns.waiting[to]
	if ns.waiting[to] = nil; batch == nil {
		delete(ns.waiting, to)
	}
	return batch
}
