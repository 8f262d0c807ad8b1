package gateway

import (
	"maps"
	"strings"
	"sync"
	"time"

	"imroute/mesh/wire"
)

// This file tracks the streamed messages that a connection writes under a rate limit. Their heartbeats
// are free. While the limit keeps a node from reading that connection, the node sends them itself.

const (
	interval   = 2 * time.Second // well below the silence after which an author can be replaced
	maxStreams = 1024

	// The streams of a connection take turns. One that misses so many rounds and pieces has been given up.
	missedRounds = 4
	missedPieces = 64

	freeEvery = 500 * time.Millisecond // for each stream; half the interval of the SDKs
	maxTrials = 64                     // see Free
)

// StreamedMessage names an open message as its pieces do.
type StreamedMessage struct {
	Kind   wire.Kind
	To     string
	Seq    uint64
	Author uint64
}

// streamProgress counts the pieces and the pauses of a connection.
type streamProgress struct {
	pieces int
	paused time.Duration
}

// heartbeatEntry is what is known of a stream.
type heartbeatEntry struct {
	streamProgress // at the last sign of life

	confirmed bool          // the store has accepted it from this connection
	nextFree  time.Duration // when its next heartbeat is free
}

// freeHeartbeat is one that waits for its outcome.
type freeHeartbeat struct {
	StreamedMessage
	trial bool
}

// Streams are those of one connection. Its methods are safe for concurrent use.
type heartbeats struct {
	mu      sync.Mutex
	now     streamProgress
	opening map[uint64]StreamedMessage // by the id of the frame
	open    map[StreamedMessage]heartbeatEntry
	free    map[uint64]freeHeartbeat // by the id of the frame
	trials  int                      // that the store has not accepted
}

// newHeartbeats returns an empty set.
func newHeartbeats() *heartbeats {
	return &heartbeats{opening: map[uint64]StreamedMessage{}, open: map[StreamedMessage]heartbeatEntry{}, free: map[uint64]freeHeartbeat{}}
}

// Opening notes an open message. Answered must follow.
func (all *heartbeats) Opening(f *wire.Frame) {
	s := StreamedMessage{Kind: f.Kind, To: strings.Clone(f.To)}
	if f.Exclusive != 0 {
		s.Author = f.Author
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	all.opening[f.ID] = s
}

// Answered takes the outcome of any frame.
func (all *heartbeats) Answered(id uint64, o *wire.Outcome) {
	all.mu.Lock()
	defer all.mu.Unlock()
	s, found := all.opening[id]
	delete(all.opening, id)
	if found && o.Code == wire.Stored && o.Claim != wire.ClaimHeld && o.Claim != wire.ClaimEnded {
		s.Seq = o.Seq
		all.addLocked(s, true)
	}
	if heartbeat, found := all.free[id]; found {
		delete(all.free, id)
		all.settleLocked(heartbeat, o.Code)
	}
}

// Free follows Piece for the heartbeat in frame id, and reports whether it costs nothing.
//
// A client must not reach the store beyond its rate with heartbeats for messages that are not open. But after a
// reconnect, nothing is known of its streams. So a connection has a few trials, and gets each one back unless the
// store refuses the heartbeat.
func (all *heartbeats) Free(s StreamedMessage, id uint64, now time.Duration) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	e, known := all.open[s]
	if !known || now < e.nextFree || len(all.free) >= maxStreams || !e.confirmed && all.trials == maxTrials {
		return false
	}
	if !e.confirmed {
		all.trials++
	}
	e.nextFree = now + freeEvery
	all.open[s], all.free[id] = e, freeHeartbeat{s, !e.confirmed}
	return true
}

func (all *heartbeats) settleLocked(h freeHeartbeat, code wire.Code) {
	switch code {
	case wire.OK:
		if _, known := all.open[h.StreamedMessage]; known {
			all.addLocked(h.StreamedMessage, true)
		}
	case wire.Timeout, wire.Unavailable, wire.Unknown, wire.Overloaded: // the store has not judged it
	default:
		delete(all.open, h.StreamedMessage)
		return
	}
	if h.trial {
		all.trials--
	}
}

// Piece notes a piece that was read, and returns its stream.
func (all *heartbeats) Piece(f *wire.Frame) StreamedMessage {
	s := StreamedMessage{Kind: f.Kind, To: strings.Clone(f.To), Seq: f.Seq, Author: f.Author}
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.now.pieces++; all.now.pieces%missedPieces == 0 {
		oldest := all.now.pieces - missedRounds*len(all.open) - missedPieces
		maps.DeleteFunc(all.open, func(_ StreamedMessage, last heartbeatEntry) bool { return last.pieces < oldest })
	}
	all.addLocked(s, false)
	return s
}

func (all *heartbeats) addLocked(s StreamedMessage, confirmed bool) {
	if e, known := all.open[s]; known || len(all.open) < maxStreams {
		e.streamProgress, e.confirmed = all.now, e.confirmed || confirmed
		all.open[s] = e
	}
}

// Forget removes a stream that has ended.
func (all *heartbeats) Forget(s StreamedMessage) {
	all.mu.Lock()
	defer all.mu.Unlock()
	delete(all.open, s)
}

// Due notes a pause, and returns the streams that need a heartbeat after it.
func (all *heartbeats) Due(pause time.Duration) (due []StreamedMessage) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.now.paused += pause
	for s, last := range all.open {
		if all.now.paused-last.paused >= interval {
			last.paused = all.now.paused
			all.open[s] = last
			due = append(due, s)
		}
	}
	return due
}
