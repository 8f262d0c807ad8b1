package guest

import (
	"context"
	"errors"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/netconn"
)

// pipeEnd has as much of a netconn.Stream as an itemStream uses.
type pipeEnd struct {
	netconn.Stream

	pipe net.Conn
}

func (p pipeEnd) Read(b []byte) (int, error)  { return p.pipe.Read(b) }
func (p pipeEnd) Write(b []byte) (int, error) { return p.pipe.Write(b) }
func (p pipeEnd) Abort()                      { _ = p.pipe.Close() }

// gatedNode answers no call until it is opened.
type gatedNode struct {
	calls atomic.Int32
	open  chan struct{}
}

// withStateStream runs a test against a node that answers each call with that call as the state. Only the call "quick"
// passes its gate.
func withStateStream(t *testing.T, test func(t *testing.T, s *stateStream, n *gatedNode, cut func() error)) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		s, n := newStateStream(pipeEnd{pipe: near}), &gatedNode{open: make(chan struct{})}
		var ends sync.WaitGroup
		defer ends.Wait()
		ends.Go(func() { _ = s.run() })
		ends.Go(func() { serveStateStream(pipeEnd{pipe: far}, n.answer) })
		defer far.Close()
		test(t, s, n, far.Close)
	})
}

func (n *gatedNode) answer(call []byte) []byte {
	if n.calls.Add(1); string(call) != "quick" {
		<-n.open
	}
	var a stateAnswer
	a.Result.Value = call
	answer, _ := wire.Marshal(&a)
	return answer
}

func wantEcho(t *testing.T, s *stateStream, call string) {
	var a stateAnswer
	if _, err := s.call(t.Context(), []byte(call), &a); err != nil || string(a.Result.Value) != call {
		t.Errorf("the call %q gets %q, %v", call, a.Result.Value, err)
	}
}

func wantFailure(ctx context.Context, t *testing.T, s *stateStream, wantSent bool, want error) {
	if sent, err := s.call(ctx, []byte("fails"), new(stateAnswer)); sent != wantSent || !errors.Is(err, want) {
		t.Errorf("the call was sent: %v, with the error %v; want %v and %v", sent, err, wantSent, want)
	}
}

func TestSlowStateCallDelaysNoOther(t *testing.T) {
	withStateStream(t, func(t *testing.T, s *stateStream, n *gatedNode, _ func() error) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		wantFailure(ctx, t, s, true, context.DeadlineExceeded)
		wantEcho(t, s, "quick")
		close(n.open)
		wantEcho(t, s, "after the late answer")
	})
}

func TestStateCallsAreBounded(t *testing.T) {
	withStateStream(t, func(t *testing.T, s *stateStream, n *gatedNode, _ func() error) {
		var callers sync.WaitGroup
		defer callers.Wait()
		defer close(n.open)
		for i := range 3 * sharedCallsAtOnce {
			callers.Go(func() { wantEcho(t, s, strconv.Itoa(i)) })
		}
		if synctest.Wait(); n.calls.Load() != sharedCallsAtOnce {
			t.Errorf("the node has %d calls at once", n.calls.Load())
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		wantFailure(ctx, t, s, false, context.DeadlineExceeded)
	})
}

func TestOnlyEarlierStateCallsAreInDoubtAfterACut(t *testing.T) {
	withStateStream(t, func(t *testing.T, s *stateStream, n *gatedNode, cut func() error) {
		defer close(n.open)
		var caller sync.WaitGroup
		caller.Go(func() { wantFailure(t.Context(), t, s, true, errStateStreamEnded) })
		synctest.Wait()
		_ = cut()
		caller.Wait()
		wantFailure(t.Context(), t, s, false, errStateStreamEnded)
	})
}

func TestUnreadableStateCallIsRefused(t *testing.T) {
	var a stateAnswer
	if err := wire.Unmarshal(new(guestConn).answerState([]byte("no CBOR")), &a); err != nil || a.Code != wire.BadRequest {
		t.Errorf("the answer is %+v, %v", a, err)
	}
}
