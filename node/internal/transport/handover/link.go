package handover

import (
	"context"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/system"
)

// Link connects a held id with its client.
type Link struct {
	Holder  // set by package hold, like the other fields
	Session // set by client.Dial, before it connects

	Login       uint32 // Offer, Paused or 0
	Timeout     time.Duration
	Deaf        bool   // the id has no handler for messages. Like Description, it goes with the login or with Ready
	Syncs       bool   // Sync will follow the login
	Description string // goes with the login, or with Ready
	HidesSender bool   // likewise
	Public      bool   // goes with the login
	Outcomes    *Outcomes
	Skip        *system.Skip // nil outside tests

	// Began is the time on package clock at which the program asked for the id. Each login names its age, so that one which
	// was delayed replaces no newer one.
	Began time.Duration
	// OfConn means that the id stands for a connection, whose logins are ordered however close together they began.
	OfConn bool

	SharesWrites atomic.Bool            // see hold.Kind. An id on demand gets it after its login
	ForgetAfter  atomic.Int64           // see hold.Handler. An id on demand gets it after its login
	Reason       atomic.Pointer[string] // why the program gives the id up; nil: it has not said so
}

// Holder is what a client needs of its held id.
type Holder interface {
	// Context is that of the handlers, and ends with the id.
	Context() context.Context
	// Go runs handlers on a goroutine of their own.
	Go(handlers func())
	// MayBegin precedes each handler, and may wait.
	MayBegin() bool
	// Leaves precedes each message of a sync, and may wait. After true, the next holder gets that message and all later ones.
	Leaves() bool
	// EnterService precedes the handler of a service, and leave follows it.
	EnterService() (leave func())
	// Panicked is called by a deferred function of the handler of messages.
	Panicked(value any)
	// Refused is called when the handler of messages refuses the one that it has.
	Refused(why error)
	// AwaitWrites precedes all that the id sends, except answers. It returns when the state from which the caller may have
	// read is on disk, or an error if it never will be.
	AwaitWrites() error
	// AfterWrites is AwaitWrites for an answer. It does not wait, and may call send on another goroutine.
	AfterWrites(size int, send func(lost error))
	// Detached reports whether the id outlasts the end of its session, and is going to call Relogin.
	Detached() bool

	// These report the node's steps. TakenOver stands for Sealed if a takeover has sealed the session.
	Sealed(left time.Duration)
	TakenOver(left time.Duration)
	Sealing(left time.Duration, takeover bool)
	Wanted(left time.Duration)
	Withdrawn()
	Contested()
	Due(left time.Duration)
	Rests()
}

// Session is what a held id needs of its client, beside the methods for users.
type Session interface {
	// Tell sends a step. It returns false if the session has ended, or has not agreed on a handover.
	Tell(step uint32, code wire.Code, timeout time.Duration) bool
	// Flush waits for the results of the messages sent so far, for the answers to requests, and for the read marks.
	Flush(context.Context)
	// Waiting counts the live messages that have arrived and not begun.
	Waiting() int
	// Sync asks for the unread stored messages: see hold.Sync. It may be called once. Work explains maxAttempts.
	Sync(maxAge time.Duration, maxAttempts int)
	// Owed counts the live messages whose senders were told delivered: those that wait, and all that have begun.
	Owed() (waiting int, begun uint64)
	// Return gives back the live messages that wait, and lets none begin any more. told is closed when the callers
	// of requests know.
	Return() (told <-chan struct{})
	// Pause lets no further message begin until resume is called. It returns when the running one has ended and Flush
	// would return, or when ctx ends.
	Pause(context.Context) (resume func())
	// Relogin makes one attempt to continue in a new session, which replaces the present one if there is any. It takes
	// the id from no other holder.
	Relogin(context.Context) error
	// Outgoing checks a client.Outgoing, and returns its form for a StateCall.
	Outgoing(ctx context.Context, message any) (Outgoing, *wire.Error)
	// AnswerAtOnce keeps the answers to a *client.Message from Holder.AfterWrites.
	AnswerAtOnce(message any)
	// Abort ends the session without waiting for the node.
	Abort(wire.Code)
}
