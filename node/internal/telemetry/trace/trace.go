// Package trace records what becomes of the messages of single clients, for operators.
//
// The parts of a node report steps here. While nobody is traced, a message costs one atomic load on
// each node. The steps of all nodes together tell the story of a message: see package api.
package trace

import (
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/clock"
)

// Step is one thing that happened to a message or to a session on this node.
type Step struct {
	Event  string         `cbor:"1,keyasint"` // see below
	At     time.Duration  `cbor:"2,keyasint"` // by clock.Now; set by Add or AddAt
	ID     wire.MessageID `cbor:"3,keyasint,omitzero"`
	Tenant string         `cbor:"4,keyasint,omitempty"`
	From   string         `cbor:"5,keyasint,omitempty"`
	To     string         `cbor:"6,keyasint,omitempty"` // as Kind understands it
	Kind   wire.Kind      `cbor:"7,keyasint,omitempty"`
	Ack    wire.AckMode   `cbor:"8,keyasint,omitempty"`
	Size   int            `cbor:"9,keyasint,omitempty"` // of the payload in bytes
	// Client is whose session did this: a recipient, or a client that logged in.
	Client string `cbor:"10,keyasint,omitempty"`
	// The node that the message left for, or that answered.
	Peer  wire.NodeID `cbor:"11,keyasint,omitempty"`
	Epoch wire.Epoch  `cbor:"12,keyasint,omitempty"`
	Code  wire.Code   `cbor:"13,keyasint,omitempty"`
	Text  string      `cbor:"14,keyasint,omitempty"`
	Seq   uint64      `cbor:"15,keyasint,omitempty"` // of a stored message
	Count uint32      `cbor:"16,keyasint,omitempty"` // of a message to many: recipients reached
	// Holder carries the slot that has logged in or ended.
	Holder wire.ClientID `cbor:"17,keyasint,omitzero"`
	// Via is the node that gave this one a message to many, or the writer of a stored message.
	Via wire.NodeID `cbor:"18,keyasint,omitempty"`

	Parent string `cbor:"-"` // trace context of the message
}

// Of returns a step of m. It copies the names, because m may share memory with a buffer.
func Of(event string, m *wire.Forward) Step {
	return Step{
		Event: event, ID: wire.MessageID{Instance: m.Instance, Counter: m.Counter},
		Tenant: strings.Clone(m.Tenant), From: strings.Clone(m.From), To: strings.Clone(m.To),
		Kind: m.Kind, Ack: m.Ack, Size: len(m.Payload), Epoch: m.Epoch, Parent: m.Trace,
	}
}

type reason struct {
	event string
	code  wire.Code
}

// reasons explain codes that only nodes use among themselves.
var reasons = map[reason]string{
	{admin.TraceRefused, wire.NotOwner}: "the recipient is not connected here any more",
	{admin.TraceRefused, wire.NotReady}: "this node has no lease at the moment",
	{admin.TraceDropped, wire.NotOwner}: "the session ended before the message was written",
	{admin.TraceDropped, wire.Unknown}:  "the session ended before the client answered",
}

// Limits of a Log.
const (
	maxClients = 32   // traced at the same time; package api admits fewer
	maxSteps   = 4096 // that wait to be read; older ones are lost
	maxRead    = 1000 // steps in one answer
	// Hold is how long a client stays traced after the last Read. So tracing ends with its reader.
	Hold = 5 * time.Second
)

// Log keeps the latest steps of traced clients. The zero value traces nobody, and neither does a
// nil Log. All methods are safe for concurrent use.
type Log struct {
	// Exports the messages with a trace context; nil: nowhere. Fixed before the first use.
	Spans *Spans

	on atomic.Pointer[clients] // nil: nobody is traced

	mu    sync.Mutex
	steps []*Step // step n is at n % maxSteps; nil: nobody is traced
	last  uint64  // number of the latest step

	latest map[wire.ClientID]wire.MessageID // see FirstOf
}

// clients has the ends of their traces, by clock.Now. A map never changes: a new one replaces it.
type clients map[wire.ClientID]time.Duration

func (set clients) has(tenant, id string) bool {
	c := wire.ClientID{Tenant: tenant, ID: id}
	_, traced := set[c]
	_, user := set[wire.ClientID{Tenant: tenant, ID: c.User()}]
	return traced || user
}

