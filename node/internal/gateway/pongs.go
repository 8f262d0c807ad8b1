package gateway

import (
	"time"

	"imroute/mesh/wire"
)

// Pongs are most of the work for idle sessions. Writing one would double the stack of the session's reader,
// and starting a writer costs more than the write. So one goroutine writes the pongs of all sessions, within
// the budget of direct writes. With TLS the stack is large enough, and the reader writes the pong itself.
//
// The reader allocates nothing for a ping. During a garbage collection, each goroutine that allocates must
// first help with the marking, and Raft would queue behind thousands of them.

// maxPongs is how many sessions may wait for that goroutine. Further ones start their own writer.
const maxPongs = 4096

// pongLocked has the pong that was just queued written soon.
func (w *writer) pongLocked() {
	select {
	case w.s.g.pongs <- w.s:
	default:
		w.s.out.wakeLocked()
	}
}

// writePongs runs until the gateway closes. It never waits for a client.
func (g *Gateway) writePongs() {
	for {
		select {
		case s := <-g.pongs:
			s.mu.Lock()
			s.out.unlockAndWrite(answers)
		case <-g.stop:
			return
		}
	}
}

// busyWait is how long a busy node asks its clients not to take its silence for death. Their pings, and their
// logins at other nodes, would only add to the cluster's trouble.
func (g *Gateway) busyWait() time.Duration { return min(9*time.Second, g.cfg.Idle/3) }

// noteCutOff runs at each tick.
func (g *Gateway) noteCutOff() {
	g.cutOff.Store(g.cfg.Backend.LeaseLeft() <= 0 && g.cfg.Backend.CutOff())
}

// asksClientsToWait reports whether the node is in trouble that the client would hardly escape at another node.
func (l *liveness) asksClientsToWait() bool {
	g := l.s.g
	return l.upload.shown && !g.cutOff.Load() && (g.gate.Throttling() || g.Shedding() || g.cfg.Backend.LeaseLeft() <= 0)
}

// makePong overwrites f with a pong.
func (l *liveness) makePong(f *wire.Frame) {
	*f = wire.Frame{Type: wire.TypePong, Clock: clockField()}
	var patience time.Duration
	if l.asksClientsToWait() {
		patience = l.s.g.busyWait()
	}
	f.RetryMS = uint32(patience.Milliseconds())
	l.patientUntil.Store(int64(l.s.g.coarseNow() + patience))
}

// PongEarly precedes a wait in which the client's pings may go unread. It sends a pong
// in advance, unless the client's last one still says what is true.
func (l *liveness) PongEarly() {
	left := time.Duration(l.patientUntil.Load()) - l.s.g.coarseNow()
	needed := l.asksClientsToWait()
	if needed && left > l.s.g.busyWait()/3 || !needed && left <= 0 {
		return
	}
	l.pongUnasked(0)
}

// pongUnasked is only for a client whose login has asked for progress.
func (l *liveness) pongUnasked(minPatience time.Duration) {
	f := frames.Get().(*wire.Frame)
	defer frames.Put(f)
	l.makePong(f)
	f.RetryMS = max(f.RetryMS, uint32(minPatience.Milliseconds()))
	l.s.control(f)
}
