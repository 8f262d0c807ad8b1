package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"imroute/mesh/wire"
)

// Status is the kind of an error, for programs. In JSON it is the "reason", and it decides the HTTP
// status. New words may be added. A client that does not know a word uses the HTTP status.
type Status string

// The statuses, each with its HTTP status.
const (
	StatusBadRequest   Status = "bad_request"        // 400: a field is wrong; the message names it
	StatusUnauthorized Status = "unauthorized"       // 401: the token or key is missing or wrong
	StatusForbidden    Status = "forbidden"          // 403: the caller may not do this
	StatusNotFound     Status = "not_found"          // 404: unknown node, client, token, key or path
	StatusMethod       Status = "method_not_allowed" // 405
	// 409: the present state does not allow the request
	StatusConflict     Status = "conflict"
	StatusTooLarge     Status = "too_large"     // 413: the body or the payload
	StatusOverloaded   Status = "overloaded"    // 429: try again later
	StatusInternal     Status = "internal"      // 500: the node failed; its log has details
	StatusUnavailable  Status = "unavailable"   // 503: no quorum, or not ready; nothing was changed
	StatusTimeout      Status = "timeout"       // 504: the outcome is not known
	StatusUnreachable  Status = "unreachable"   // made by Client: no node answered
	StatusOtherCluster Status = "other_cluster" // made by Client: see ClientConfig.Cluster

	// 409: the text has changed since the version that the edit names
	StatusVersionMismatch Status = "version_mismatch"
	// 410: the store never had that position of the feed, or was wiped, restored or recovered since
	StatusPositionVoid Status = "position_void"
	// 410: retention has deleted changes after that position of the feed
	StatusPositionExpired Status = "position_expired"

	// 409: another author has the streamed message, or may take it
	StatusNotAuthor Status = "not_author"
	// 409: the streamed message was stopped
	StatusStopped Status = "stopped"
)

// Error is an error of the API, the same on both sides of the wire.
type Error struct {
	Code   wire.Code // more exact than Status; may be wire.None
	Status Status    // empty: follows from Code
	Text   string    // what went wrong
	Hint   string    // what to do next; may be empty
	Err    error     // the cause; never sent
	unsent bool      // the request of Client reached no node
}

// Errorf makes an Error with the usual Code of its status.
func Errorf(s Status, format string, args ...any) *Error {
	return &Error{Code: s.Code(), Status: s, Text: fmt.Sprintf(format, args...)}
}

// WithHint sets the hint and returns e.
func (e *Error) WithHint(format string, args ...any) *Error {
	e.Hint = fmt.Sprintf(format, args...)
	return e
}

// Error returns the text, followed by the hint.
func (e *Error) Error() string {
	text := e.Text
	if text == "" {
		if text = string(e.Status); e.Code != wire.None {
			text = e.Code.String()
		}
	}
	if e.Hint != "" {
		text += " (" + e.Hint + ")"
	}
	return text
}

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

// IsNotFound reports whether there is no such node, client, token, key or path.
func IsNotFound(err error) bool { return is(err, StatusNotFound) }

// IsUnavailable reports whether the cluster has no quorum or the nodes are not ready. Nothing was
// changed.
func IsUnavailable(err error) bool { return is(err, StatusUnavailable) }

// IsTimeout reports whether the outcome is unknown, also because the caller's context ended.
func IsTimeout(err error) bool {
	return is(err, StatusTimeout) || errors.Is(err, context.DeadlineExceeded)
}

// IsConflict reports whether the present state does not allow the request.
func IsConflict(err error) bool { return is(err, StatusConflict) }

// IsBadRequest reports whether the request itself is wrong.
func IsBadRequest(err error) bool { return is(err, StatusBadRequest) || is(err, StatusTooLarge) }

// IsUnauthorized reports whether the caller may not do this, with this token or at all.
func IsUnauthorized(err error) bool { return is(err, StatusUnauthorized) || is(err, StatusForbidden) }

// IsUnreachable reports whether no node answered at any address.
func IsUnreachable(err error) bool { return is(err, StatusUnreachable) }

func is(err error, s Status) bool {
	var e *Error
	return errors.As(err, &e) && e.Status == s
}

// statuses has the HTTP status of each Status that goes over the wire, and its Code if an Error has
// no more exact one.
var statuses = map[Status]struct {
	http int
	code wire.Code
}{
	StatusBadRequest:   {http.StatusBadRequest, wire.BadRequest},
	StatusUnauthorized: {http.StatusUnauthorized, wire.Forbidden},
	StatusForbidden:    {http.StatusForbidden, wire.Forbidden},
	StatusNotFound:     {http.StatusNotFound, wire.None},
	StatusMethod:       {http.StatusMethodNotAllowed, wire.BadRequest},
	StatusConflict:     {http.StatusConflict, wire.Refused},
	StatusTooLarge:     {http.StatusRequestEntityTooLarge, wire.TooLarge},
	StatusOverloaded:   {http.StatusTooManyRequests, wire.Overloaded},
	StatusInternal:     {http.StatusInternalServerError, wire.Internal},
	StatusUnavailable:  {http.StatusServiceUnavailable, wire.Unavailable},
	StatusTimeout:      {http.StatusGatewayTimeout, wire.Timeout},

	StatusVersionMismatch: {http.StatusConflict, wire.VersionMismatch},
	StatusPositionVoid:    {http.StatusGone, wire.Gone},
	StatusPositionExpired: {http.StatusGone, wire.Gone},
	StatusNotAuthor:       {http.StatusConflict, wire.NotAuthor},
	StatusStopped:         {http.StatusConflict, wire.Stopped},
}

// HTTP returns the HTTP status that goes with s; 0: s never goes over the wire.
func (s Status) HTTP() int { return statuses[s].http }

// Code returns the Code of an Error of this Status that has no more exact Code.
func (s Status) Code() wire.Code { return statuses[s].code }

// statusOfHTTP reads the answers of other programs, such as a proxy.
func statusOfHTTP(code int) Status {
	if code == http.StatusConflict { // several have it
		return StatusConflict
	}
	for s, usual := range statuses {
		if usual.http == code && code != http.StatusGone { // a proxy knows no positions
			return s
		}
	}
	switch {
	case code == http.StatusBadGateway:
		return StatusUnavailable
	case code >= 500:
		return StatusInternal
	}
	return StatusBadRequest
}

// ErrorBody is an Error as JSON.
type ErrorBody struct {
	Error struct {
		Code    wire.Code `json:"code"`
		Reason  Status    `json:"reason"`
		Message string    `json:"message"`
		Hint    string    `json:"hint,omitempty"`
	} `json:"error"`
}

// Body returns e in its JSON form.
func (e *Error) Body() (b ErrorBody) {
	b.Error.Code, b.Error.Reason, b.Error.Message, b.Error.Hint = e.Code, e.Status, e.Text, e.Hint
	return b
}
