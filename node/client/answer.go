package client

import "time"

// A frozen process or a pulled cable closes no connection. An idle Client notices when its regular ping
// gets no answer. A Client that waits for results pings the node sooner.
const (
	askAfter     = time.Second     // of silence while a result is awaited: ping
	answerWithin = 2 * time.Second // of silence after that ping: the node is suspected
	// slowestWay is the assumed speed of a slow line in bytes a second. The ping queues behind what
	// was written before, so the node gets that much more time.
	slowestWay = 32 << 10
)

// answerTimesLocked returns when to ping because a result is overdue, and when to suspect the node
// because the pong is overdue too. heard is when the node was heard last.
func (c *Client) answerTimesLocked(s *session, heard int64) (ask, suspect int64) {
	if c.inFlight.asked == 0 || s.dead {
		return never, never
	}
	since := max(c.askingSince, s.since, heard, s.busyUntil.Load())
	if s.pinged <= since {
		return since + int64(askAfter), never
	}
	return never, s.pinged + int64(answerWithin) + s.onTheWay()
}

// slowTransfer is the time from which on one frame or one write shows that the line is slow.
const slowTransfer = int64(time.Second)

// wasSlow reports whether a slow transfer was under way when the node was heard last. Silence is then
// more likely a stall of the line, and another connection would have to start the transfer again.
func (s *session) wasSlow(heard int64) bool {
	crept := s.crept.Load()
	return heard-s.framed.Load() >= slowTransfer || crept != 0 && heard-crept < int64(s.idle/3)
}

// pongs are those that have followed one write.
type pongs struct {
	wrote, first int64 // times of Client.now
}

// notePong measures the round trip, and finds out whether an upload is slow: the node sends pongs for
// as long as bytes arrive.
func (s *session) notePong() {
	wrote, heard := s.wrote.Load(), s.heard.Load()
	asked := s.asked.Swap(0)
	if asked != 0 {
		s.lag.Store(max(heard-asked, 0))
	}
	// The answer to a ping may arrive before its writer has set wrote.
	if asked != 0 || s.pongs.first == 0 || s.pongs.wrote != wrote {
		s.pongs = pongs{wrote, heard}
	} else if heard-s.pongs.first >= slowTransfer {
		s.crept.Store(heard)
	}
}

// onTheWay returns how many nanoseconds the ping may wait behind earlier bytes.
func (s *session) onTheWay() int64 { return s.ahead * int64(time.Second) / slowestWay }

// askLocked notes whether results are awaited. It wakes the loop only when that begins, not for
// every message.
func (c *Client) askLocked(asking bool) {
	if asking && !c.asking {
		c.askingSince = c.now()
		c.poke()
	}
	c.asking = asking
}

// wroteLocked counts the bytes that the node may not have received.
func (s *session) wroteLocked(n int) {
	if heard := s.heard.Load(); heard != s.heardAt {
		s.heardAt, s.unheard = heard, 0
	}
	s.unheard += int64(n)
}
