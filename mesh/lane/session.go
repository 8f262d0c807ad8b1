package lane

import (
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
)

// Session is one end of a lane. Its methods are safe for concurrent use.
//
// Lock order: mu, then attachment.mu or Group.mu. While a Session holds a lock, it calls no method of its Handler
// except Clock and Resend. It also does no I/O then, except in tryDirectLocked, which never blocks.
type Session struct {
	// Fixed after construction.
	cfg  Config
	id   uint64        // random: a new Session in the same process is a stranger to the peer, too
	wake chan struct{} // one token for a writer that set idle

	// Kept belongs to the Handler, which may store anything here.
	Kept any

	closeOnce sync.Once

	// Owned by the running attachment, and by Close after the last attachment ended.
	peer peerState
	fwd  wire.Forward // reused for calls of the Handler

	settled    atomic.Uint64 // see Settled
	lastResent uint64        // see settle; owned like peer

	mu         sync.Mutex
	closed     bool
	cur        *attachment // the newest, or nil
	msgs       sendLog
	statuses   sendLog
	defs       definitions
	nack       uint64 // newest refusal in statuses
	lastAnswer uint64 // newest message with a ReRef
	taken      taken
	idle       bool        // the writer waits for wake or for its timer
	idleWriter *attachment // whose writer set idle last; nil after that writer ended
	idleBytes  int         // of the unwritten records, while idle is set
	role       role        // see direct.go
	stats      Stats
	oldest     uint64    // the message without an ack that Waiting saw first
	seen       time.Time // when Waiting saw it
}

// peerState is what this side knows of the peer's session.
type peerState struct {
	id      uint64
	process uint64
	knewUs  bool // the peer has read our resume record; if it no longer knows us, it has restarted
	resumed bool // this side has read the peer's resume: message and status are valid

	message, status uint64 // highest numbers taken from the peer
	nacked          uint64 // highest message of this side that the peer refused

	slots []*known
	clock wire.PeerClock
}

// taken is the state of the receiving side that the writer acknowledges.
type taken struct {
	message, status uint64 // received and handled
	bytes           int    // received since the last ack
	due             bool   // an ack must not wait any longer
	armed           bool   // the ack timer runs

	ackedMessage, ackedStatus uint64 // acknowledged on this stream

	// An ack must follow the refusals that it covers. While refusals wait, heldMessage is the
	// highest message that can be acknowledged once the refusal heldNack is written.
	held        bool
	heldMessage uint64
	heldNack    uint64
}

// New makes a session. It starts no goroutine.
func New(cfg Config) (*Session, error) {
	if err := cfg.complete(); err != nil {
		return nil, err
	}
	cfg.Logger = cfg.Logger.With("peer", cfg.Peer, "lane", cfg.Lane)
	chunk := min(maxChunkBytes, cfg.QueueBytes/16)
	return &Session{
		cfg:      cfg,
		id:       wire.NewID(),
		wake:     make(chan struct{}, 1),
		msgs:     sendLog{chunkBytes: chunk},
		statuses: sendLog{chunkBytes: chunk},
	}, nil
}

// Peer is the node on the other side.
func (s *Session) Peer() wire.NodeID { return s.cfg.Peer }

// Send queues a copy of m, whether or not a stream is attached. It returns the sequence number,
// which begins at 1. Send never blocks. c is the conversation of m, or nil.
//
// Errors: ErrOverloaded (the queue is full: try again after Acked), ErrTooLarge (the message can
// never be sent), ErrClosed.
func (s *Session) Send(m *wire.Forward, c *Context) (seq uint64, err error) {
	due := *m
	due.LeftMS = s.deadline(m.LeftMS)
	m = &due
	size := headBytes + shortFixed + wire.ForwardSize(m)
	large := len(m.Payload) > s.cfg.MaxPayload || m.Bytes() > s.cfg.MaxPayload+besidePayload
	if large || !m.NamesFit() || size > s.cfg.QueueBytes {
		return 0, ErrTooLarge
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return 0, ErrClosed
	}
	if s.msgs.bytes+size > s.cfg.QueueBytes {
		return 0, ErrOverloaded
	}
	kind, slot := s.defs.place(s, c, m, s.msgs.last+1, s.msgs.acked)
	rec := appendMessage(s.msgs.room(size)[:headBytes], kind, slot, m)
	putHead(rec, kind, len(rec)-headBytes)
	if kind == kindShort {
		s.stats.Short++
	}
	seq = s.msgs.commit(len(rec))
	if m.Re != 0 && m.Ack == wire.AckNone {
		s.lastAnswer = seq
	}
	s.queuedLocked(len(rec))
	return seq, nil
}

