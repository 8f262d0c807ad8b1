package gateway

import (
	"errors"
	"syscall"
	"time"

	"imroute/mesh/wire"
)

// A client may send and close its connection without waiting for any answer. What it has sent completely
// is processed. So the reader, which meets the end of the connection last, ends such a session.

// Abandoned reports whether the session has ended or its client has closed the connection. The node
// asks before each step of a login that could cost another client the id. The read goroutine may
// not have noticed yet: the whole process may just have woken from a pause.
//
// After true, the session has ended, unless frames that followed its login are still to be processed.
func (l *loginState) Abandoned() bool {
	if l.s.CloseCode() != wire.None {
		return true
	}
	if !l.s.conn.HungUp() {
		return false
	}
	late := time.AfterFunc(firstReadTime, func() { l.s.Close(wire.ConnectionLost, "connection ended") })
	defer late.Stop()
	l.firstRead.Wait()
	return true
}

// firstReadTime limits the wait for the reader of a connection that has ended. All input is there, but the
// reader may be stuck in writing a pong of WebSocket.
const firstReadTime = 2 * time.Second

// awaitRegistration holds back what the client has sent after its login. If that is the end of the
// session, as why says, it cancels the registration.
func (l *loginState) awaitRegistration(why *wire.Error) {
	if why != nil {
		l.s.Close(why.Code, why.Text)
	}
	l.firstRead.Done()
	l.registering.Wait()
}

// endAfterLogin returns why the session ends with what has followed its login, the frame f or err. It
// returns nil if the session goes on.
func endAfterLogin(f *wire.Frame, err error) *wire.Error {
	switch {
	case err == nil && f.Type == wire.TypeBye:
		return &wire.Error{Code: wire.Bye}
	case err != nil && !errors.Is(err, wire.ErrReadPast):
		return readEnd(err)
	}
	return nil
}

// writeClosedTime limits how long a session goes on after a write has shown that its client is gone.
const writeClosedTime = 15 * time.Second

// closeWrite reports whether the session outlives a write that has failed with err. From then on it drops
// its answers and writes no messages, while the reader goes through what is left in the socket.
func (w *writer) closeWrite(err error) bool {
	s := w.s
	s.mu.Lock()
	defer s.mu.Unlock()
	if !w.writeClosed && s.phase == open && (errors.Is(err, syscall.EPIPE) || errors.Is(err, syscall.ECONNRESET)) {
		w.writeClosed = true
		s.liveness.closeAtLocked(s.g.now()+writeClosedTime, wire.ConnectionLost)
	}
	return w.writeClosed
}
