package handler

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"strings"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/backoff"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/work"
	"imroute/node/internal/gateway"
	"imroute/node/internal/hooks"
	"imroute/node/internal/store"
)

// A word can be split over two pieces of a streamed message, so the message hook also reviews the whole
// text: before the end is stored, and regularly until then, because an author need not send an end.
// The text comes from the store, since pieces may overlap and may arrive at several nodes.

const (
	reviewEvery    = 5 * time.Second
	maxReviews     = 1 << 16 // messages under review at a node
	maxUserReviews = 1 << 12
	reviewsAtOnce  = 32 // regular ones; each has its text in memory
)

// streamID names a streamed message as its author does.
type streamID struct {
	author wire.ClientID // a user
	to     store.Address
	seq    store.Seq
}

// review is a streamed message for which this node has received a piece.
type review struct {
	// Fixed after construction.
	streamID
	from wire.ClientID
	kind wire.Kind

	length    int    // of the open text at the last decision; owned by the review's goroutine
	writtenBy uint64 // its State.Author; likewise

	// Guarded by reviews.mu.
	touched bool              // a piece has come since the last regular review
	allowed [sha256.Size]byte // the sum of the last text that the hook has allowed
}

// reviews are the messages under review. Each has a goroutine.
type reviews struct {
	group work.Group
	turns chan struct{} // capacity reviewsAtOnce

	mu     sync.Mutex
	open   map[streamID]*review
	byUser map[wire.ClientID]int
}

func newReviews() *reviews {
	return &reviews{turns: make(chan struct{}, reviewsAtOnce), open: map[streamID]*review{}, byUser: map[wire.ClientID]int{}}
}

func (all *reviews) allow(r *review, text []byte) {
	sum := sha256.Sum256(text)
	all.mu.Lock()
	defer all.mu.Unlock()
	r.allowed = sum
}

func (all *reviews) isAllowed(r *review, sum [sha256.Size]byte) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	return r.allowed == sum
}

// finish follows a regular review. It removes one that is done, unless a piece may still be on its way to the store.
func (all *reviews) finish(r *review, done bool) (removed bool) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if !done || r.touched {
		r.touched = false
		return false
	}
	delete(all.open, r.streamID)
	if all.byUser[r.author]--; all.byUser[r.author] == 0 {
		delete(all.byUser, r.author)
	}
	return true
}

// op returns a change of the message in the name of its author.
func (r *review) op(kind store.Kind, payload []byte) store.Op {
	return store.Op{Kind: kind, Tenant: r.from.Tenant, From: r.from.ID, To: r.to, Seq: r.seq, Payload: payload}
}

