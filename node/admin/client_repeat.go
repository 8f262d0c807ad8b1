package admin

import (
	"errors"
	"strings"

	"imroute/mesh/wire"
)

// lostAnswer tells whether a change of stored conversations, or a message, reached a node that
// never answered. It may have taken effect.
func (k *call) lostAnswer(err error) bool {
	e, ok := errors.AsType[*Error](err)
	if !ok || e.Status != StatusUnreachable || e.unsent || k.asks() {
		return false
	}
	for _, prefix := range []string{"/v1/messages", "/v1/users/", "/v1/groups/"} {
		if strings.HasPrefix(k.path, prefix) {
			return true
		}
	}
	return false
}

const inDoubt = "the first attempt got no answer and may have taken effect; its repeat failed: "

// afterRepeat returns the outcome of a call that was repeated after a lost answer. A refusal then
// concerns only the repeat, and a caller who sent a message anew could double it.
func (k *call) afterRepeat(err error) error {
	if err == nil {
		switch r := k.out.(type) {
		case *SendResult:
			m, _ := k.in.(SendRequest)
			r.afterRepeat(m.Keep || m.Key != "" || m.Open || m.Data != "")
		case *SendManyResult:
			for i := range r.Results {
				r.Results[i].afterRepeat(false)
			}
		}
		return nil
	}
	e, ok := errors.AsType[*Error](err)
	if !ok || e.Status != StatusUnavailable && e.Status != StatusOverloaded && e.Code != wire.Full {
		return err
	}
	return &Error{Code: wire.Unknown, Status: StatusTimeout, Text: inDoubt + e.Text, Hint: "repeat the call; a message needs the same id"}
}

// afterRepeat replaces a result which says that the message has not arrived, or was not stored.
func (r *SendResult) afterRepeat(stores bool) {
	switch r.Code {
	case wire.Stored, wire.Timeout, wire.Unknown:
		return
	case wire.Offline, wire.Unavailable, wire.Overloaded, wire.RateLimited:
	default:
		if !stores {
			return
		}
	}
	r.Text = inDoubt + (&wire.Error{Code: r.Code, Text: r.Text}).Error()
	r.Code, r.Result = wire.Unknown, wire.Unknown.String()
}
