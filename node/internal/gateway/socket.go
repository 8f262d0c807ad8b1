package gateway

import (
	"math"
	"runtime"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/transport/direct"
)

// socket is the output of a session with a connection of its own, and that session as its transport sees it.
//
// Only the writer writes to the connection. wakeLocked starts a goroutine as the writer when there is something to
// write, and that ends when there is nothing left; direct.go spares a lone frame the goroutine. writer.writing says
// whether a writer exists. When the session closes, the writer, or a last one, marks it as fenced. Then writing stays
// true, so that no other writer follows.
type socket struct {
	s     *Session
	ended func() // precedes the fence

	// Guarded by Session.mu.
	writeBy time.Time // the connection's write deadline
	backlog backlog
	rhythm  direct.Rhythm
	spills  bool // see burst.go
}

// A socket shares no limit with other sessions but the reserve, and has a timer and a writer of its own.

func (*socket) hasRoomLocked(bool) bool                   { return true }
func (*socket) reserveLocked(int, *wire.Shared)           {}
func (*socket) recountLocked()                            {}
func (*socket) chunkFor(q *queue, size int) *chunk        { return q.room(size) }
func (*socket) answerAtOnceLocked(*wire.Frame) bool       { return false }
func (*socket) answersOvertake() bool                     { return false }
func (*socket) needsTimerLocked(time.Duration) bool       { return true }
func (*socket) dropLocked(due []receipt) []receipt        { return due }
func (o *socket) wakeTogetherLocked(cork *ownership.Cork) { o.s.writer.wakeOrHoldLocked(cork) }
func (o *socket) hasMessagesLocked() bool                 { return !o.s.writer.dlv.empty() }
func (o *socket) encode(c *chunk, epoch wire.Epoch)       { c.encode(o.s.conn, epoch) }

func (o *socket) release(missed []*ownership.Multicast, gap bool) bool {
	return o.s.replayer.release(missed, gap)
}

// Dismiss implements transport.Session, together with Heard and MayGoOn.
func (o *socket) Dismiss() { o.s.Close(wire.Busy, textDismissed) }

func (o *socket) wakeLocked() {
	s := o.s
	if s.writer.writing || !s.closing && !s.writer.hasAnswersLocked() && !s.writer.deliverableLocked() {
		return
	}
	s.writer.writing = true
	s.g.wg.Add(1) // safe: the read goroutine still counts, and waits for the last writer
	go o.writeLoop()
}

func (o *socket) takeLocked() (*chunk, []receipt) {
	c := o.s.writer.dlv.take()
	return c, o.s.writer.expireTakenLocked(c)
}

// writeLoop writes control frames first, so that welcome precedes messages. Then the two queues take turns, so that
// neither starves the other.
func (o *socket) writeLoop() {
	s := o.s
	defer s.g.wg.Done()
	growStack()
	runtime.Gosched() // other goroutines may add frames to the same write
	for {
		o.write(answers, s.writer.takeAnswers(math.MaxInt))
		if s.carrier != nil {
			s.carrier.writeBatch()
		}
		if !o.writeMessages() {
			return
		}
	}
}

// growStack gives a new writer the stack that a write needs. The runtime would otherwise do that
// right above the system call, where it has many more frames to move.
//
//go:noinline
func growStack() {
	var room [1536]byte
	runtime.KeepAlive(&room)
}

// writeMessages writes one chunk of deliver frames, if there is one and the lease holds. It returns
// false when this writer has ended.
func (o *socket) writeMessages() bool {
	s := o.s
	s.mu.Lock()
	switch {
	case s.closing:
		s.mu.Unlock()
		s.finish()
		return false
	case !s.writer.deliverableLocked():
		s.writer.writing = s.writer.hasAnswersLocked()
		goOn := s.writer.writing
		s.mu.Unlock()
		return goOn
	case !s.writer.welcomed && !s.writer.ctl.empty(): // welcome was queued meanwhile, and goes first
		s.mu.Unlock()
		return true
	}
	s.writer.welcomed = true
	s.mu.Unlock()
	c, leased := s.writer.takeMessages(math.MaxInt)
	if !leased {
		return s.writer.park()
	}
	o.write(messages, c)
	return true
}

// write writes a chunk that was taken, which may be nil.
func (o *socket) write(what load, c *chunk) {
	touched, err := o.s.conn.write(c)
	o.wrote(what, c, touched, err)
}

// wrote ends the write of a chunk, which may be nil.
func (o *socket) wrote(what load, c *chunk, touched int, err error) {
	switch {
	case c == nil:
	case what == answers:
		o.s.writer.answered(c, touched, err)
	default:
		o.s.writer.written(c, touched, err)
	}
	o.s.writer.writeFailed(err)
}

func (o *socket) beforeFence() {
	if c := o.s.carrier; c != nil {
		c.end()
	}
	o.ended()
}

func (o *socket) hangUp() {
	s := o.s
	s.conn.Release()
	if o.flushFinal() {
		s.conn.Linger(s.code, s.g.cfg.kickTimeout)
	}
	s.conn.Close()
	s.g.st.Connections.Add(-1)
}

// flushFinal writes the control frames that are left, and why the session ends. The session is
// fenced, so the read goroutine may write. flushFinal reports whether the client can have received
// the frames.
func (o *socket) flushFinal() bool {
	s := o.s
	s.mu.Lock() // late answers still look at the queue
	left := s.writer.ctl
	s.writer.ctl = queue{}
	s.mu.Unlock()
	defer func() {
		for _, c := range left.chunks {
			c.release()
		}
	}()
	if s.code == wire.ConnectionLost || !s.conn.Writable() {
		return false
	}
	s.mu.Lock()
	s.writer.sending, o.writeBy = farewell, time.Now().Add(s.g.cfg.kickTimeout)
	s.conn.SetWriteDeadline(o.writeBy)
	s.mu.Unlock()
	if f := s.g.kickFrame(s.code, s.text, s.Transport()); f != nil {
		_ = left.add(s.conn.Codec, f) // fails only for a protocol that has no such packet
	}
	for _, c := range left.chunks {
		if _, err := s.conn.write(c); err != nil {
			return false
		}
	}
	return true
}
