package raftgroup

import (
	"context"
	"time"

	"github.com/hashicorp/raft"

	"imroute/mesh/wire"
)

// past has already ended. It is for questions without waiting.
var past, _ = context.WithDeadline(context.Background(), time.Time{})

// reach returns when the peer can be reached, or when waiting makes no sense any more: the peer was
// removed, this member no longer leads in that term, or the store closes. Only the goroutine of
// Raft that replicates to the peer in that term calls it.
func (s *Store) reach(peer raft.ServerAddress, term uint64) {
	id, err := wire.ParseNodeID(string(peer))
	if err != nil || s.cfg.Await == nil {
		return
	}
	if s.cfg.Await(past, id) == nil {
		return // by far the most frequent case
	}
	ctx, stop := s.whileLeading(term)
	defer stop()
	_ = s.cfg.Await(ctx, id) // if that failed, the request will fail too
}

// whileLeading returns a context that ends when this member no longer leads in term, or closes. The
// caller must call stop.
func (s *Store) whileLeading(term uint64) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancel(s.ctx)
	watched := make(chan struct{})
	go func() {
		defer close(watched)
		s.awaitDeposed(ctx, term)
		cancel()
	}()
	return ctx, func() {
		cancel()
		<-watched
	}
}

// awaitDeposed returns when this member no longer leads in term, or ctx ends. The published state
// may lag behind Raft. Until it has shown this member as leader, only a later term counts.
func (s *Store) awaitDeposed(ctx context.Context, term uint64) {
	led := false
	for {
		now := s.leader.Load()
		switch {
		case now.Term > term, now.Term == term && led && !now.Leading:
			return
		case now.Term == term && now.Leading:
			led = true
		}
		select {
		case <-now.changed:
		case <-ctx.Done():
			return
		}
	}
}

// reachable tells whether there is a connection to a member at this moment. Without Await it is
// always true.
func (s *Store) reachable(id wire.NodeID) bool {
	return s.cfg.Await == nil || s.cfg.Await(past, id) == nil
}
