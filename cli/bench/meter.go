package bench

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/client"
)

// link sends one message from a sender to a recipient. If it returns no error and done is not nil,
// done gets the result, exactly once. Calls for one sender never overlap. The caller may reuse b
// afterwards.
type link func(from, to int, b []byte, done func(client.Result)) error

// errFull is returned by a link that cannot take a message now.
var errFull = errors.New("full")

// meter sends messages over a link and records the results.
//
// start runs the sending goroutines. Each recipient calls received from its own goroutine. Results
// and refusals come from any goroutine.
type meter struct {
	// Fixed after construction.
	pairs, size int
	rate        float64 // messages per second; 0: as fast as possible
	window      int64   // most messages in flight per recipient
	spread      bool
	ack         bool // count results instead of arrivals
	away        bool // nothing arrives
	unordered   bool // messages may overtake each other
	link        link
	nap         func(time.Duration)
	base        time.Time

	senders    []*sender
	recipients []*recipient

	stopping atomic.Bool
	sending  sync.WaitGroup // the sending goroutines

	from atomic.Int64 // messages sent after this are measured; 0: none

	// Latencies of the measured time: since a message was due, and since it was sent.
	sinceDue, sinceSent stripes

	delivered atomic.Int64 // messages with the result "delivered"
	failed    atomic.Int64 // messages with another result

	mu    sync.Mutex
	codes map[string]int64 // number of refusals and failures by code
	err   error            // the first error that stopped a sender
}

type sender struct {
	mu     sync.Mutex
	seqs   []uint32        // next number by recipient; a single one without spread
	count  uint64          // messages that the link accepted
	ring   []atomic.Uint32 // recipients of the latest messages, by count; nil without spread
	buffer []byte
}

// ringSize is larger than the number of messages in flight, so each refusal finds its recipient.
const ringSize = 1 << 15

type recipient struct {
	ledger
	_    [64]byte // keeps the counters away from what senders write
	sent atomic.Int64
	over atomic.Int64 // messages that arrived, failed or were refused

	waiting atomic.Bool   // its only sender waits for room
	room    chan struct{} // capacity 1
}

// passed counts a message that is no longer in flight. It wakes a waiting sender only when half of
// the window is free, because waking it for each message is expensive.
func (r *recipient) passed(window int64) {
	over := r.over.Add(1)
	if r.waiting.Load() && r.sent.Load()-over <= window/2 && r.waiting.CompareAndSwap(true, false) {
		kit.Wake(r.room)
	}
}

func newMeter(o SendOptions) *meter {
	m := &meter{
		pairs: o.Pairs, size: o.Size, rate: o.Rate, window: int64(o.Window), spread: o.Spread, ack: o.Ack != wire.AckNone, away: o.Keep,
		nap: nap, base: time.Now(), codes: map[string]int64{}, sinceDue: newStripes(o.Pairs), sinceSent: newStripes(o.Pairs),
	}
	for i := range m.pairs {
		s, r := &sender{buffer: make([]byte, m.size)}, &recipient{room: make(chan struct{}, 1)}
		if m.spread {
			s.seqs, r.next = make([]uint32, m.pairs), make([]uint32, m.pairs)
			s.ring = make([]atomic.Uint32, ringSize)
		} else {
			s.seqs, r.next, r.first = make([]uint32, 1), make([]uint32, 1), i
		}
		m.senders, m.recipients = append(m.senders, s), append(m.recipients, r)
	}
	return m
}

func (m *meter) now() time.Duration { return time.Since(m.base) }

// received belongs to the goroutine of recipient i.
func (m *meter) received(i int, b []byte) {
	r := m.recipients[i]
	s, fresh := r.take(m.size, b)
	if !fresh || m.ack {
		return
	}
	r.passed(m.window)
	m.record(i, s.due, s.due+s.late)
}

// record measures the latency of a message.
func (m *meter) record(i int, due, sent time.Duration) {
	if from := m.from.Load(); from != 0 && int64(sent) >= from {
		now := m.now()
		m.sinceDue.add(i, now-due)
		m.sinceSent.add(i, now-sent)
	}
}

// refused counts a message that the link accepted and the cluster refused: the count-th of this
// sender.
func (m *meter) refused(from int, count uint64, code wire.Code) {
	to := from
	if m.spread {
		to = int(m.senders[from].ring[count%ringSize].Load())
	}
	m.recipients[to].passed(m.window)
	m.note(code)
}

func (m *meter) note(code wire.Code) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.codes[code.String()]++
}

