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
	// ErrRateLimited means that the client or its tenant is over its limit. Nothing was delivered, so try again later.
	ErrRateLimited error = &wire.Error{Code: wire.RateLimited}
	// ErrOutOfOrder means that a later message of the sender has already arrived. Nothing was delivered, so send it again.
	ErrOutOfOrder error = &wire.Error{Code: wire.OutOfOrder}
	// ErrFull means that the store has no free space, or a quota is used up. Nothing was stored.
	ErrFull error = &wire.Error{Code: wire.Full}
	// ErrGone means that the stored message was recalled, has expired or was never stored.
	ErrGone error = &wire.Error{Code: wire.Gone}
	// ErrVersionMismatch means that the message has changed since the version that the edit names.
	ErrVersionMismatch error = &wire.Error{Code: wire.VersionMismatch}
	// ErrNotAuthor means that another author has the streamed message, or may take it.
	ErrNotAuthor error = &wire.Error{Code: wire.NotAuthor}
	// ErrStopped means that a reader or a back end has stopped the streamed message.
	ErrStopped error = &wire.Error{Code: wire.Stopped}
	// ErrGroupClosed means that an operator has closed the group, and removed all members.
	ErrGroupClosed error = &wire.Error{Code: wire.GroupClosed}
	// ErrInternal means that a node has failed. Its log has the cause.
	ErrInternal error = &wire.Error{Code: wire.Internal}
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

// Further reasons why a login fails or a session ends. Dial, Renew and Client.Err return them.
var (
	// ErrSuperseded means that a later login of the same program has taken over.
	ErrSuperseded error = &wire.Error{Code: wire.Superseded}
	// ErrConnectionLost means that the connection to the node has broken.
	ErrConnectionLost error = &wire.Error{Code: wire.ConnectionLost}
	// ErrNoQuorum means that the node cannot register logins at the moment.
	ErrNoQuorum error = &wire.Error{Code: wire.NoQuorum}
	// ErrProtocolError means that a frame was malformed, too large or unexpected.
	ErrProtocolError error = &wire.Error{Code: wire.ProtocolError}
	// ErrBadToken means that the token is missing, malformed, wrongly signed, or for another client.
	ErrBadToken error = &wire.Error{Code: wire.BadToken}
	// ErrTokenExpired means that the token has expired.
	ErrTokenExpired error = &wire.Error{Code: wire.TokenExpired}
	// ErrBadVersion means that the node and this program have no version of the protocol in common.
	ErrBadVersion error = &wire.Error{Code: wire.BadVersion}
	// ErrBusy means that the node has too many logins at once.
	ErrBusy error = &wire.Error{Code: wire.Busy}
	// ErrLoginTimeout means that the login has not finished in time.
	ErrLoginTimeout error = &wire.Error{Code: wire.LoginTimeout}
	// ErrIdleTimeout means that the node has heard nothing from the client for too long.
	ErrIdleTimeout error = &wire.Error{Code: wire.IdleTimeout}
	// ErrSlowReader means that the client has not read its messages fast enough.
	ErrSlowReader error = &wire.Error{Code: wire.SlowReader}
)