// On tells whether any message may be traced. While it returns false, that is all that a message
// pays on each node.
//
//	BenchmarkOff: 3 ns, no allocation. With and without tracing in the program, BenchmarkForward
//	shows 0.63 allocations and 6,500 to 7,000 ns for a message between two nodes.
func (l *Log) On() bool { return l != nil && (l.on.Load() != nil || l.Spans != nil) }

// Follows tells whether steps of a message between these two are recorded. A user includes all
// devices. parent is the message's trace context. Check On first where time matters.
func (l *Log) Follows(tenant, a, b, parent string) bool {
	if !l.On() {
		return false
	}
	set := l.on.Load()
	return set != nil && (set.has(tenant, a) || set.has(tenant, b)) || parent != "" && l.Spans != nil
}

// FirstOf reports whether a group is traced, and this message is another one than at the last call for that group.
func (l *Log) FirstOf(group wire.ClientID, id wire.MessageID) bool {
	if set := l.on.Load(); set == nil || (*set)[group] == 0 {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.latest[group] == id {
		return false
	}
	if l.latest == nil || len(l.latest) > maxClients {
		l.latest = map[wire.ClientID]wire.MessageID{}
	}
	l.latest[wire.ClientID{Tenant: group.Tenant, ID: strings.Clone(group.ID)}] = id
	return true
}

// Add records a step.
func (l *Log) Add(s Step) { l.AddAt(s, clock.Now()) }

// AddAt records a step that happened earlier. Its effects may have been recorded already.
func (l *Log) AddAt(s Step, at time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if s.Text == "" {
		s.Text = reasons[reason{s.Event, s.Code}]
	}
	s.At = at
	if s.Parent != "" && l.Spans != nil {
		l.Spans.add(&s)
	}
	if l.steps == nil {
		return
	}
	l.last++
	l.steps[l.last%maxSteps] = &s
}

// Reply has the steps of a client in the order in which they were recorded.
type Reply struct {
	Now  time.Duration `cbor:"1,keyasint"`
	Last uint64        `cbor:"2,keyasint,omitempty"` // number of the last step that was looked at
	// Steps of all traced clients that came too fast.
	Lost  uint64 `cbor:"3,keyasint,omitempty"`
	Steps []Step `cbor:"4,keyasint,omitempty"`
}

// Read keeps a client traced for Hold, and returns its steps behind number after. begin: return
// only the number to go on from.
func (l *Log) Read(c wire.ClientID, after uint64, begin bool) (*Reply, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	set := clients{}
	if l.steps == nil {
		l.steps = make([]*Step, maxSteps)
		time.AfterFunc(Hold, l.expire)
	} else {
		set = maps.Clone(*l.on.Load())
	}
	r := &Reply{Now: clock.Now(), Last: l.last}
	if set[c] = r.Now + Hold; len(set) > maxClients {
		return nil, wire.Errorf(wire.Overloaded, "%d clients are traced already: end another trace, or wait for its end", maxClients)
	}
	l.on.Store(&set)
	if begin || after > l.last { // this process is a new one
		return r, nil
	}
	if l.last-after > maxSteps {
		r.Lost = l.last - after - maxSteps
		after = l.last - maxSteps
	}
	one := clients{c: 0}
	for n := after + 1; n <= l.last; n++ {
		if len(r.Steps) == maxRead {
			r.Last = n - 1
			break
		}
		s := l.steps[n%maxSteps]
		if s != nil && (one.has(s.Tenant, s.From) || one.has(s.Tenant, s.To) || one.has(s.Tenant, s.Client)) {
			r.Steps = append(r.Steps, *s)
		}
	}
	return r, nil
}

// expire ends the traces that nobody reads any more.
func (l *Log) expire() {
	l.mu.Lock()
	defer l.mu.Unlock()
	now, set := clock.Now(), maps.Clone(*l.on.Load())
	maps.DeleteFunc(set, func(_ wire.ClientID, until time.Duration) bool { return until <= now })
	if len(set) == 0 {
		l.steps = nil
		l.on.Store(nil)
		return
	}
	l.on.Store(&set)
	time.AfterFunc(Hold, l.expire)
}
