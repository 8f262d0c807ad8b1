package client

import (
	"cmp"
	"errors"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/transport/handover"
)

// jobFailure is an error that says what is to become of a stored message.
type jobFailure struct {
	error

	permanent bool
	pause     time.Duration
}

func (f *jobFailure) Unwrap() error { return f.error }

func (f *jobFailure) Is(target error) bool { return target == handover.ErrTemporary && !f.permanent }

// Permanent marks an error of a stored message that no retry can fix. If a handler refuses the message with it, the cluster
// sets the message aside for an operator, and the id's next one begins. For any other message, the result counts like err.
func Permanent(err error) error { return &jobFailure{error: cmp.Or(err, errRefused), permanent: true} }

// RetryAfter marks an error of a stored message whose next attempt must wait for a time, up to 30 days. The id's later stored
// messages wait too, so schedule a new message to let them pass. For any other message, the result counts like err, except that
// package durable does not store it as the outcome of a call's key.
func RetryAfter(pause time.Duration, err error) error {
	return &jobFailure{error: cmp.Or(err, errRefused), pause: min(max(pause, time.Millisecond), handover.MaxPause)}
}

// failureStep describes the refusal of a stored message for the step End. interrupted says that a move has ended the
// handler's context.
func failureStep(err error, interrupted bool) wire.Frame {
	step := wire.Frame{Code: wire.Refused, Text: wire.Printable(err.Error(), wire.MaxStatusText)}
	switch failure, _ := errors.AsType[*jobFailure](err); {
	case interrupted: // the handler may have taken the end of its context for a permanent error
		step.Claim = wire.MessageWaiting
	case failure == nil:
	case failure.permanent:
		step.Claim = wire.MessageFailed
	default:
		step.RetryMS = uint32(failure.pause.Milliseconds())
	}
	return step
}
