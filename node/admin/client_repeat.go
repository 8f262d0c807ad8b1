package admin

import (
	"errors"
	"slices"

	"imroute/mesh/wire"
)

// lostAnswer tells whether a change, or a message, reached a node that never answered. It may have taken effect.
func (k *call) lostAnswer(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.Status == StatusUnreachable && !e.unsent && !k.asks()
}

const inDoubt = "the first attempt got no answer and may have taken effect; the retry failed: "

// afterRepeat returns the outcome of a call that was repeated after a lost answer. A refusal then
// concerns only the repeat, and a caller who sent a message anew could double it.
func (k *call) afterRepeat(err error) error {
	var results []*SendResult
	switch r := k.out.(type) {
	case *SendResult:
		results = append(results, r)
	case *SendManyResult:
		for i := range r.Results {
			results = append(results, &r.Results[i])
		}
	}
	if err == nil {
		for _, r := range results {
			r.afterRepeat()
		}
		return nil
	}
	e, ok := errors.AsType[*Error](err)
	if !ok || !k.hidesFirstAttempt(e) {
		return err
	}
	return &Error{Code: wire.Unknown, Status: StatusTimeout, Text: inDoubt + e.Text, Hint: "retry the call; a message needs the same id"}
}

// hidesFirstAttempt reports whether the error of a repeat says nothing about the first attempt. For a message, that is
// every error but those that leave the outcome open or are true of any attempt. Other calls can be repeated safely, so
// their final errors stand.
func (k *call) hidesFirstAttempt(e *Error) bool {
	switch k.out.(type) {
	case *SendResult, *SendManyResult:
		return !slices.Contains([]Status{StatusTimeout, StatusUnreachable, StatusBadRequest, StatusNotAuthor, StatusStopped}, e.Status)
	}
	return e.Status == StatusUnavailable || e.Status == StatusOverloaded || e.Code == wire.Full
}

// afterRepeat replaces a result which says that the message has not arrived, or was not stored.
func (r *SendResult) afterRepeat() {
	if !r.Code.IsRefusal() || r.Code == wire.BadRequest {
		return
	}
	r.Text = inDoubt + (&wire.Error{Code: r.Code, Text: r.Text}).Error()
	r.Code, r.Result = wire.Unknown, wire.Unknown.String()
}