// broken records the first error that stopped a sender.
func (m *meter) broken(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.err == nil {
		m.err = err
	}
}

func (m *meter) full(to int) bool {
	r := m.recipients[to]
	return r.sent.Load()-r.over.Load() >= m.window
}

// one sends a message that was due at due. A negative due means now.
func (m *meter) one(from, to int, due time.Duration, done func(client.Result)) error {
	s, r := m.senders[from], m.recipients[to]
	s.mu.Lock()
	defer s.mu.Unlock()
	seq := &s.seqs[0]
	if m.spread {
		seq = &s.seqs[to]
		s.ring[(s.count+1)%ringSize].Store(uint32(to)) // before a refusal can come
	}
	now := m.now()
	if due < 0 {
		due = now
	}
	stamp{due: due, late: now - due, sender: uint32(from), seq: *seq}.put(s.buffer)
	r.sent.Add(1) // before it can arrive
	if err := m.link(from, to, s.buffer, done); err != nil {
		r.sent.Add(-1)
		return err
	}
	*seq++
	s.count++
	return nil
}

// through returns the number of messages that arrived or were acknowledged.
func (m *meter) through() int64 {
	if m.ack {
		return m.delivered.Load()
	}
	_, unique, _ := m.count()
	return unique
}

// lost returns the number of missing messages. Before the drain, it includes messages in flight.
func (m *meter) lost() int64 {
	if m.ack { // a failed message may have arrived or not, but a delivered one must have arrived
		return m.failed.Load() + m.pending()
	}
	_, unique, sent := m.count()
	return max(sent-unique, 0)
}

// pending returns the number of messages that may still arrive.
func (m *meter) pending() int64 {
	flying, unique, _ := m.count()
	if m.ack {
		flying += max(m.delivered.Load()-unique, 0)
	}
	return flying
}

func (m *meter) count() (flying, unique, sent int64) {
	for _, r := range m.recipients {
		s := r.sent.Load()
		sent += s
		flying += s - r.over.Load()
		unique += r.unique.Load()
	}
	if m.away {
		unique = m.delivered.Load()
	}
	return flying, unique, sent
}

// measure measures until wait returns, and completes the Result.
func (m *meter) measure(r *Result, pids []int, wait func()) {
	before, used := m.through(), startUsage(pids)
	m.from.Store(max(int64(m.now()), 1))
	wait()
	r.over(m.through()-before, used())
	m.from.Store(0)
	r.quantiles(m.sinceDue.sum())
	sent := m.sinceSent.sum()
	r.Offered = m.rate
	r.Send = &SendResult{SentP50: sent.Quantile(.5), SentP99: sent.Quantile(.99), Window: int(m.window), Spread: m.spread}
}

const (
	drainQuiet = 2 * time.Second // missing messages are lost after this time without a new one
	drainMost  = 15 * time.Second
	drainPoll  = 5 * time.Millisecond
)

// finish stops the senders, waits for messages in flight, and records what is missing.
func (m *meter) finish(ctx context.Context, r *Result) {
	m.stopping.Store(true)
	for _, rc := range m.recipients {
		kit.Wake(rc.room)
	}
	m.sending.Wait()
	quiet := drainQuiet
	if m.ack {
		quiet = sendTimeout + drainQuiet // all results have come by then
	}
	m.drain(ctx, quiet, drainMost)
	for _, rc := range m.recipients {
		r.Duplicated += rc.duplicated.Load()
		r.Disordered += rc.disordered.Load()
		r.Damaged += rc.damaged.Load()
	}
	if m.unordered {
		r.Disordered = 0
	}
	r.Lost = m.lost()
	m.mu.Lock()
	defer m.mu.Unlock()
	why := ""
	if len(m.codes) > 0 {
		why = " (answered: " + joinCodes(m.codes) + ")"
	}
	r.books(why)
	if m.err != nil {
		r.problem("a sender stopped: %s", m.err)
	}
	if r.Received == 0 && len(r.Problems) == 0 {
		r.problem("nothing arrived within the measured time")
	}
}

// drain waits until no message is in flight, or none arrived for quiet.
func (m *meter) drain(ctx context.Context, quiet, most time.Duration) {
	start := time.Now()
	last, since := m.pending(), start
	for last > 0 && time.Since(since) < quiet && time.Since(start) < most {
		if kit.Pause(ctx, drainPoll) != nil {
			return
		}
		if now := m.pending(); now != last {
			last, since = now, time.Now()
		}
	}
}
