// Package livecheck checks messages to many. A message that its sender saw as delivered or stored reaches each member
// once and in order, or the member is told of a gap. One that its sender saw as offline reaches nobody.
package livecheck

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
)

// gapDelay is how long after the sender's next message a gap may be reported.
const gapDelay = 2 * time.Second

// Record has what was sent and received. The zero value is ready, and several goroutines may use it.
type Record struct {
	// AttemptsMayFail is for a cluster with faults, where the sender's node can refuse a message while the next one
	// passes. If its sender reconnects before it learns that, it repeats the message too late for the order, and a gap
	// may not follow. So a message whose sender has reconnected before the result need only reach each member, or
	// name it as missed. Absent members are named too, so the other messages are the ones that check the replay.
	AttemptsMayFail bool

	mu       sync.Mutex
	messages []*message
	members  []*Member
}

// stream has the messages that must keep their order.
type stream struct {
	from   *client.Client
	to     client.Address
	stored bool // stored and live messages have no common order
}

type message struct {
	stream
	number int
	sent   time.Time
	code   wire.Code // None: there is no result yet

	reconnected bool     // AttemptsMayFail is set, and its sender has reconnected before the result
	missed      []string // in the result
}

func (m *message) succeeded() bool { return m.code == wire.Delivered || m.code == wire.Stored }

// Member is a client whose messages are recorded.
type Member struct {
	*client.Client
	Line

	r     *Record
	name  string
	wants []client.Address

	// Guarded by Record.mu.
	got     map[int]time.Time
	late    map[int]bool // after a later message of their stream
	last    map[stream]int
	gaps    []time.Time
	returns int
	pause   time.Duration
	wrong   error
}

// Join logs a member in, before the first message. It must get the messages to cfg.Groups, and to the further addresses.
func (r *Record) Join(ctx context.Context, cfg client.Config, more ...client.Address) (m *Member, err error) {
	m = &Member{r: r, name: cfg.Client, wants: slices.Clone(more), got: map[int]time.Time{}, late: map[int]bool{}, last: map[stream]int{}}
	for _, group := range cfg.Groups {
		m.wants = append(m.wants, client.ToGroup(group))
	}
	m.Dial, cfg.DialContext = cfg.DialContext, m.DialContext
	cfg.OnMessage, cfg.OnResume = m.receive, m.Resumed
	if m.Client, err = client.Dial(ctx, cfg); err != nil {
		return nil, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.members = append(r.members, m)
	return m, nil
}

// Resumed records a return. A test calls it with true where an application would reload its state by itself.
func (m *Member) Resumed(gap bool) {
	m.r.mu.Lock()
	defer m.r.mu.Unlock()
	m.returns++
	if gap {
		m.gaps = append(m.gaps, time.Now())
	}
}

func (m *Member) receive(got client.Message) {
	number, err := strconv.Atoi(string(got.Payload))
	m.r.mu.Lock()
	defer m.r.mu.Unlock()
	if err != nil || number >= len(m.r.messages) {
		return // of another workload
	}
	s, now := m.r.messages[number].stream, time.Now()
	if _, twice := m.got[number]; twice || m.late[number] {
		m.wrong = fmt.Errorf("%s got message %d to %v twice", m.name, number, s.to)
	}
	if last, known := m.last[s]; known {
		if number < last { // it was missing in its place
			m.late[number] = true
			return
		}
		m.pause = max(m.pause, now.Sub(m.got[last]))
	}
	if !slices.Contains(m.wants, s.to) {
		m.wrong = fmt.Errorf("%s got message %d to %v, which was not for it", m.name, number, s.to)
	}
	m.got[number], m.last[s] = now, number
}

// Send does not wait for the result. Only one goroutine may send with a client.
func (r *Record) Send(from *client.Client, to client.Address, ack wire.AckMode) {
	r.send(stream{from, to, false}, ack)
}

// Store sends a message with keep to a group, and does not wait for the result.
func (r *Record) Store(from *client.Client, to client.Address) {
	r.send(stream{from, to, true}, wire.AckOwner, client.Keep())
}

func (r *Record) send(s stream, ack wire.AckMode, opts ...client.SendOption) {
	from, to := s.from, s.to
	r.mu.Lock()
	m := &message{stream: s, number: len(r.messages), sent: time.Now()}
	r.messages = append(r.messages, m)
	connections := r.connectionsLocked(from)
	r.mu.Unlock()
	done := func(result client.Result) {
		r.mu.Lock()
		defer r.mu.Unlock()
		m.code = result.Code
		if r.connectionsLocked(from) != connections {
			m.reconnected, m.missed = true, result.MissedIDs
		}
	}
	if _, err := from.SendToAsync(to, strconv.AppendInt(nil, int64(m.number), 10), ack, 5*time.Second, done, opts...); err != nil {
		done(client.Result{Code: wire.Unavailable})
	} else if ack == wire.AckNone { // the test must not move such a sender
		done(client.Result{Code: wire.Delivered})
	}
}

// connectionsLocked returns how many connections a member has opened, or 0 without AttemptsMayFail.
func (r *Record) connectionsLocked(c *client.Client) int64 {
	if r.AttemptsMayFail {
		for _, m := range r.members {
			if m.Client == c {
				return m.opened.Load()
			}
		}
	}
	return 0
}

// Check returns a violation, or nil. Messages may still be on their way, so repeat it for a while.
func (r *Record) Check() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	byAddress := map[client.Address][]*message{}
	for _, msg := range r.messages {
		if msg.code == wire.None {
			return fmt.Errorf("message %d has no result", msg.number)
		}
		byAddress[msg.to] = append(byAddress[msg.to], msg)
	}
	for _, m := range r.members {
		for _, to := range m.wants {
			if err := m.checkLocked(byAddress[to]); err != nil {
				return err
			}
		}
	}
	return nil
}

