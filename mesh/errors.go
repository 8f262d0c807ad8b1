package mesh

import (
	"errors"
	"fmt"

	"github.com/quic-go/quic-go"

	"imroute/mesh/identity"
	"imroute/mesh/wire"
)

var (
	// ErrUnreachable means that no connection could be made, or that it broke.
	ErrUnreachable = errors.New("node unreachable")
	// ErrNotMember means that one of the two nodes does not count the other among the members.
	ErrNotMember = errors.New("not a member of this cluster")
	// ErrClosed means that the mesh was closed, or is not open yet.
	ErrClosed = errors.New("mesh is not open")
	// ErrTwin means that another process runs as this node. The peer keeps its connection to that
	// process.
	ErrTwin = errors.New("another process runs as this node")

	// ErrRecovered means that the cluster was recovered without this node, after a lost majority.
	ErrRecovered = errors.New("the cluster was recovered without this node")

	// errCrossed ends a dial that lost against a dial of the peer. See slot.
	errCrossed = errors.New("replaced by the connection that the peer dialled")
)

// refusal is an error with a text of its own, without the text of its cause.
type refusal struct {
	cause error
	text  string
}

func refuse(cause error, format string, args ...any) error {
	return &refusal{cause, fmt.Sprintf(format, args...)}
}

func (r *refusal) Error() string { return r.text }
func (r *refusal) Unwrap() error { return r.cause }

// Reasons to close a connection, as QUIC application error codes. Append-only.
const (
	closeBye       quic.ApplicationErrorCode = 0
	closeNotMember quic.ApplicationErrorCode = 1
	closeIdentity  quic.ApplicationErrorCode = 2
	closeCrossed   quic.ApplicationErrorCode = 3
	closeReplaced  quic.ApplicationErrorCode = 4 // by a newer connection
	closeProtocol  quic.ApplicationErrorCode = 5
	closeBusy      quic.ApplicationErrorCode = 6
	closeNoHello   quic.ApplicationErrorCode = 7 // the dialler did not get an answer to its hello
	closeTwin      quic.ApplicationErrorCode = 8
	closeRecovered quic.ApplicationErrorCode = 9
	closeStalled   quic.ApplicationErrorCode = 10
)

// closeCauses maps the errors of a refused connection to codes and back.
var closeCauses = map[quic.ApplicationErrorCode]error{
	closeNotMember: ErrNotMember, closeIdentity: identity.ErrRefused, closeCrossed: errCrossed, closeTwin: ErrTwin, closeBye: ErrClosed,
	closeRecovered: ErrRecovered,
}

// closeWith closes a connection and tells the peer the reason.
func closeWith(conn *quic.Conn, err error) {
	code := closeProtocol
	for c, cause := range closeCauses {
		if errors.Is(err, cause) {
			code = c
		}
	}
	text := err.Error()
	_ = conn.CloseWithError(code, text[:min(len(text), 400)]) // the reason must fit into one packet
}

// closedBecause turns the peer's reason for closing a connection into a typed error.
func closedBecause(err error) error {
	if _, silent := errors.AsType[*quic.IdleTimeoutError](err); silent {
		return errNoAnswer
	}
	app, ok := errors.AsType[*quic.ApplicationError](err)
	if !ok || !app.Remote || app.ErrorCode == closeBye {
		return err
	}
	if app.ErrorCode == closeBusy {
		return wire.Errorf(wire.Busy, "%s", app.ErrorMessage)
	}
	if cause := closeCauses[app.ErrorCode]; cause != nil {
		return refuse(cause, "the peer refused the connection: %s", app.ErrorMessage)
	}
	return err
}
