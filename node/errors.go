package node

import (
	"imroute/node/client"
	"imroute/node/hold"
)

// Errors of Hold, Send, Request and the other calls. Test for them with errors.Is. They are those of package client,
// so they also match the errors of a guest.
var (
	// ErrOffline means that nobody holds the id. Nothing was delivered.
	ErrOffline = client.ErrOffline
	// ErrUnavailable means that the cluster could not take the call in time. Nothing was delivered, so try again.
	ErrUnavailable = client.ErrUnavailable
	// ErrOverloaded means that a queue is full, here or on the way. Nothing was delivered, so try again later.
	ErrOverloaded = client.ErrOverloaded
	// ErrTimeout means that no answer came in time. The message may have been handled, or still may be.
	ErrTimeout = client.ErrTimeout
	// ErrUnknown means that a failure or a cancellation has left the outcome open.
	ErrUnknown = client.ErrUnknown
	// ErrTooLarge means that the payload exceeds the limit of the cluster.
	ErrTooLarge = client.ErrTooLarge
	// ErrBadRequest means that an argument is invalid. The text of the error names it.
	ErrBadRequest = client.ErrBadRequest
	// ErrForbidden means that a token, a rule or the recipient does not allow the call.
	ErrForbidden = client.ErrForbidden
	// ErrRefused means that the call was turned down, as by the recipient's Message.Refuse. The text gives the reason.
	ErrRefused = client.ErrRefused
	// ErrAlreadyOnline means that another client or program holds an id that was to be taken only if it is free.
	ErrAlreadyOnline = client.ErrAlreadyOnline
	// ErrRateLimited means that the client or its tenant is over its limit. Nothing was delivered, so try again later.
	ErrRateLimited = client.ErrRateLimited
	// ErrOutOfOrder means that a later message of the sender has already arrived. Nothing was delivered, so send it again.
	ErrOutOfOrder = client.ErrOutOfOrder
	// ErrFull means that the store has no free space, or a quota is used up. Nothing was stored.
	ErrFull = client.ErrFull
	// ErrGone means that the stored message was recalled, has expired or was never stored.
	ErrGone = client.ErrGone
	// ErrVersionMismatch means that the message has changed since the version that the edit names.
	ErrVersionMismatch = client.ErrVersionMismatch
	// ErrNotAuthor means that another author has the streamed message, or may take it.
	ErrNotAuthor = client.ErrNotAuthor
	// ErrStopped means that a reader or a back end has stopped the streamed message.
	ErrStopped = client.ErrStopped
	// ErrGroupClosed means that an operator has closed the group, and removed all members.
	ErrGroupClosed = client.ErrGroupClosed
	// ErrInternal means that a node has failed. Its log has the cause.
	ErrInternal = client.ErrInternal
)

// ErrCut is the error of a stream, or of an HTTP request to an id, that has ended before it was complete.
var ErrCut = hold.ErrCut

// Reasons why an id was lost. context.Cause of Held.Context and of Message.Context returns them, for errors.Is.
var (
	// ErrReplaced means that another holder has taken the id over.
	ErrReplaced = client.ErrReplaced
	// ErrReleased means that the holder has given the id up itself.
	ErrReleased = client.ErrReleased
	// ErrKicked means that an operator or a back end has ended the session.
	ErrKicked = client.ErrKicked
	// ErrDrained means that the node is drained or is stepping down, so the id belongs elsewhere.
	ErrDrained = client.ErrDrained
	// ErrShuttingDown means that the node or the guest is closing.
	ErrShuttingDown = client.ErrShuttingDown
	// ErrLeaseLost means that the holder has lost contact with its node, or the node with a majority.
	ErrLeaseLost = client.ErrLeaseLost
)
