package server

import (
	"cmp"
	"context"
	"errors"

	"imroute/mesh/wire"
	"imroute/node/admin"
)

// statusOf is the Status of a Code.
func statusOf(c wire.Code) admin.Status {
	switch c {
	case wire.BadRequest, wire.ProtocolError, wire.BadVersion:
		return admin.StatusBadRequest
	case wire.Forbidden, wire.BadToken, wire.TokenExpired:
		return admin.StatusForbidden
	case wire.Offline, wire.NotMember, wire.Gone:
		return admin.StatusNotFound
	case wire.VersionMismatch, wire.NotAuthor, wire.Stopped:
		return admin.StatusConflict
	case wire.NotOwner, wire.BadIncarnation, wire.Refused, wire.AlreadyOnline, wire.OutOfOrder, wire.Replaced, wire.Superseded:
		return admin.StatusConflict
	case wire.TooLarge:
		return admin.StatusTooLarge
	case wire.Overloaded, wire.Busy, wire.RateLimited:
		return admin.StatusOverloaded
	case wire.Unavailable, wire.NotLeader, wire.NotReady, wire.NoQuorum, wire.Draining, wire.LeaseLost, wire.ShuttingDown, wire.Full:
		return admin.StatusUnavailable
	case wire.Timeout, wire.Unknown, wire.LoginTimeout, wire.ConnectionLost:
		return admin.StatusTimeout
	}
	return admin.StatusInternal
}

// hints complete errors that have none.
var hints = map[wire.Code]string{
	wire.Unavailable: "the cluster has no quorum or this node cannot reach it: see imctl cluster status",
	wire.NoQuorum:    "start enough voters to have a majority: see imctl cluster status",
	wire.NotReady:    "the node is starting or catching up: try again in a moment",
	wire.NotLeader:   "a leader is being elected: try again in a moment",
	wire.Timeout:     "the outcome is not known: check the result before you try again, or give more time with --timeout",
	wire.Unknown:     "the outcome is not known: check the result before you try again",
}

// readHint replaces the hint of a question that took too long. A question changes nothing, so its
// outcome is never unknown.
const readHint = "nothing was changed: try again, or give more time with --timeout"

// asError turns any error of the service into an *admin.Error. The text of an unknown error is shown,
// because only callers with a key or token see it.
func asError(err error) *admin.Error {
	e := admin.Error{Code: wire.Internal, Text: err.Error(), Err: err}
	var known *admin.Error
	var w *wire.Error
	switch {
	case errors.As(err, &known):
		e = *known
	case errors.As(err, &w):
		e.Code, e.Text = w.Code, w.Text
	case errors.Is(err, context.DeadlineExceeded):
		e.Code, e.Text = wire.Timeout, "no answer in time"
	case errors.Is(err, context.Canceled):
		e.Code, e.Text = wire.ShuttingDown, "the request was abandoned"
	}
	e.Status = cmp.Or(e.Status, statusOf(e.Code))
	e.Code = cmp.Or(e.Code, e.Status.Code())
	if e.Status.HTTP() == 0 {
		e.Status = admin.StatusInternal // unknown, or only for Client
	}
	e.Text = cmp.Or(e.Text, e.Code.String())
	e.Hint = cmp.Or(e.Hint, hints[e.Code])
	return &e
}

func badRequest(format string, args ...any) *admin.Error {
	return admin.Errorf(admin.StatusBadRequest, format, args...)
}
