package client

import (
	"errors"

	"imroute/mesh/wire"
)

// ErrClosed ends the calls that were in flight when Close was called.
var ErrClosed = errors.New("client is closed")

// Errors of calls. Test for them with errors.Is, which matches any *wire.Error with the same code.
var (
	// ErrOffline means that nobody holds the id. Nothing was delivered.
	ErrOffline error = &wire.Error{Code: wire.Offline}
	// ErrUnavailable means that the cluster could not take the call in time. Nothing was delivered, so try again.
	ErrUnavailable error = &wire.Error{Code: wire.Unavailable}
	// ErrOverloaded means that a queue is full, here or on the way. Nothing was delivered, so try again later.
	ErrOverloaded error = &wire.Error{Code: wire.Overloaded}
	// ErrTimeout means that no answer came in time. The message may have been handled, or still may be.
	ErrTimeout error = &wire.Error{Code: wire.Timeout}
	// ErrUnknown means that a failure or a cancellation has left the outcome open.
	ErrUnknown error = &wire.Error{Code: wire.Unknown}
	// ErrTooLarge means that the payload exceeds the limit of the cluster.
	ErrTooLarge error = &wire.Error{Code: wire.TooLarge}
	// ErrBadRequest means that an argument is invalid. The text of the error names it.
	ErrBadRequest error = &wire.Error{Code: wire.BadRequest}
	// ErrForbidden means that a token, a rule or the recipient does not allow the call.
	ErrForbidden error = &wire.Error{Code: wire.Forbidden}
	// ErrRefused means that the call was turned down, as by the recipient's Message.Refuse. The text gives the reason.
	ErrRefused error = &wire.Error{Code: wire.Refused}
	// ErrAlreadyOnline means that another client or program holds an id that was to be taken only if it is free.
	ErrAlreadyOnline error = &wire.Error{Code: wire.AlreadyOnline}
)

// Reasons why a session ends, for errors.Is with Client.Err. For an id that a program holds, context.Cause of its
// context returns them.
var (
	// ErrReplaced means that another holder has taken the id over.
	ErrReplaced error = &wire.Error{Code: wire.Replaced}
	// ErrReleased means that the holder has given the id up itself.
	ErrReleased error = &wire.Error{Code: wire.Bye}
	// ErrKicked means that an operator or a back end has ended the session.
	ErrKicked error = &wire.Error{Code: wire.Kicked}
	// ErrDrained means that the node is drained or is stepping down, so the id belongs elsewhere.
	ErrDrained error = &wire.Error{Code: wire.Draining}
	// ErrShuttingDown means that the node or the guest is closing.
	ErrShuttingDown error = &wire.Error{Code: wire.ShuttingDown}
	// ErrLeaseLost means that the holder has lost contact with its node, or the node with a majority.
	ErrLeaseLost error = &wire.Error{Code: wire.LeaseLost}
)
