package mqtt

import (
	"cmp"
	"time"

	"imroute/node/internal/mqtt/packet"
	"imroute/node/internal/transport"
)

// A client of MQTT 3.1.1 cannot say how many messages it takes at once. Too many fill the socket of a slow
// device, so that the answer to its ping comes too late. Too few slow down a fast client that is far away.
// So its window follows what the client acknowledges in windowTime.
//
// A client that acknowledges in batches is late but not slow. So its pause does not count against its rate, and
// the window covers the pause too. One that waits for a full batch answers nothing, so silence widens the window.

const (
	// maxFlights limits the messages that wait for the client's acknowledgement, whatever it allows.
	maxFlights = 4096

	leastWindow  = 20 // also the first one
	windowTime   = time.Second
	windowGrowth = 4 // a window is at most so many times the flights that were measured

	// A full window doubles after a silence of windowGrowth times what the client needs for it, within these bounds.
	leastSilence = 3 * time.Second
	mostSilence  = time.Minute
)

// MaxWindow is the most that Config.Window can be.
const MaxWindow = maxFlights

// window limits the flights of a connection. Guarded by conn.mu.
type window struct {
	size   uint16
	adapts bool
	timing *timing // nil until a window that adapts has had leastWindow flights
}

// timing is what a window knows of the client's answers.
type timing struct {
	round
	answered time.Time     // the last answer, or the start of the round
	gap      time.Duration // before the last answer
	waits    time.Time     // since when the client has a full window, and is silent
	look     *time.Timer   // not nil while lookAtWindow is due

	lastAhead int           // of the previous round
	lastTook  time.Duration // likewise
	delay     time.Duration // that the client takes for a flight, however many there are; 0: none is known
}

// round is the measurement of one flight.
type round struct {
	id       uint16 // 0: no flight is being timed
	began    time.Time
	ahead    int           // flights when it was written, itself included
	peak     int           // the most flights since
	ends     int           // flights that have ended since
	pause    time.Duration // the longest time without an answer
	twoSteps bool          // some flight had QoS 2, so later ones may end before it
}

// newWindow returns the window for a CONNECT. fixed is Config.Window.
func newWindow(hello *packet.Connect, fixed int) window {
	switch {
	case hello.Version == packet.V5:
		return window{size: min(cmp.Or(hello.ReceiveMaximum, maxFlights), maxFlights)}
	case fixed > 0:
		return window{size: uint16(fixed)}
	}
	return window{size: leastWindow, adapts: true}
}

func (w *window) full(flights int) bool { return flights >= int(w.size) }

// sent records a new flight, which is the last of so many. One flight at a time is timed, and only after
// a queue, so most clients cost no look at the clock.
func (w *window) sent(id uint16, flights int) {
	if !w.adapts || flights < leastWindow {
		return
	}
	if w.timing == nil {
		w.timing = new(timing)
	}
	t := w.timing
	t.waits = time.Now()
	if t.id == 0 {
		t.round = round{id: id, began: t.waits, ahead: flights}
		t.answered = t.waits
	}
	t.peak = max(t.peak, flights)
}

func (t *timing) recordAnswer() {
	now := time.Now()
	t.gap = now.Sub(t.answered)
	t.pause = max(t.pause, t.gap)
	t.answered, t.waits = now, now
}

// received records a PUBREC. A slow device sends these one by one, and then all its PUBCOMPs at once.
func (w *window) received() {
	if t := w.timing; t != nil {
		t.recordAnswer()
		t.twoSteps = true
	}
}

// ended records the end of a flight.
func (w *window) ended(id uint16) {
	t := w.timing
	if t == nil || !w.adapts {
		return
	}
	t.recordAnswer()
	t.ends++
	if id != t.id {
		return
	}
	t.id = 0
	if t.ends > t.ahead && !t.twoSteps { // it was overtaken, so the client reads on while it works
		w.size, w.adapts = maxFlights, false
		return
	}
	took := t.answered.Sub(t.began)
	t.recordDelay(took)
	busy := max(took-max(t.pause, t.delay), time.Millisecond)
	rate := float64(t.ahead-1) / busy.Seconds()
	size := min(rate*(windowTime+t.pause).Seconds(), float64(windowGrowth*t.peak))
	if busy <= windowTime { // a quick answer to a short queue says nothing against a long one
		size = max(size, float64(w.size))
	}
	w.size = uint16(min(max(size, leastWindow), maxFlights))
}

// recordDelay recognises a client that works on all its messages at once: far more of them take no longer.
func (t *timing) recordDelay(took time.Duration) {
	similar := func(d time.Duration) bool { return (took - d).Abs() < took/8 }
	switch {
	case similar(t.lastTook) && 2*max(t.ahead, t.lastAhead) >= 3*min(t.ahead, t.lastAhead):
		t.delay = took
	case !similar(t.delay):
		t.delay = 0
	}
	t.lastAhead, t.lastTook = t.ahead, took
}

// widenIfSilent doubles a full window if the client seems to wait for more. With underWay, it lacks some bytes.
func (w *window) widenIfSilent(underWay bool) {
	t := w.timing
	needed := time.Duration(w.size) * min(t.gap, mostSilence)
	switch {
	case underWay:
		t.waits = time.Now()
	case time.Since(t.waits) >= min(max(windowGrowth*needed, leastSilence), mostSilence):
		w.size = min(2*w.size, maxFlights)
	}
}

var _ transport.Windowed = (*conn)(nil)

// FixedWindow implements transport.Windowed.
func (c *conn) FixedWindow() bool { return c.version == packet.V5 || c.server.Window > 0 }

// watchWindowLocked is for a message that has to wait.
func (c *conn) watchWindowLocked() {
	w := &c.out.window
	if !w.adapts || w.size == maxFlights || !w.full(len(c.out.flights)) {
		return
	}
	if w.timing == nil { // the flights are those of a former connection
		w.timing = &timing{answered: time.Now(), waits: time.Now()}
	}
	if w.timing.look == nil {
		w.timing.look = time.AfterFunc(windowTime, c.lookAtWindow)
	}
}

// lookAtWindow lets the writer try again. That asks for the next look if the window is still full.
func (c *conn) lookAtWindow() {
	_, waiting := c.stream.Progress()
	c.mu.Lock()
	w := &c.out.window
	w.timing.look = nil
	if w.full(len(c.out.flights)) {
		w.widenIfSilent(waiting > 0)
	}
	c.mu.Unlock()
	c.host.Resume()
}

func (c *conn) stopWatchingWindow() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if t := c.out.window.timing; t != nil && t.look != nil {
		t.look.Stop()
	}
}
