package handler

import (
	"context"
	"slices"
	"sync"
	"time"

	"imroute/mesh/wire"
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
)

// notices sends Notices to the other nodes. A drain has thousands at once, so each node gets one call at a time, with
// those that have gathered meanwhile.
//
// Invariant: a node that answers each call within noticeWait gets every notice, in order, however many there are. One
// that does not delays a caller by at most two calls, because a failure drops all that was taken with that call. Callers
// wait, so they bound the memory.
type notices struct {
	send  func(to wire.NodeID, some []Notice) error
	start func(task func())

	mu      sync.Mutex
	waiting map[wire.NodeID]*noticeBatch // has a node while a task sends to it; nil: nothing has gathered
}

type noticeBatch struct {
	all  []Notice
	sent chan struct{} // closed when the node has answered, or has failed to
}

// tell returns when each of the nodes has the notice or has failed to answer, or when ctx ends.
func (ns *notices) tell(ctx context.Context, nodes []wire.NodeID, n Notice) {
	var sent []<-chan struct{}
	for _, to := range nodes {
		sent = append(sent, ns.add(to, n))
	}
	for _, done := range sent {
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
}

func (ns *notices) add(to wire.NodeID, n Notice) (sent <-chan struct{}) {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	batch, sending := ns.waiting[to]
	if batch == nil {
		batch = &noticeBatch{sent: make(chan struct{})}
		ns.waiting[to] = batch
	}
	batch.all = append(batch.all, n)
	if !sending {
		ns.start(func() { ns.sendAll(to) })
	}
	return batch.sent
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
