package hold

import (
	"cmp"
	"context"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/internal/base/work"
	"imroute/node/internal/transport/handover"
)

// Handler is what a program does for an id that it holds. If one of its functions panics, the panic is logged, that
// call fails, and the id is given up without Finish.
type Handler struct {
	// Message gets the messages, one at a time and in order. Message.Reply answers a request. Nil
	// refuses them. No call starts after Held.Lost, and
	// Message.Context ends with the id. Requests that have timed out or been cancelled are skipped: see
	// Message.Deadline. Message.Refuse reports a failure to the sender.
	Message func(client.Message)
	// Load gets the id's state, or nil, before the first message and before Hold returns: see Held.Load. If it fails, so does
	// Hold. Load may be nil.
	Load func(id *Held, state []byte) error
	// Stream gets the streams that Dial opens, each on a goroutine of its own. The stream ends when Stream returns. It is
	// cut if the id is lost first, if Stream panics, or by its method Abort: the caller then gets ErrCut instead of
	// io.EOF. ctx ends with the id. Nil refuses streams.
	Stream func(ctx context.Context, c net.Conn)
	// HTTP serves the requests that Instance.Transport sends to the id. As in any server, they run at the same time as each
	// other and as Message. None starts after Held.Lost, and the context of each ends with the id. A request counts as an
	// open stream, and an idle connection does not. A panic with http.ErrAbortHandler fails only its own request. Nil
	// refuses requests.
	HTTP http.Handler
	// Conn means that the id stands for a connection, such as a device's socket. It may be nil. Conn is closed
	// when the id is lost for any reason, but not if Hold fails. Two things change for such an id:
	//
	// A takeover wins at once, without Finish. Conn is closed and Message.Context ends. Requests that have
	// not started fail as unavailable, and the other live messages go to the next holder.
	//
	// If the cluster loses its majority, the instance keeps the id for a short time, by default 10 s. Meanwhile no
	// handler starts, and the id's streams end. If only this instance is cut off, another instance can take the id
	// before Held.Lost is closed.
	Conn io.Closer
	// Public lets every client send to the id, so Message must check Message.From. Otherwise, outside development mode,
	// the id gets direct messages only from servers, back ends, and clients whose token or ACL names it. Answers to its
	// own requests always arrive. For an id of a kind, Kind.Public decides who may send.
	Public bool
	// ShowsSender means that the other end of Conn learns who has sent each message, and makes the id Public. Without
	// either, an id with a Conn refuses other users even if its kind is public, because they could impersonate the back end.
	ShowsSender bool
	// Description describes the holder for people, such as the address and firmware of a device. List and
	// `imctl route get` show its first 200 bytes, with spaces in place of control characters.
	Description string
	// Groups are joined before the id is held.
	Groups []string
	// Sync also gives Message the stored messages that have waited for the id. With nil, an id without a kind gets only
	// those that are stored while it is held.
	Sync *Sync

	// Finish saves the state before an orderly move: a release, a takeover, a drain, a leave or a close. By
	// then Message has handled all that was delivered, and the streams have been ended. The id is still held,
	// and later messages wait for the new holder. Finish is not called after a kick or a failure, or while
	// Message is still running. ctx ends with FinishTimeout. Finish may be nil.
	Finish func(ctx context.Context)
	// FinishTimeout limits an orderly move. Messages that have not started after four fifths of it go to the next holder.
	// With Finish, the contexts of handlers that are still running end then. A drain or a rebalance first waits for the
	// running handlers, so long ones need no higher FinishTimeout.
	// Default 5 s, at most a minute. A node that drains or stops allows 10 s, unless the context of its
	// Stop has a later deadline. Without Finish, the move also ends in time for the context of a Hold
	// that takes the id over.
	FinishTimeout time.Duration

	// ForgetAfter saves memory in busy groups: an id remembers the live broadcasts that it has received, in order to
	// drop duplicates. Once a sender has been silent for ForgetAfter, which is at least a minute, the id forgets that
	// sender's broadcasts, and a later retry is delivered again. With 0, only the number of remembered broadcasts is
	// limited.
	ForgetAfter time.Duration
}

const defaultFinishTimeout = 5 * time.Second

func (h *Handler) isPublic() bool    { return h.Public || h.ShowsSender }
func (h *Handler) hidesSender() bool { return h.Conn != nil && !h.isPublic() }

// complete checks a handler and fills in its defaults.
func (h *Handler) complete() error {
	h.Description = wire.Printable(h.Description, wire.MaxDescription)
	h.FinishTimeout = cmp.Or(h.FinishTimeout, defaultFinishTimeout)
	if h.FinishTimeout < time.Millisecond || h.FinishTimeout > handover.MaxTimeout {
		return wire.Errorf(wire.BadRequest, "FinishTimeout is %v: want 1ms to %v, or 0 for the default",
			h.FinishTimeout, handover.MaxTimeout)
	}
	if h.ForgetAfter != 0 && h.ForgetAfter < time.Minute {
		return wire.Errorf(wire.BadRequest, "ForgetAfter is %v: want at least a minute, or 0 for no limit", h.ForgetAfter)
	}
	if h.Sync != nil && h.Message == nil {
		return wire.Errorf(wire.BadRequest, "Sync needs a Message handler: the stored messages would count as done")
	}
	return h.Sync.validate()
}

// Held is an id that this program holds. Its Client sends in the name of the id, and joins groups.
type Held struct {
	*client.Client
	ctx   context.Context // ends when the id is lost
	epoch atomic.Uint64
	*state
}

