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

// A call for the state of an id is larger than a request may be. A load or a large save has a stream of its own, which
// carries the call and then a stateAnswer. The others share one: see state_stream.go.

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
	large := call.Step == handover.LoadState || call.Size() > smallCall
	if large {
		select {
		case g.largeCalls <- struct{}{}:
			defer func() { <-g.largeCalls }()
		case <-ctx.Done():
			return handover.StateResult{}, wire.Errorf(wire.Overloaded, "too many states of this program wait for its node")
		}
	}
	encoded, err := wire.Marshal(call)
	if err != nil {
		return handover.StateResult{}, wire.ErrorOf(err, wire.BadRequest)
	}
	for inDoubt := false; ; {
		var a stateAnswer
		host, err := g.await(ctx)
		if err == nil {
			var sent bool
			sent, err = host.callState(ctx, encoded, large, &a)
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
func (v *visit) callState(ctx context.Context, call []byte, large bool, a *stateAnswer) (sent bool, _ error) {
	if v.states != nil && !large {
		return v.states.call(ctx, call, a)
	}
	conn, err := v.open(ctx, request{State: true}, false)
	if err != nil {
		return false, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })()
	if err := writeWhole(conn, call); err != nil {
		return true, err
	}
	answer, err := readWhole(conn)
	if err != nil {
		return true, err
	}
	return true, wire.Unmarshal(answer, a)
}

func (v *guestConn) serveState(conn net.Conn) {
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(stateWait))
	if call, err := readWhole(conn); err == nil {
		_ = writeWhole(conn, v.answerState(call)) // the guest notices a failure
	}
}

// answerState takes an encoded handover.StateCall, and returns the encoded stateAnswer.
func (v *guestConn) answerState(encoded []byte) []byte {
	var call handover.StateCall
	var a stateAnswer
	err := wire.Unmarshal(encoded, &call)
	if err != nil {
		err = wire.Errorf(wire.BadRequest, "the node cannot read this call for a state: %v", err)
	} else {
		a.Result, err = v.host.State(v.conn.Context(), &call)
	}
	if err != nil {
		why := wire.ErrorOf(err, wire.Unknown)
		a.Code, a.Text = why.Code, why.Text
	}
	answer, _ := wire.Marshal(&a) // CBOR can represent all its fields
	return answer
}

// writeWhole also ends that direction of the stream.
func writeWhole(conn net.Conn, b []byte) error {
	if _, err := conn.Write(b); err != nil {
		return err
	}
	return conn.(netconn.HalfCloser).CloseWrite()
}

func readWhole(conn net.Conn) ([]byte, error) {
	return io.ReadAll(textfile.NewItemReader(conn, maxReply))
}
