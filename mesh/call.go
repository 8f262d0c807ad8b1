package mesh

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/quic-go/quic-go"

	"imroute/mesh/wire"
)

const (
	// callUrgency lets calls overtake the lanes on their connection (0 to 7, lower first, 3 by
	// default).
	callUrgency = 1
	// callSlack keeps this side from giving up before the caller does.
	callSlack = 100 * time.Millisecond
)

// connFor chooses the connection for a kind of call.
func connFor(kind wire.CallKind) connKind {
	switch kind {
	case wire.CallConfirm, wire.CallRenew, wire.CallRevoke, wire.CallProbe, wire.CallHash, wire.CallClock, wire.CallGone:
		return kindRaft
	}
	return kindData
}

// Call sends a request to a member and waits for the answer. The caller owns the answer. Call does
// not keep req. A call to this node itself runs the handler directly. Without a deadline in ctx, a
// call takes at most 5 s. A page of the store that keeps arriving may outlast the deadline.
//
// Errors:
//
//   - *wire.Error is the other handler's answer, or TooLarge or Overloaded.
//   - ErrNotMember: the request was not sent.
//   - ErrUnreachable: the request may have taken effect.
//   - The error of ctx is wrapped. The request may have taken effect.
func (m *Mesh) Call(ctx context.Context, to wire.NodeID, kind wire.CallKind, req []byte) ([]byte, error) {
	if len(req) > m.limits.maxMessage {
		return nil, tooLarge(len(req), m.limits.maxMessage)
	}
	if m.ctx.Err() != nil {
		return nil, ErrClosed
	}
	if _, ok := ctx.Deadline(); !ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, m.limits.callTimeout)
		defer cancel()
	}
	if to == m.self {
		return m.callSelf(ctx, kind, req)
	}
	p, err := m.memberOrErr(to)
	if err != nil {
		return nil, err
	}
	l, st, err := p.openStream(ctx, connFor(kind))
	if err != nil {
		return nil, m.callFailed(ctx, to, false, err)
	}
	l.active.Add(1)
	defer l.active.Add(-1)
	answer, err := m.ask(ctx, st, kind, req)
	if err == nil {
		return answer, nil
	}
	resetStream(st)
	if remote, ok := errors.AsType[*wire.Error](err); ok {
		return nil, remote
	}
	if cause := context.Cause(l.conn.Context()); cause != nil {
		err = closedBecause(cause)
	}
	return nil, m.callFailed(ctx, to, true, err)
}

// callFailed chooses the type of an error that happened on the way.
func (m *Mesh) callFailed(ctx context.Context, to wire.NodeID, sent bool, err error) error {
	switch {
	case m.ctx.Err() != nil:
		return ErrClosed
	case ctx.Err() != nil:
		return fmt.Errorf("call to node %v: %w", to, ctx.Err())
	case errors.Is(err, os.ErrDeadlineExceeded): // the stream's deadline came a moment before that of ctx
		return fmt.Errorf("call to node %v: %w", to, context.DeadlineExceeded)
	}
	if sent {
		err = fmt.Errorf("the connection broke before the answer came: %w", err)
	}
	return fmt.Errorf("%w (%v): %w", ErrUnreachable, to, err)
}

// openStream opens a stream on the peer's connection of a kind.
func (p *peer) openStream(ctx context.Context, kind connKind) (*link, *quic.Stream, error) {
	if kind >= kinds {
		return p.openOnDemand(ctx, &p.onDemand[kind-kinds], kind)
	}
	for {
		l, err := p.slots[kind].get(ctx)
		if err != nil {
			return nil, nil, err
		}
		st, err := l.conn.OpenStreamSync(ctx)
		if err == nil {
			return l, st, nil
		}
		if l.conn.Context().Err() == nil {
			return nil, nil, err
		}
		p.slots[kind].lost(l) // nothing was sent, so the next connection will do
	}
}