// reviewOf returns the review of a piece's message, and begins it if necessary.
func (c *Clients) reviewOf(s *gateway.Session, f *wire.Frame) (*review, *wire.Error) {
	from, all := s.Client(), c.reviews
	id := streamID{
		author: wire.ClientID{Tenant: from.Tenant, ID: from.User()},
		to:     store.AddressOf(f.Kind, strings.Clone(f.To)),
		seq:    store.Seq(f.Seq),
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	if r := all.open[id]; r != nil {
		r.touched = true
		return r, nil
	}
	r := &review{streamID: id, from: from, kind: f.Kind}
	if err := new(r.op(store.Append, nil)).Check(); err != nil {
		return nil, wire.Errorf(wire.BadRequest, "%v", err)
	}
	if len(all.open) == maxReviews || all.byUser[id.author] == maxUserReviews {
		return nil, wire.Errorf(wire.Overloaded, "too many streamed messages wait for the back end's decision")
	}
	all.open[id] = r
	all.byUser[id.author]++
	all.group.Go(func() {
		for clock.Sleep(c.ctx, reviewEvery) {
			if all.finish(r, c.reviewStored(r)) {
				return
			}
		}
	})
	return r, nil
}

// reviewStored reviews the text that is stored. It returns true if no further review is needed.
func (c *Clients) reviewStored(r *review) (done bool) {
	c.reviews.turns <- struct{}{}
	defer func() { <-c.reviews.turns }()
	m, err := c.readStream(c.ctx, r)
	if m == nil {
		return err == nil
	}
	open := m.State.Open
	if open && len(m.Payload) == r.length && m.State.Author == r.writtenBy {
		return false
	}
	replacement, why := c.judge(c.ctx, r, m, m.Payload, open)
	switch {
	case why != nil:
		return false
	case open: // it cannot be edited yet
		r.length, r.writtenBy = len(m.Payload), m.State.Author
		return false
	case replacement == nil:
		return true
	}
	answers, err := c.Coordinator.DoAll(c.ctx, DefaultTimeout, *replacement)
	if err == nil && answers[0].Code != wire.OK { // a quota or a block refuses the edit
		_, err = c.Coordinator.Recall(c.ctx, DefaultTimeout, r.op(store.Recall, nil))
	}
	return err == nil
}

// reviewPiece follows the hook's consent to a piece. For the last one, it may return an edit that must
// follow the end.
func (c *Clients) reviewPiece(ctx context.Context, s *gateway.Session, f *wire.Frame) (*store.Op, *wire.Error) {
	r, why := c.reviewOf(s, f)
	if why != nil {
		return nil, why
	}
	if f.Offset == 0 {
		c.reviews.allow(r, f.Payload)
	}
	if f.End == 0 {
		return nil, nil
	}
	offset := int(f.Offset)
	m, err := c.awaitPieces(ctx, r, offset)
	if err != nil {
		return nil, errUnreadable
	}
	if m == nil || !m.State.Open || len(m.Payload) < offset || len(m.Payload) > offset+len(f.Payload) {
		return nil, nil // the store knows the answer to such an end
	}
	if m.State.Exclusive && m.State.Author != f.Author { // its bytes must not get the successor's text recalled
		return nil, nil
	}
	return c.judge(ctx, r, m, slices.Concat(m.Payload, f.Payload[len(m.Payload)-offset:]), false)
}

// awaitPieces is readStream, but gives earlier pieces the time to pass the hook and reach a length.
func (c *Clients) awaitPieces(ctx context.Context, r *review, length int) (*store.Change, error) {
	pauses := backoff.Policy{First: 10 * time.Millisecond, Max: 250 * time.Millisecond}
	deadline := clock.Now() + c.Hooks.Timeout()
	for try := 0; ; try++ {
		m, err := c.readStream(ctx, r)
		if m == nil || !m.State.Open || len(m.Payload) >= length || clock.Now() >= deadline {
			return m, err
		}
		if !clock.Sleep(ctx, pauses.Pause(try)) {
			return nil, context.Cause(ctx)
		}
	}
}

// readStream returns the message with its text so far, or nil unless it has a text that this author has streamed.
func (c *Clients) readStream(ctx context.Context, r *review) (*store.Change, error) {
	ctx, cancel := context.WithTimeout(ctx, DefaultTimeout)
	defer cancel()
	reply, err := c.Coordinator.Read(ctx, store.QuestionOf(store.OneMessageQuery(new(r.op(store.Append, nil)))))
	if err != nil || len(reply.Changes) == 0 {
		return nil, err
	}
	m := &reply.Changes[0]
	if m.Seq != r.seq || !m.Streamed || m.State == nil || m.State.Edited != 0 || store.UserOf(m.From) != r.author.ID {
		return nil, nil
	}
	return m, nil
}

// judge asks the hook about a text as if it were a new message, and recalls m if the hook refuses. It
// returns an edit if the hook replaces the text.
func (c *Clients) judge(ctx context.Context, r *review, m *store.Change, text []byte, open bool) (*store.Op, *wire.Error) {
	sum := sha256.Sum256(text)
	if c.reviews.isAllowed(r, sum) {
		return nil, nil
	}
	// A hook may remember its answer by the id, so each text has its own.
	id := wire.MessageID{Instance: m.Sender ^ binary.BigEndian.Uint64(sum[:]), Counter: m.ID}
	screened, why := c.Hooks.Message(ctx, hooks.PendingMessage{
		ID: id, From: r.from, Kind: r.kind, To: r.to.Name, Keep: true,
		Refs: m.Refs, Payload: text, Seq: uint64(r.seq), Open: open,
	})
	switch {
	case why == nil && !bytes.Equal(screened, text):
		return new(r.op(store.Edit, screened)), nil
	case why == nil && !open: // a hook may be more lenient with a beginning
		c.reviews.allow(r, text)
	case why != nil && (why.Code == wire.Forbidden || why.Code == wire.TooLarge):
		c.Hooks.LogRecall(r.from, why)
		_, _ = c.Coordinator.Recall(ctx, DefaultTimeout, r.op(store.Recall, nil)) // the next review repeats it
	}
	return nil, why
}
