// Package heartbeat tracks the streamed messages that a connection writes. While a rate limit keeps a
// node from reading that connection, the node sends their heartbeats itself.
package heartbeat

import (
	"maps"
	"strings"
	"sync"
	"time"

	"imroute/mesh/wire"
)

const (
	interval   = 2 * time.Second // well below the silence after which an author can be replaced
	maxStreams = 1024

	// The streams of a connection take turns. One that misses so many rounds and pieces has been given up.
	missedRounds = 4
	missedPieces = 64
)

// Stream names an open message as its pieces do.
type Stream struct {
	Kind   wire.Kind
	To     string
	Seq    uint64
	Author uint64
}

// Sender brings a heartbeat to the store without waiting, and calls refused if the store refuses it.
type Sender interface {
	SendHeartbeat(from wire.ClientID, s Stream, refused func())
}

// progress counts the pieces and the pauses of a connection.
type progress struct {
	pieces int
	paused time.Duration
}

// Streams are those of one connection. Its methods are safe for concurrent use.
type Streams struct {
	mu      sync.Mutex
	now     progress
	opening map[uint64]Stream   // by the id of the frame
	open    map[Stream]progress // at the last sign of life
}

// NewStreams returns an empty set.
func NewStreams() *Streams {
	return &Streams{opening: map[uint64]Stream{}, open: map[Stream]progress{}}
}

// Opening notes an open message. Answered must follow.
func (all *Streams) Opening(f *wire.Frame) {
	s := Stream{Kind: f.Kind, To: strings.Clone(f.To)}
	if f.Exclusive != 0 {
		s.Author = f.Author
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	all.opening[f.ID] = s
}

// Answered takes the outcome of any frame.
func (all *Streams) Answered(id uint64, o *wire.Outcome) {
	all.mu.Lock()
	defer all.mu.Unlock()
	s, found := all.opening[id]
	delete(all.opening, id)
	if found && o.Code == wire.Stored && o.Claim != wire.ClaimHeld && o.Claim != wire.ClaimEnded {
		s.Seq = o.Seq
		all.addLocked(s)
	}
}

// Piece notes a piece that was read, and returns its stream.
func (all *Streams) Piece(f *wire.Frame) Stream {
	s := Stream{Kind: f.Kind, To: strings.Clone(f.To), Seq: f.Seq, Author: f.Author}
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.now.pieces++; all.now.pieces%missedPieces == 0 {
		oldest := all.now.pieces - missedRounds*len(all.open) - missedPieces
		maps.DeleteFunc(all.open, func(_ Stream, last progress) bool { return last.pieces < oldest })
	}
	all.addLocked(s)
	return s
}

func (all *Streams) addLocked(s Stream) {
	if _, known := all.open[s]; known || len(all.open) < maxStreams {
		all.open[s] = all.now
	}
}

// Forget removes a stream that has ended.
func (all *Streams) Forget(s Stream) {
	all.mu.Lock()
	defer all.mu.Unlock()
	delete(all.open, s)
}

// Due notes a pause, and returns the streams that need a heartbeat after it.
func (all *Streams) Due(pause time.Duration) (due []Stream) {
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