func (m *Mesh) ask(ctx context.Context, st *quic.Stream, kind wire.CallKind, req []byte) ([]byte, error) {
	st.SetPriority(callUrgency, true)
	deadline, _ := ctx.Deadline()
	_ = st.SetDeadline(deadline)
	page := &progressReader{st: st}
	stop := context.AfterFunc(ctx, func() {
		if !page.begun.Load() || !errors.Is(ctx.Err(), context.DeadlineExceeded) {
			resetStream(st)
		}
	})
	defer stop()
	left := min(max(time.Until(deadline), time.Millisecond), maxCallTimeout).Milliseconds()
	head := binary.BigEndian.AppendUint32([]byte{streamCall, byte(kind)}, uint32(left))
	if err := writeBlock(st, req, head...); err != nil {
		// The peer may refuse a request before it has read all of it. Then there is an answer to
		// read.
		if _, reset := errors.AsType[*quic.StreamError](err); !reset {
			return nil, err
		}
	}
	_ = st.Close()
	if readsStore(kind) {
		return readAnswer(page, m.limits.maxMessage)
	}
	return readAnswer(st, m.limits.maxMessage)
}

// readAnswer reads what writeAnswer wrote. A refusal is a *wire.Error.
func readAnswer(r io.Reader, limit int) ([]byte, error) {
	var code [2]byte
	if _, err := io.ReadFull(r, code[:]); err != nil {
		return nil, noEOF(err)
	}
	answer, err := readBlock(r, limit)
	if code := wire.Code(binary.BigEndian.Uint16(code[:])); err == nil && code != wire.OK {
		return nil, &wire.Error{Code: code, Text: string(answer)}
	}
	return answer, err
}

// writeAnswer writes an answer, or the code and the text of err. It resets the stream and returns
// false if that fails.
func writeAnswer(st *quic.Stream, answer []byte, err error) bool {
	code := wire.OK
	if err != nil {
		e := wire.ErrorOf(err, wire.Internal)
		code, answer = e.Code, []byte(e.Text)
	}
	if err := writeBlock(progressWriter{st}, answer, byte(code>>8), byte(code)); err != nil {
		resetStream(st)
		return false
	}
	return true
}

func (m *Mesh) callSelf(ctx context.Context, kind wire.CallKind, req []byte) ([]byte, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stop := context.AfterFunc(m.ctx, func() { cancel(ErrClosed) })
	defer stop()
	answer, err := m.handle(ctx, m.self, kind, req)
	if err != nil {
		if ctx.Err() != nil {
			return nil, m.callFailed(ctx, m.self, true, err)
		}
		return nil, err
	}
	return bytes.Clone(answer), nil
}

// handle runs the handler of a call. Its errors are *wire.Error.
func (m *Mesh) handle(ctx context.Context, from wire.NodeID, kind wire.CallKind, req []byte) ([]byte, error) {
	h := m.handlers[kind]
	if h == nil {
		return nil, wire.Errorf(wire.Refused, "this node does not answer calls of kind %d: is its version older?", kind)
	}
	answer, err := h(ctx, from, req)
	if err != nil {
		return nil, wire.ErrorOf(err, wire.Internal)
	}
	if len(answer) > m.limits.maxMessage {
		return nil, tooLarge(len(answer), m.limits.maxMessage)
	}
	return answer, nil
}

// serveCall reads a call of the peer, runs its handler and writes the answer.
func (p *peer) serveCall(st *quic.Stream) {
	st.SetPriority(callUrgency, true)
	var head [5]byte                                    // kind and time-out
	if _, err := io.ReadFull(st, head[:]); err != nil { // the deadline of serveStream still holds
		resetStream(st)
		return
	}
	timeout := min(time.Duration(binary.BigEndian.Uint32(head[1:]))*time.Millisecond, maxCallTimeout)
	deadline := time.Now().Add(timeout + callSlack)
	_ = st.SetDeadline(deadline)
	// The stream's context ends when the caller gives up, and when the connection breaks.
	ctx, cancel := context.WithDeadline(st.Context(), deadline)
	defer cancel()

	answer, err := p.answer(ctx, st, wire.CallKind(head[0]))
	if err != nil {
		st.CancelRead(1) // the rest of the request
	}
	if writeAnswer(st, answer, err) {
		_ = st.Close()
		st.CancelRead(0)
	}
}

func (p *peer) answer(ctx context.Context, st *quic.Stream, kind wire.CallKind) ([]byte, error) {
	places := p.calls
	if kind == wire.CallRenew || kind == wire.CallConfirm {
		places = p.leases
	}
	select {
	case places <- struct{}{}:
		defer func() { <-places }()
	default:
		return nil, wire.Errorf(wire.Overloaded, "%d calls of this node are in progress", cap(places))
	}
	req, err := readBlock(st, p.m.limits.maxMessage)
	if err != nil {
		return nil, err
	}
	return p.m.handle(ctx, p.id, kind, req)
}
