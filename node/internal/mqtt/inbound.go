package mqtt

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/mqtt/packet"
	"imroute/node/internal/mqtt/persist"
	"imroute/node/internal/telemetry/refusal"
)

// Limits of what a client has published and has no answer for. Beyond them it is not read.
const (
	receiveMaximum = 1024
	maxOpenBytes   = 4 << 20
)

// inbound is the state of a client that publishes. Outcomes come in any order, and the standards
// want acknowledgements in the order of the packets.
type inbound struct {
	// Owned by the read goroutine.
	packet  packet.Publish
	aliases []string // by alias - 1

	// Owned by the goroutine of the hooks while deciding is not 0, and otherwise by the read goroutine.
	forward   wire.Forward
	props     []byte
	publisher persist.Publisher

	changed chan struct{} // wakes the read goroutine; capacity 1
	passed  chan struct{} // likewise for awaitTurn
	gaveUp  atomic.Bool   // see admit
	halt    atomic.Uint64 // the number of the first receipt that has ended the connection, or 0

	mu         sync.Mutex
	receipts   uint64     // so far
	open       []*receipt // in the order of the packets
	bytes      int        // of open
	deciding   int        // messages that wait for a hook
	storing    int        // messages at the store, which are still to be published live
	unreleased map[uint16]struct{}
}

// receipt is a packet of the client that is not answered yet. It implements routing.Sender.
type receipt struct {
	c      *conn
	kind   packet.Type // of the answer; 0: the packet gets none
	id     uint16
	size   int
	number uint64
	topic  string // of a message

	// Guarded by inbound.mu.
	done   bool
	reason packet.Reason
	text   string
}

func (c *conn) inbound() *inbound {
	if c.in == nil {
		c.in = &inbound{changed: make(chan struct{}, 1), passed: make(chan struct{}, 1)}
	}
	return c.in
}

// newReceipt waits for space, and records that a packet is to be answered. It returns nil if the
// session has ended.
func (c *conn) newReceipt(kind packet.Type, id uint16, size int) *receipt {
	in := c.inbound()
	if !c.await(func() bool { return len(in.open) < receiveMaximum && in.bytes < maxOpenBytes }) {
		return nil
	}
	r := &receipt{c: c, kind: kind, id: id, size: size}
	in.mu.Lock()
	defer in.mu.Unlock()
	in.receipts++
	r.number = in.receipts
	in.open = append(in.open, r)
	in.bytes += size
	return r
}

// Ended takes the outcome of a message.
func (r *receipt) Ended(_ uint64, o wire.Outcome) {
	switch o.Code {
	case wire.Delivered, wire.Stored, wire.OK: // OK is for an answer that nobody confirms
		r.answer(packet.Success, "")
	case wire.Offline:
		r.answer(packet.NoMatchingSubscribers, "")
	default:
		r.fail(&wire.Error{Code: o.Code, Text: o.Text})
	}
}

// fail tells the client that its message had no effect. If that is not certain, the connection ends, so
// that the client sends the message again.
//
// MQTT 3.1.1 has no code for a refusal. A deliberate one is acknowledged, or the client would repeat the
// message forever and get no later one through. Any other ends the connection too.
func (r *receipt) fail(why *wire.Error) {
	r.c.report(refusal.Message, r.topic, why)
	reason, final := finalReason(why.Code)
	switch {
	case !final, r.c.version == packet.V311 && !r.c.isDeliberate(why):
		r.abort(why)
	case r.c.version == packet.V311:
		r.answer(packet.Success, "") // with QoS 2, the client's PUBREL frees the packet id
	case r.kind == packet.PUBREC && r.c.persistent:
		r.refuseAfterRelease(reason, why.Text)
	default:
		r.answer(reason, why.Text)
	}
}

// refuseAfterRelease frees a packet id that the store may have noted. No PUBREL follows a refusal,
// so the client's next message with that id would pass for a repeat.
func (r *receipt) refuseAfterRelease(reason packet.Reason, text string) {
	r.c.session.Release(r.id, func(_ bool, why *wire.Error) {
		if why != nil {
			r.abort(why)
			return
		}
		r.answer(reason, text)
	})
}

// abort ends the connection instead of an answer. A message with QoS 0 is just lost.
func (r *receipt) abort(why *wire.Error) {
	if r.kind != 0 {
		r.haltOthers()
		r.c.host.Close(why.Code, "a publish has failed: "+why.Text)
	}
	r.answer(packet.UnspecifiedError, "") // a session that is closing writes nothing more
}

// haltOthers stops the later messages of the connection. The client repeats this one, and none may overtake it.
func (r *receipt) haltOthers() {
	in := r.c.in
	in.mu.Lock()
	defer in.mu.Unlock()
	if !in.halted(r) {
		in.halt.Store(r.number)
	}
}