func (m *Member) checkLocked(sent []*message) error {
	next := map[stream]time.Time{} // when a later message arrived
	for _, msg := range slices.Backward(sent) {
		at, got := m.got[msg.number]
		if msg.code == wire.Offline && (got || m.late[msg.number]) && !msg.reconnected { // the result of a repeat concerns only that attempt
			return fmt.Errorf("%s got message %d to %v, whose result was offline", m.name, msg.number, msg.to)
		}
		if got {
			next[msg.stream] = at
			continue
		}
		if msg.stored && msg.from == m.Client { // its sender has the result instead
			continue
		}
		later, continued := next[msg.stream]
		if continued && msg.reconnected && !msg.stored && (m.late[msg.number] || slices.Contains(msg.missed, m.name)) {
			continue
		}
		covers := func(gap time.Time) bool { return !gap.Before(msg.sent) && (!continued || gap.Sub(later) <= gapDelay) }
		if msg.succeeded() && !slices.ContainsFunc(m.gaps, covers) {
			return fmt.Errorf("%s lacks message %d to %v, sent at %s and %s, and no gap followed",
				m.name, msg.number, msg.to, msg.sent.Format(time.StampMilli), msg.code)
		}
	}
	return m.wrong
}

// Totals sums up a Record.
type Totals struct {
	Sent, Delivered int
	Stored          int // of the delivered ones
	Returns, Gaps   int
	Pause           time.Duration // the longest between two messages of one sender to one address, at any member
}

// Totals returns the present numbers.
func (r *Record) Totals() (t Totals) {
	r.mu.Lock()
	defer r.mu.Unlock()
	t.Sent = len(r.messages)
	for _, msg := range r.messages {
		if msg.succeeded() {
			t.Delivered++
		}
		if msg.code == wire.Stored {
			t.Stored++
		}
	}
	for _, m := range r.members {
		t.Returns, t.Gaps, t.Pause = t.Returns+m.returns, t.Gaps+len(m.gaps), max(t.Pause, m.pause)
	}
	return t
}
