package guest

import (
	"context"
	"io"
	"net"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/netconn"
	"imroute/node/internal/transport/handover"
	"imroute/node/textfile"
)

// A call for the state of an id is larger than a request may be. So it has a stream of its own, which carries the call
// and then a stateAnswer.

type stateAnswer struct {
	Result handover.StateResult `cbor:"1,keyasint"`
	Code   wire.Code            `cbor:"2,keyasint,omitempty"` // of an error
	Text   string               `cbor:"3,keyasint,omitempty"`
}

// stateWait is longer than a node takes to answer or give up.
const stateWait = 30 * time.Second

// A node has each call and each answer in memory while its stream lasts. So a guest makes only some calls at a time that
// may carry a large value.
const (
	smallCall        = 16 << 10
	largeCallsAtOnce = 64
)

// State asks the next host if the guest leaves its host meanwhile. The store recognizes a save that it has taken.
func (g programHost) State(ctx context.Context, call *handover.StateCall) (handover.StateResult, error) {
	ctx, cancel := context.WithTimeout(ctx, stateWait)
	defer cancel()
	if call.Step == handover.LoadState || call.Size() > smallCall {
		select {
		case g.largeCalls <- struct{}{}:
			defer func() { <-g.largeCalls }()
		case <-ctx.Done():
			return handover.StateResult{}, wire.Errorf(wire.Overloaded, "too many states of this program wait for its node")
		}
	}
	for inDoubt := false; ; {
		var a stateAnswer
		host, err := g.await(ctx)
		if err == nil {
			var sent bool
			sent, err = host.callState(ctx, call, &a)
			if inDoubt = inDoubt || sent && err != nil; err != nil && ctx.Err() == nil && host.isLeaving() && clock.Sleep(ctx, repeat) {
				continue
			}
		}
		if err == nil && a.Code != wire.None {
			err = &wire.Error{Code: a.Code, Text: a.Text}
		}
		switch {
		case err == nil:
			return a.Result, nil
		case inDoubt:
			return a.Result, wire.Errorf(wire.Unknown, "the node did not answer: %v", err)
		default:
			return a.Result, wire.ErrorOf(err, wire.Unavailable)
		}
	}
}

// callState reports whether the node may have got the call.
func (v *visit) callState(ctx context.Context, call *handover.StateCall, a *stateAnswer) (sent bool, _ error) {
	conn, err := v.open(ctx, request{State: true}, false)
	if err != nil {
		return false, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })()
	if err := writeWhole(conn, call); err != nil {
		return true, err
	}
	return true, readWhole(conn, a)
}

func (v *guestConn) serveState(conn net.Conn) {
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(stateWait))
	var call handover.StateCall
	if readWhole(conn, &call) != nil {
		return
	}
	result, err := v.host.State(v.conn.Context(), &call)
	a := stateAnswer{Result: result}
	if err != nil {
		why := wire.ErrorOf(err, wire.Unknown)
		a.Code, a.Text = why.Code, why.Text
	}
	_ = writeWhole(conn, &a) // the guest notices a failure
}

// writeWhole sends a value, and ends that direction of the stream.
func writeWhole(conn net.Conn, v any) error {
	b, err := wire.Marshal(v)
	if err != nil {
		return err
	}
	if _, err := conn.Write(b); err != nil {
		return err
	}
	return conn.(netconn.HalfCloser).CloseWrite()
}

func readWhole(conn net.Conn, v any) error {
	b, err := io.ReadAll(textfile.NewItemReader(conn, maxReply))
	if err != nil {
		return err
	}
	return wire.Unmarshal(b, v)
}