// state is what a Held knows of its handlers.
type state struct {
	program *program
	name    string
	link    handover.Link
	sender  bool // it is the program's own id

	lose context.CancelCauseFunc // ends Held.ctx

	place place
	mark  work.Mark // of the handlers, and of the goroutines that they start

	crowded  atomic.Bool // see ondemand.Request.IsCrowded
	openedBy string      // see ondemand.Request.By; guarded by the lock of its kind

	hasConn   atomic.Bool // handler is fixed, and has a Conn
	closeOnce sync.Once   // of that Conn

	began    atomic.Int64 // when the running call of Handler.Message did, by package clock; 0: none runs
	reported atomic.Int64 // the last value of began that the log has named

	handled   atomic.Uint64 // calls of Handler.Message that have ended
	slowEnded atomic.Int64  // when the last one that took longer than a move may take has ended, by package clock

	beganLoad atomic.Bool
	loaded    atomic.Pointer[loaded]         // nil before the first load
	running   atomic.Pointer[runningMessage] // nil: there is none
	senders   committedSenders

	mu      sync.Mutex
	kind    *kind         // nil: it was not started on demand. Fixed once opening is false
	handler Handler       // fixed once opening is false
	changed chan struct{} // closed at the next change; nil: nobody waits
	opening bool          // Kind.Open or Handler.Load has not succeeded yet
	busy    int           // goroutines that run handlers, and calls of the program's own id
	active  time.Time     // when a handler or a stream last ended

	runs    []uint64 // the numbers of the running calls of runHandlers, in rising order
	lastRun uint64
	serving []time.Duration // when the running handlers of services began, by package clock and in rising order

	handling     context.Context // see handlerContext; nil before its first use
	stopHandlers context.CancelCauseFunc

	streams     map[*servedStream]struct{}
	streaming   context.Context // of their handlers; nil before the first
	stopStreams context.CancelFunc

	turn       *turn     // the latest one; nil: no drain or rebalance has come to this id
	slowMoveBy time.Time // see program.StepDown; zero: no such move is due

	move    *move // the orderly move; nil: none is under way
	stopped bool  // no more handlers begin
	overdue bool  // the move has left work undone

	usesState bool // see withState
	shared    sharedWrites

	panicked bool // a handler has panicked, so Handler.Finish is skipped
	saved    bool // Handler.Finish has returned in time

	contested bool // a taker waits
	yielding  bool // an id with a connection has begun to give way to it

	wanted    time.Time     // when a move must end for its taker; zero: no taker has said so
	waited    time.Duration // for the present handlers, by takers that have given up
	waitedEnd time.Time     // when waited is forgotten
}

// Lost returns a channel that is closed when the program does not hold the id any more. The channel is closed before
// any other process can hold the id, with two exceptions. A paused process cannot be notified in time: see Epoch. And
// if an instance is cut off, an id with Handler.Conn may get a new holder first.
func (h *Held) Lost() <-chan struct{} { return h.ctx.Done() }

// Context returns a context that ends with Lost. context.Cause then reports why the id was lost, for errors.Is with
// client.ErrReplaced, ErrReleased, ErrKicked, ErrDrained, ErrShuttingDown or ErrLeaseLost. Package node has the same errors.
func (h *Held) Context() context.Context { return h.ctx }

// Epoch is a number that rises with each holder of an id. Send it with every write to your own
// storage. The storage must refuse an epoch that is lower than the highest it has seen:
//
//	UPDATE rooms SET text = $1, epoch = $2 WHERE id = $3 AND epoch <= $2
//
// Then a paused program that has not yet noticed the loss of the id cannot overwrite anything. The number stays the
// same when a guest changes its node, although Where and Message.Epoch then show a higher one.
func (h *Held) Epoch() wire.Epoch { return wire.Epoch(h.epoch.Load()) }

// Release finishes the work of the id, as described at Handler.Finish, and gives the id up. When it returns,
// another process can take the id with Hold at once. HoldIfFree may still be refused for a moment. An error
// means that a handler is still running or, with Finish, that work was left undone. The id is given up anyway.
//
// If Release is called from Message, HTTP, Finish, Kind.Open or a service's handler of the same id, it returns at once,
// and the release continues after that function has returned. If the Handler has a Finish, the same applies to a call
// from Stream. A goroutine that one of these functions has started, as http.TimeoutHandler does, waits at most 50 ms for
// the handlers that are running. If one is still running then, Release returns as it does in that handler.
//
// Any other goroutine waits for the release. If a handler is waiting for that goroutine, write `go h.Release()`.
func (h *Held) Release() error { return h.ReleaseWith("") }

// ReleaseWith is Release with a reason for operators, such as "no heartbeat for 90 s". `imctl route get` shows it
// while the id is absent, within the limits of Handler.Description. The reason is ignored if the id is already moving.
func (h *Held) ReleaseWith(reason string) error {
	h.noteReason(reason)
	deadline := h.letGo(handover.Release, wire.Bye)
	if h.mayAwaitCaller() {
		return nil
	}
	<-h.Lost()
	h.closeConn()
	ctx, cancel := context.WithTimeout(context.Background(), max(time.Until(deadline), closeWait))
	defer cancel()
	err := h.Close(ctx)
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case h.handler.Finish == nil:
	case h.panicked:
		return errPanicked
	case h.overdue:
		return errOverdue
	}
	return err
}
