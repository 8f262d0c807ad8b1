package ownership

import (
	"context"
	"runtime"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/transport"
)

// Holder owns an id on this node. It is a session of the gateway, also for an id that a Go program
// holds.
//
// Incarnation.Hold registers a holder, and Incarnation.Release reports its end. In between the node opens the
// holder, delivers messages to it, and closes it when another holder takes the id over. All methods
// may be called from several goroutines and must not block, except for HandOver.
type Holder interface {
	// Client returns the id that is held. It never changes.
	Client() wire.ClientID
	// ID returns the login: the client program and the number of its attempt. It never changes.
	ID() wire.SessionID
	// Age returns how long the holder has owned the id.
	Age() time.Duration
	// Describe adds what operators see of the holder.
	Describe(*wire.ProbeReply)
	// Abandoned reports whether the client has closed its connection.
	Abandoned() bool
	// LacksInstanceID reports whether the holder looks like another program after each reconnect.
	LacksInstanceID() bool
	// HidesSender reports whether the holder's application does not learn who has sent a message.
	HidesSender() bool
	// IsPrivate reports whether the holder refuses uninvited messages as a program's id: see access.Recipient.
	IsPrivate() bool
	// Role says on whose behalf the id is held.
	Role() wire.Role
	// Relay is wire.Forward.Relay for the holder's messages.
	Relay() uint64
	// InBackground reports whether the client's application is out of its user's sight.
	InBackground() bool
	// Details returns what operators see of the holder's connection and subscriptions.
	Details() Details
	// Program reports whether the holder belongs to a program of the cluster. owner is nil for the node's own.
	Program() (owner any, ok bool)
	// SlotHolder returns the id of the connection that carries a slot, and the slot's number. Otherwise both are zero.
	SlotHolder() (wire.ClientID, uint32)

	// LoginAge returns how long ago the user logged in. With late, the holder must not replace a newer login.
	LoginAge() (age time.Duration, late bool)
	// LoginWait returns how long the client still waits for its welcome, and at least a millisecond.
	LoginWait() time.Duration
	// HandsOver reports whether the holder finishes its work before its id moves. It then takes answers while it
	// refuses other messages.
	HandsOver() bool
	// Wanted tells the holder how long a taker waits for its id, or 0 if the taker has given up.
	Wanted(wait time.Duration)
	// HandOver returns when the holder has finished its work, or when ctx ends.
	HandOver(ctx context.Context)

	// Open tells the holder that it owns the id under epoch. It has no effect after Close.
	Open(epoch wire.Epoch)
	// Close ends the holder. Only the first call counts.
	Close(code wire.Code, text string)
	// CloseCode returns the code of Close, or wire.None.
	CloseCode() wire.Code
	// Fenced returns a channel that is closed once the holder has ended and no byte of a message
	// can leave it any more. The next owner of the id waits for that.
	Fenced() <-chan struct{}
	// Stopped is Fenced for a later login of the same guest, which need not wait until that guest has confirmed the loss.
	Stopped() <-chan struct{}

	// Deliver gives the holder a message. The message is valid only during the call. wire.None
	// means accepted: if m.Ack asks for an outcome, receipt then gets it once. Any other code is
	// final. wire.Refused comes with a text for the sender, of at most wire.MaxStatusText bytes.
	//
	// The holder refuses a message for another epoch with wire.NotOwner. With a cork, its output
	// may wait for cork.Release.
	Deliver(m *wire.Forward, receipt Receipt, cork *Cork) (_ wire.Code, text string)
	// DeliverMulticast is Deliver for a message that many holders share.
	DeliverMulticast(c *Multicast) wire.Code
	// QueueStored gives a stored message to a holder that does not use sync. The cork may be nil.
	QueueStored(c *Multicast, cork *Cork) wire.Code
	// Ended gives the holder the outcome of a message that it has sent.
	Ended(counter uint64, o wire.Outcome)
}

// Details describes a holder for operators.
type Details struct {
	Transport string
	Topics    []wire.Topic
	Terms     *transport.Terms // of an MQTT client
	Slots     int              // that the connection carries
}