// halted reports whether a message before that of r has ended the connection. Nil stands for the last one read.
func (in *inbound) halted(r *receipt) bool {
	first := in.halt.Load()
	return first != 0 && (r == nil || r.number > first)
}

// answer sends the acknowledgement once all earlier ones are sent.
func (r *receipt) answer(reason packet.Reason, text string) {
	in := r.c.in
	in.mu.Lock()
	defer in.mu.Unlock()
	r.done, r.reason, r.text = true, reason, text
	if r.kind == packet.PUBREC && reason.Failed() {
		delete(in.unreleased, r.id) // no PUBREL follows
	}
	for len(in.open) > 0 && in.open[0].done {
		first := in.open[0]
		in.open[0] = nil
		in.open = in.open[1:]
		in.bytes -= first.size
		if first.kind != 0 {
			r.c.replyAck(first.kind, first.id, first.reason, first.text)
		}
	}
	if len(in.open) == 0 {
		in.open = nil
	}
	in.wake()
}

func (in *inbound) wake() {
	select {
	case in.changed <- struct{}{}:
	default:
	}
}

// How long the read goroutine still waits for outcomes when the session is fenced: after the client
// has left, and after the node has closed it.
const (
	outcomeWaitLeft   = 15 * time.Second
	outcomeWaitClosed = 2 * time.Second
)

// await waits until a condition on the guarded fields of c.in holds. It returns false if the session
// has ended and the condition still does not hold a while later.
func (c *conn) await(holds func() bool) bool { return c.awaitOn(c.in.changed, holds) }

func (c *conn) awaitOn(changed <-chan struct{}, holds func() bool) bool {
	in, fenced := c.in, c.host.Fenced()
	var giveUp <-chan time.Time
	for {
		in.mu.Lock()
		ok := holds()
		in.mu.Unlock()
		if ok {
			return true
		}
		select {
		case <-changed:
		case <-fenced:
			timeout := outcomeWaitClosed
			if code := c.host.CloseCode(); code == wire.Bye || code == wire.ConnectionLost {
				timeout = outcomeWaitLeft
			}
			fenced, giveUp = nil, time.After(timeout)
		case <-giveUp:
			return false
		}
	}
}

// awaitStored waits until the client's earlier messages have passed hook and store, so that its next
// packet does not overtake them.
func (c *conn) awaitStored() bool {
	return c.in == nil || c.await(func() bool { return c.in.deciding+c.in.storing == 0 })
}

// awaitTurn is awaitStored for a publish that has its permission. Later ones may wait for the hook.
func (c *conn) awaitTurn() bool {
	return c.awaitOn(c.in.passed, func() bool { return c.in.storing == 0 })
}

// admit waits until the node has space for a message to the store. It returns nil if the session ends
// first, and from then on, so that no message overtakes the one that was given up.
func (c *conn) admit(size int) (leave func()) {
	if !c.in.gaveUp.Load() {
		leave = c.server.Store.Admit(fencedContext{context.Background(), c.host.Fenced()}, c.host.Client().Tenant, size)
	}
	if leave == nil {
		c.in.gaveUp.Store(true)
	}
	return leave
}

// errEnded is the error of a wait that the end of the session has cut short.
var errEnded = &wire.Error{Code: wire.ConnectionLost}

// claim records the packet id of a message with QoS 2, until PUBREL. It reports whether the id is
// noted already, so that the message is a repeat.
func (c *conn) claim(id uint16) (repeat bool, why *wire.Error) {
	in := c.in
	full := func() bool { return c.version == packet.V5 && len(in.unreleased) >= receiveMaximum }
	if !c.await(func() bool { return !full() || len(in.open) == 0 }) { // a failure frees its id
		return false, errEnded
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	if _, repeat := in.unreleased[id]; repeat {
		return true, nil
	}
	if full() {
		c.stream.HoldOpen() // the client answers each PUBREC before it reads the DISCONNECT
		return false, c.refuse(packet.ReceiveMaximumExceeded, "over %d messages with QoS 2 wait for PUBREL", receiveMaximum)
	}
	if in.unreleased == nil {
		in.unreleased = map[uint16]struct{}{}
	}
	in.unreleased[id] = struct{}{}
	return false, nil
}

// onRelease answers PUBREL.
func (c *conn) onRelease(id uint16) *wire.Error {
	r := c.newReceipt(packet.PUBCOMP, id, 0)
	if r == nil {
		return errEnded
	}
	c.in.mu.Lock()
	_, claimed := c.in.unreleased[id]
	delete(c.in.unreleased, id)
	c.in.mu.Unlock()
	complete := func(found bool, why *wire.Error) {
		switch {
		case why != nil:
			r.abort(why)
		case found || claimed:
			r.answer(packet.Success, "")
		default:
			r.answer(packet.PacketIDNotFound, "")
		}
	}
	if c.persistent {
		c.session.Release(id, complete)
	} else {
		complete(false, nil)
	}
	return nil
}
