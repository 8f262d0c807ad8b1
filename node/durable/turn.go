package durable

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/hold"
	"imroute/node/internal/transport/handover"
)

// Turn is one run of a method. What it sends is stored with the new state when the method returns nil, and not at all otherwise.
// If one message is refused, the whole turn fails. A turn can send 1,000 messages with 4 MiB together.
//
// Its methods are safe for concurrent use. Those that send or delete panic once the method has returned.
type Turn struct {
	ctx      context.Context
	id       string
	instance hold.IDs // nil in Try
	message  *client.Message
	first    wire.MessageID // of the message's attempts
	chain    *callChain
	now      time.Time // of a Trial; zero: the clock counts

	mu      sync.Mutex
	sent    []Sent
	deletes bool
	over    bool
	err     error // the first mistake in a call of the Turn
}

// Sent is a message of a turn, as Try returns it.
type Sent struct {
	To      client.Address
	Method  string // empty for a message of Publish, and for Unschedule
	Payload []byte // the method's argument as JSON, or what Publish got

	Key     string    // of Schedule or Unschedule
	Due     time.Time // of Schedule
	Removes bool      // it stands for Unschedule

	outgoing client.Outgoing
}

func newTurn(ctx context.Context, id string, m *client.Message, c *call) *Turn {
	chain := append(slices.Clip(c.Callers), id)
	return &Turn{ctx: context.WithValue(ctx, chainKey{}, chain), id: id, message: m, first: cmp.Or(c.First, m.ID), chain: &chain}
}

func (t *Turn) run(method func()) {
	defer func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.over = true
	}()
	method()
}

// ID returns the id whose method runs.
func (t *Turn) ID() string { return t.id }

// From returns the id that has sent the message. A program's own calls come from a name that begins with "node:" or "guest:",
// and so do the jobs that an id sends to itself.
func (t *Turn) From() string { return t.message.From }

// Context ends when this instance loses the id. It has the values of the context of Declare, and the sender's trace.
func (t *Turn) Context() context.Context { return t.ctx }

// Now returns the cluster's time, by which schedules come due.
func (t *Turn) Now() time.Time {
	if !t.now.IsZero() {
		return t.now
	}
	return t.message.Now()
}

// Attempt counts the runs of a job from 1. It is 0 in a call.
func (t *Turn) Attempt() int { return t.message.Attempt }

// Key is the same in each run for one job or call, and differs from that of any other. Give it to an outside service as the
// idempotency key, with a suffix for each further request of the turn.
func (t *Turn) Key() string {
	name := t.first
	if m := t.message; m.Key != 0 { // its caller may send it again as a job
		name = handover.JobID(wire.ClientID{ID: t.id}, m.Key, m.KeyCheck.Digest)
	}
	sum := sha256.Sum256([]byte(t.id + "\x00" + name.String()))
	return hex.EncodeToString(sum[:16])
}

// Send stores a job that runs a method of an id, which may be this one: see the function Send.
func (t *Turn) Send[S, A, R any](to string, method func(*S, *Turn, A) (R, error), arg A) {
	c, err := callOf(t.instance, to, method, arg)
	t.addJob(Sent{To: client.ToClient(to)}, c, err)
}

// Schedule is Send at a due time. It replaces the job that this id has scheduled for the recipient with the same key, unless that
// has begun.
func (t *Turn) Schedule[S, A, R any](key string, due time.Time, to string, method func(*S, *Turn, A) (R, error), arg A) {
	c, err := callOf(t.instance, to, method, arg)
	s := Sent{To: client.ToClient(to), Key: key, Due: due}
	s.outgoing.Options = []client.SendOption{client.Schedule(t.scheduleKey(key, to), due)}
	t.addJob(s, c, err)
}

// Unschedule removes the job that Schedule would replace, if there is one.
func (t *Turn) Unschedule(key, to string) {
	s := Sent{To: client.ToClient(to), Key: key, Removes: true}
	s.outgoing.Options = []client.SendOption{client.Unschedule(t.scheduleKey(key, to))}
	t.add(s, nil)
}

// scheduleKey keeps two ids from replacing each other's jobs for a third one, because all programs share their keys.
func (t *Turn) scheduleKey(key, to string) string {
	if to == t.id || key == "" {
		return key
	}
	return t.id + " " + key
}

// Publish stores a message for a user or a group, who get it also if they are away. Of the options, client.Outgoing names those
// that apply.
func (t *Turn) Publish(to client.Address, payload []byte, opts ...client.SendOption) {
	payload = bytes.Clone(payload)
	t.add(Sent{To: to, Payload: payload, outgoing: client.Outgoing{Payload: payload, Options: opts}}, nil)
}

// Delete deletes the state at the end of the turn, so the next one begins with the zero value. Jobs and schedules stay.
func (t *Turn) Delete() { t.change(func() { t.deletes = true }) }

func (t *Turn) addJob(s Sent, c *call, err error) {
	if err == nil {
		s.Method, s.Payload, s.outgoing.Options = c.Method, c.Arg, append(s.outgoing.Options, client.OnlyToKind())
		s.outgoing.Payload, err = c.payload()
	}
	t.add(s, err)
}

func (t *Turn) add(s Sent, err error) {
	s.outgoing.To = s.To
	t.change(func() { t.sent, t.err = append(t.sent, s), cmp.Or(t.err, err) })
}

func (t *Turn) change(f func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.over {
		panic("durable: a Turn is used after its method has returned, so nothing would be stored")
	}
	f()
}

func (t *Turn) outgoing() []client.Outgoing {
	all := make([]client.Outgoing, len(t.sent))
	for i := range t.sent {
		all[i] = t.sent[i].outgoing
	}
	return all
}
