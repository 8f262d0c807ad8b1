package mqttstate

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/walltime"
)

// Input is what one entry of the log brings.
type Input struct {
	Time time.Time
	Ops  []Op
	Kept []Kept // that the same entry has stored
	// Decisions is the result of Decisions.Encode, or nil.
	Decisions []byte
	// Take counts bytes against the quota of a tenant, and returns false if they do not fit.
	Take func(tenant string, bytes int) bool
	// Defers says that the format of the store has rows for broadcasts.
	Defers bool
}

// Effects is the result of an Input.
type Effects struct {
	Answers []Answer
	Rows    []Row // in the order of their keys; they may share their values
	Usage   map[string]Usage
}

// Usage is what a tenant has gained. Negative numbers are what it has freed.
type Usage struct{ Messages, Bytes int64 }

// batch is an Apply in progress. It changes the State at once and the rows at its end. So commands
// that need the result of an earlier one find it in memory, and rows are read in few round trips.
type batch struct {
	*State
	rows      Rows
	take      func(string, int) bool
	decisions *decisions // may be nil
	now       int64      // in milliseconds since 1970
	began     uint64     // the last number before the batch
	err       error      // of the rows; it ends the batch

	corrections walltime.Corrections // of the decisions

	ops             []Op
	searched        Rows                // see retainedRows
	op              *Op                 // the one in hand
	reached         Limit               // by that op; see explained
	members         map[Membership]bool // see learn
	writes          map[string][]byte
	usage           map[string]Usage
	touched         []*session
	turned          map[*subscription]struct{}
	used            map[uint64]struct{} // streams
	held            map[uint64]*held
	retains         map[string]*retained // by key; nil: deleted
	looked          map[string]*retained // see retainedNow
	retainedToCheck [][]byte             // see Sweep.Retained
	chunk           lastChunk
	scanned         int             // retained messages
	handOvers       []*subscription // of absent sessions
	sweeps          bool
	wills           bool    // the outbox has grown
	robbed          []Owner // whose connections have lost their sessions
	refusals        []RefusedWill

	defers        bool
	newlyDeferred int // entries
}

// Apply carries out commands. commit must write the rows, all or none. Readers of what has changed wait
// until it has returned, so they never see what a store then fails to keep. After an error, the State
// must be loaded again.
func (l *State) Apply(rows Rows, in *Input, commit func(*Effects) error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.broken {
		return ErrBroken
	}
	decisions, err := readDecisions(in.Decisions)
	if err != nil {
		return err
	}
	l.broken, l.shrunk = true, false
	l.meanwhile.begin(l.totals)
	defer l.meanwhile.claim(allParts)
	b := &batch{
		State: l, rows: rows, take: in.Take, decisions: decisions, now: in.Time.UnixMilli(), began: l.Last, ops: in.Ops,
		writes: map[string][]byte{}, usage: map[string]Usage{}, turned: map[*subscription]struct{}{},
		used: map[uint64]struct{}{}, held: map[uint64]*held{}, retains: map[string]*retained{},
		defers: in.Defers,
	}
	if decisions != nil {
		b.corrections = decisions.corrections
	}
	effects := &Effects{Answers: make([]Answer, len(in.Ops)), Usage: b.usage}
	b.learnAhead()
	for i := range in.Ops {
		b.op = &in.Ops[i]
		effects.Answers[i] = b.explained(b.once(b.op))
	}
	for i := range in.Kept {
		b.queueKept(&in.Kept[i])
	}
	if err := b.finish(); err != nil {
		return err
	}
	effects.Rows = b.sortedRows()
	if err := commit(effects); err != nil {
		return err
	}
	l.broken = false
	b.announce()
	return nil
}

// stream is how far the numbered ops of a node have come.
type stream struct {
	Last    uint64 `cbor:"1,keyasint"`
	Refused uint64 `cbor:"2,keyasint,omitempty"` // the last op whose answer was not OK
	Time    int64  `cbor:"3,keyasint"`           // of the last op
}

// StreamMemory is how long an idle stream is known. A node must begin a new one much earlier.
const StreamMemory = 24 * time.Hour

// once applies an op unless it is a repeat. A gap ends a stream, so no message overtakes one whose
// node has given up on it.
func (b *batch) once(op *Op) Answer {
	var c Command
	if wire.UnmarshalLong(op.Command, &c) != nil {
		c = Command{}
	}
	if op.Stream == 0 {
		return b.apply(op, &c)
	}
	s := cmp.Or(b.streams[op.Stream], &stream{})
	switch {
	case op.ID > s.Last+1:
		return Answer{Code: wire.OutOfOrder}
	case op.ID <= s.Refused:
		return Answer{Code: wire.Unknown}
	case op.ID <= s.Last:
		return b.repeated(op, &c)
	}
	a := b.apply(op, &c)
	s.Last, s.Time = op.ID, b.now
	if a.Code != wire.OK {
		s.Refused = op.ID
	}
	b.streams[op.Stream], b.used[op.Stream] = s, struct{}{}
	return a
}