// HoldsAnswers reports whether the peer may lack an answer that gets no receipt. Only the lane has a copy of it.
func (s *Session) HoldsAnswers() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.lastAnswer > s.msgs.acked
}

// Say queues the late result of an accepted message. st.Seq must be 0, and st.MissedIDs must fit:
// see wire.Missed.Fit. Say never blocks and keeps nothing of st. If the peer lets twice QueueBytes
// of statuses pile up, Say drops the result. The sender then gives up after its time-out.
func (s *Session) Say(st *wire.Status) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || s.statusesFullLocked() {
		s.stats.StatusDrops++
		return
	}
	n := s.queueStatusLocked(st)
	if s.cur != nil {
		s.cur.checkStatusesLocked()
	}
	s.queuedLocked(n)
}

// statusesFullLocked reports that no status may be added. A stream ends at a lower limit, so only a
// peer that attaches again and again without taking statuses reaches this one.
func (s *Session) statusesFullLocked() bool { return s.statuses.bytes >= 2*s.cfg.QueueBytes }

// queueStatusLocked returns the size of the record.
func (s *Session) queueStatusLocked(st *wire.Status) int {
	rec := wire.AppendStatus(s.statuses.room(headBytes + wire.StatusSize(st))[:headBytes], st)
	putHead(rec, kindStatus, len(rec)-headBytes)
	s.statuses.commit(len(rec))
	return len(rec)
}

func (s *Session) wakeLocked() {
	if s.idle {
		s.idle = false
		s.wake <- struct{}{} // never blocks: a writer sets idle only after it took the last token
	}
}

// Stats returns a copy of the counters.
func (s *Session) Stats() Stats {
	s.mu.Lock()
	defer s.mu.Unlock()
	st := s.stats
	st.QueuedBytes, st.StatusBytes = s.msgs.bytes, s.statuses.bytes
	st.LastSeq, st.AckedSeq = s.msgs.last, s.msgs.acked
	return st
}

// Waiting tells for how long the same message has been the oldest one without an ack. The time
// counts from the first call that found the message.
func (s *Session) Waiting() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch next := s.msgs.acked + 1; {
	case next > s.msgs.last:
		s.oldest = 0
	case next != s.oldest:
		s.oldest, s.seen = next, time.Now()
	default:
		return time.Since(s.seen)
	}
	return 0
}

// Close ends the session and its stream. It returns when no goroutine of the session runs any more,
// and after Lost was called for each message with unknown fate. Further calls wait for the first.
func (s *Session) Close() error {
	s.closeOnce.Do(func() {
		s.mu.Lock()
		s.closed = true
		cur := s.cur
		s.mu.Unlock()
		if cur != nil {
			cur.stop(ErrClosed)
			<-cur.ended
		}
		s.lose(false)
	})
	return nil
}

// lose reports all unacknowledged messages as lost and drops all statuses. With newProcess, a Resender
// may keep some of the messages. No writer may run.
func (s *Session) lose(newProcess bool) {
	s.mu.Lock()
	acked, sent := s.msgs.acked, s.msgs.sentEver
	messages, statuses := s.msgs.detach(), s.statuses.detach()
	defs := s.defs
	s.defs = definitions{ids: defs.ids}
	var resent map[uint64]bool
	if r, ok := s.cfg.Handler.(Resender); ok && newProcess {
		resent = s.resendLocked(r, messages, max(acked, s.peer.nacked), sent)
	}
	s.mu.Unlock()

	if s.peer.nacked > acked { // the peer also took all messages before the refused one
		acked = s.peer.nacked
		s.cfg.Handler.Acked(s, acked)
	}
	each(messages, acked, func(seq uint64, kind byte, body []byte) {
		if resent[seq] {
			return
		}
		if err := defs.decodeKept(kind, body, &s.fwd); err != nil { // memory was overwritten
			s.cfg.Logger.Error("a queued message cannot be read", "seq", seq, "err", err)
		}
		remaining(&s.fwd, s.millis())
		s.cfg.Handler.Lost(s, seq, &s.fwd, seq <= sent)
	})
	release(messages)
	release(statuses)
	s.fwd = wire.Forward{}

	s.mu.Lock()
	s.settle(s.msgs.acked)
	s.mu.Unlock()
}

// Settled is a message number. The Handler knows the fate of all messages up to this number: taken,
// refused or lost.
func (s *Session) Settled() uint64 { return s.settled.Load() }

// settle advances Settled, but not before all resent messages are acknowledged: callers may wait for their former numbers.
func (s *Session) settle(acked uint64) {
	if acked >= s.lastResent {
		s.settled.Store(acked)
	}
}