// Receipt gets the outcomes of accepted messages.
type Receipt interface {
	// Receipt is called once for each accepted message that asks for an outcome, from any
	// goroutine. The caller holds no lock. Receipt must not block. by is the client that got or
	// missed the message.
	Receipt(by wire.ClientID, ref uint64, code wire.Code)
}

// CountedElsewhere is the outcome of a message to many for a client that is between two sessions, if the other session
// or its replay list reports that client. The message has a recipient, which counts neither as reached nor as missed.
const CountedElsewhere = wire.AlreadyOnline

// RefusalReceipt is a Receipt that wants to know why an application has refused a message.
type RefusalReceipt interface {
	// Refusal takes the place of Receipt with wire.Refused. text has at most wire.MaxStatusText bytes.
	Refusal(ref uint64, text string)
}

// Cork delays the output of several holders, so that messages that arrive together leave together.
// One goroutine may use it. The zero value is ready.
type Cork struct{ holders []interface{ Uncork() } }

// Add makes a holder wait for Release. Release calls the holder's Uncork.
func (c *Cork) Add(h interface{ Uncork() }) { c.holders = append(c.holders, h) }

// uncorkedAtOnce is the number of holders after which other goroutines may run.
const uncorkedAtOnce = 64

// Release lets all holders write. It must be called before the goroutine waits for another event, and
// without a lock: a holder may write on this goroutine, and give receipts.
func (c *Cork) Release() {
	for i, h := range c.holders {
		h.Uncork()
		c.holders[i] = nil
		if (i+1)%uncorkedAtOnce == 0 {
			runtime.Gosched() // otherwise thousands of writers would wait, each with its stack
		}
	}
	c.holders = c.holders[:0]
}

// Multicast is one message to many holders. They share its bytes, which never change.
type Multicast struct {
	Frame    *wire.Shared
	Notice   *wire.Frame // in place of Frame, for a change of a stored conversation that is no message; holders get none
	Ack      wire.AckMode
	Receipt  Receipt     // called for each holder that accepts; unused if Ack is wire.AckNone
	Ref      uint64      // for Receipt
	Deadline time.Time   // when the sender stops waiting; zero: never
	Via      wire.NodeID // the node that sent it here, for traces; 0: this one, or unknown
	ChosenAt uint64      // index of the routing table in which the sender's node chose the recipients; 0: unknown

	Number atomic.Uint64 // belongs to the replay lists; 0: none has the message
}

// Corking is the Receipt of a multicast whose holders may delay their output until a cork is released.
type Corking interface {
	Cork() *Cork // may return nil
}

// Cork returns the cork for which holders may delay their output, or nil.
func (c *Multicast) Cork() *Cork {
	if r, ok := c.Receipt.(Corking); ok {
		return r.Cork()
	}
	return nil
}

// Content returns the frame or the notice, which the caller must not change.
func (c *Multicast) Content() *wire.Frame {
	if c.Notice != nil {
		return c.Notice
	}
	return c.Frame.Frame()
}

// MulticastOf copies a frame for which nobody awaits a receipt.
func MulticastOf(f *wire.Frame) *Multicast {
	if f.Type != wire.TypeDeliver {
		return &Multicast{Notice: f.Clone()}
	}
	return &Multicast{Frame: wire.NewShared(f)}
}

// NewMulticast copies m with its payload.
func NewMulticast(m *wire.Forward, ref uint64, receipt Receipt) *Multicast {
	f := wire.Frame{
		From: m.From, To: m.To, Kind: m.Kind, Instance: m.Instance, ID: m.Counter, Ack: m.Ack, Payload: m.Payload, Trace: m.Trace,
		Props: m.Props,
	}
	c := &Multicast{Frame: wire.NewShared(&f), Ack: m.Ack, Receipt: receipt, Ref: ref}
	if m.LeftMS > 0 {
		c.Deadline = time.Now().Add(time.Duration(m.LeftMS) * time.Millisecond)
	}
	return c
}