func (b *batch) apply(op *Op, c *Command) Answer {
	if !c.onlyQueues() {
		b.meanwhile.claim(allParts)
	}
	s := b.sessions[op.Client]
	switch {
	case c.Open != nil:
		return b.open(op, c.Epoch, c.Open)
	case c.Expire != nil:
		b.expire(s)
		return Answer{Code: wire.OK}
	case c.Discard != nil:
		b.discard(op.Client, c.Discard)
		return Answer{Code: wire.OK}
	case c.HandOver != nil:
		b.planHandOver(s, c.HandOver)
		return Answer{Code: wire.OK}
	case c.Purge != nil:
		b.purge(c.Purge)
		return Answer{Code: wire.OK}
	case c.Sweep != nil:
		b.sweep(c.Sweep)
		return Answer{Code: wire.OK}
	case c.Publish != nil && c.Epoch == 0:
		return b.publishFenced(op, nil, c.Publish)
	case !s.heldBy(c.Epoch):
		return Answer{Code: wire.NotOwner}
	case c.Publish != nil:
		return b.publishFenced(op, s, c.Publish)
	case c.Close != nil:
		b.close(s, c.Close)
	case !s.Persistent:
		return Answer{Code: wire.BadRequest}
	case c.Subscribe != nil:
		before := b.scanned
		code := b.subscribe(op, s, c.Subscribe)
		return Answer{Code: code, At: s.unqueued(c.Subscribe), Vacant: uint64(b.scanned - before)}
	case c.Unsubscribe != nil:
		b.unsubscribe(s, c.Unsubscribe.name())
	case c.Ack != nil:
		b.ack(s, c.Ack)
	case c.Release != nil:
		return Answer{Code: wire.OK, Found: b.release(s, *c.Release)}
	default:
		return Answer{Code: wire.BadRequest}
	}
	return Answer{Code: wire.OK}
}

// next draws a number. Numbers follow the time in microseconds, so none comes twice after a backup
// was restored.
func (b *batch) next() uint64 {
	b.Last = max(b.Last+1, uint64(max(b.now, 0))*1000)
	return b.Last
}

func (b *batch) set(k []byte, v any) { b.writes[string(k)] = encode(v) }

func (b *batch) delete(k []byte) { b.writes[string(k)] = nil }

// reserveRows makes space for more rows at once, if they are many.
func (b *batch) reserveRows(more int) {
	if more > 1024+len(b.writes) {
		writes := make(map[string][]byte, len(b.writes)+more)
		maps.Copy(writes, b.writes)
		b.writes = writes
	}
}

func (b *batch) sortedRows() []Row {
	rows := slices.Grow([]Row(nil), len(b.writes))
	for k, value := range b.writes {
		rows = append(rows, Row{[]byte(k), value})
	}
	slices.SortFunc(rows, func(x, y Row) int { return bytes.Compare(x.Key, y.Key) })
	return rows
}

// fits reports whether an op may store more.
func (b *batch) fits(op *Op, bytes int) bool { return !op.StoreFull && b.take(op.Client.Tenant, bytes) }

func (b *batch) count(tenant string, messages, bytes int) {
	u := b.usage[tenant]
	b.usage[tenant] = Usage{u.Messages + int64(messages), u.Bytes + int64(bytes)}
	b.Messages += int64(messages)
}

// touch makes finish write a session.
func (b *batch) touch(s *session) {
	if !s.touched {
		s.touched, s.freed, s.fresh = true, s.Mark, s.takeDeferred()
		b.touched = append(b.touched, s)
	}
}

func (b *batch) sweep(c *Sweep) {
	b.sweeps, b.retainedToCheck = true, append(b.retainedToCheck, c.Retained...)
	b.sweepFences()
	for _, at := range c.Sent {
		b.removeOutgoing(at)
	}
	for _, id := range c.Streams {
		if s := b.streams[id]; s != nil && s.idle(time.UnixMilli(b.now), b.corrections) {
			delete(b.streams, id)
			b.delete(key(rowStream, id))
		}
	}
}

func (s *stream) idle(now time.Time, corrections walltime.Corrections) bool {
	return s.Time < corrections.Cutoff(now, StreamMemory).UnixMilli()
}

// finish turns what the commands did into rows.
func (b *batch) finish() error {
	if len(b.retains) > 0 {
		b.meanwhile.claim(retainedTopics)
	}
	b.reserveRows(2 * len(b.touched))
	if err := cmp.Or(b.err, b.sweepQueues(), b.handOverAll()); err != nil {
		return err
	}
	b.sweepBroadcasts()
	if err := cmp.Or(b.err, b.finishQueues(), b.finishRetained(), b.finishMessages()); err != nil {
		return err
	}
	if b.err != nil { // of the steps above
		return b.err
	}
	for id := range b.used {
		b.set(key(rowStream, id), b.streams[id])
	}
	for sub := range b.turned {
		b.set(sub.key(), sub)
	}
	for _, s := range b.touched {
		if !s.over {
			b.set(key(rowSession, s.number), &s.record)
		}
	}
	if len(b.writes) > 0 || b.Last != b.began {
		b.next() // readers and Current tell batches apart by it
		b.set(TotalsKey(), &b.totals)
	}
	return nil
}

// announce follows the commit. It wakes those who wait for what the batch has brought.
func (b *batch) announce() {
	for _, s := range b.touched {
		grown := len(s.fresh) > 0
		if grown {
			s.before = growth{s.Tail - uint64(len(s.fresh)), s.grown}
		}
		s.touched, s.fresh = false, nil
		if !s.over {
			b.settled(s, grown)
		}
	}
	for _, o := range b.robbed {
		b.discarded = b.Last
		b.waiters.wake(o)
	}
	if b.wills {
		b.waiters.wake(Owner{})
	}
	if len(b.refusals) > 0 {
		b.refused.add(b.refusals)
	}
}
