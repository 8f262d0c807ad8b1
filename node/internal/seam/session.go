package seam

import (
	"time"

	"imroute/mesh/wire"
)

// Session completes the interfaces under which the parts know a *gateway.Session: own.Holder,
// route.Session, keep.Session and member.Client.
type Session interface {
	named
	abandonable
	forgetful
	aging
	describable
	backgrounded
	closable
	finisher
	storedReader
}

// The methods of Session, which package gateway describes. A foreign holder may have any of them.
type (
	named        interface{ Client() wire.ClientID }
	abandonable  interface{ Abandoned() bool }
	forgetful    interface{ Forgetful() bool }
	aging        interface{ Age() time.Duration }
	describable  interface{ Describe(*wire.ProbeReply) }
	backgrounded interface{ InBackground() bool }
	closable     interface{ CloseCode() wire.Code }
	finisher     interface{ HandsOver() bool }
	storedReader interface{ QueueShared(*wire.Shared) wire.Code }
)

// SessionOf adapts one of the released interfaces, which may be nil. For a gateway's session it
// does not allocate.
func SessionOf(released any) Session {
	if s, ok := released.(Session); ok {
		return s
	}
	absent := plainSession{}
	return struct {
		named
		abandonable
		forgetful
		aging
		describable
		backgrounded
		closable
		finisher
		storedReader
	}{
		Or[named](released, absent),
		Or[abandonable](released, absent),
		Or[forgetful](released, absent),
		Or[aging](released, absent),
		Or[describable](released, absent),
		Or[backgrounded](released, absent),
		Or[closable](released, absent),
		Or[finisher](released, absent),
		Or[storedReader](released, absent),
	}
}

// Departed reports whether the client of a holder has closed its connection, and what it has sent is still
// to be processed. That is never so for a foreign holder.
func Departed(released any) bool {
	s, ours := released.(Session)
	return ours && s.Abandoned() && s.CloseCode() == wire.None
}

// NoAge is the Age of a holder that has none.
const NoAge time.Duration = -1

// plainSession has the defaults of Session.
type plainSession struct{}

func (plainSession) Client() wire.ClientID              { return wire.ClientID{} }
func (plainSession) Abandoned() bool                    { return false }
func (plainSession) Forgetful() bool                    { return false }
func (plainSession) Age() time.Duration                 { return NoAge }
func (plainSession) Describe(*wire.ProbeReply)          {}
func (plainSession) InBackground() bool                 { return false }
func (plainSession) CloseCode() wire.Code               { return wire.None }
func (plainSession) HandsOver() bool                    { return false }
func (plainSession) QueueShared(*wire.Shared) wire.Code { return wire.BadRequest }

// Corked completes keep.Session. It can queue a frame now and write it later. Cork is *own.Cork.
type Corked[Cork any] interface {
	QueueCorked(f *wire.Shared, cork Cork) wire.Code
}

// Corking completes the own.Receipt of a cast. Holders may delay their output until its cork, if it has one,
// is released. Cork is *own.Cork.
type Corking[Cork any] interface{ Cork() Cork }

// CorkOf adapts an own.Receipt, which may be nil.
func CorkOf[Cork any](released any) (cork Cork) {
	if c, ok := released.(Corking[Cork]); ok {
		return c.Cork()
	}
	return cork
}

// Queuer completes route.Sender for a message that may also wait in the store. Such a message is not
// lost if nobody gets it live.
type Queuer interface{ Queued() bool }

// Queued adapts a route.Sender. It reports whether its message waits in the store.
func Queued(released any) bool {
	q, ok := released.(Queuer)
	return ok && q.Queued()
}

// Subscriber completes front.Protocol for one that serves some subscriptions without the router.
type Subscriber interface{ OwnTopics() []string }

// Claimant completes front.Protocol for one whose login names an id before that is checked. namedBy
// returns whom a token names, or nobody.
type Claimant interface {
	Claimed(namedBy func(token string) wire.ClientID) wire.ClientID
}

// Claimed adapts a front.Protocol. It returns the id in its login, or none.
func Claimed(released any, namedBy func(token string) wire.ClientID) wire.ClientID {
	if p, ok := released.(Claimant); ok {
		return p.Claimed(namedBy)
	}
	return wire.ClientID{}
}

// Hider completes route.Sender and front.Protocol for a client that does not learn of every refusal.
type Hider interface{ HidesRefusal(ack wire.AckMode) bool }

// HidesRefusal adapts one of these. It reports whether the client of a refused message is not told.
func HidesRefusal(released any, ack wire.AckMode) bool {
	h, ok := released.(Hider)
	return ok && h.HidesRefusal(ack)
}
