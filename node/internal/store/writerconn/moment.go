package writerconn

import (
	"time"

	"imroute/node/internal/base/clock"
	"imroute/node/internal/store"
)

// Moment is a point in time that can later be turned into a position. The node's own position will
// not do: it is up to aliveEvery old if the writer has sent this node nothing.
type Moment struct {
	position   store.At
	when       time.Duration // by the writer's clock; 0: unknown
	connection uint64        // to the writer whose clock that is
}

// Position returns a position before every change that was stored after m, without asking the writer.
func (m Moment) Position() store.At { return m.position }

// Now returns the present moment.
func (l *Client) Now() Moment {
	m := Moment{position: l.cfg.Receiver.Position()}
	w := &l.wants
	w.mu.Lock()
	defer w.mu.Unlock()
	m.when, m.connection = w.writerClockLocked(clock.Now()), w.connection
	return m
}

// PositionAt returns a position before every change that was stored after m. It is the latest such
// position, unless the writer has changed or does not answer. ask calls the writer's Server.StoredAt.
func (l *Client) PositionAt(m Moment, ask func(when time.Duration) (store.At, error)) store.At {
	if m.when == 0 {
		return m.position
	}
	at, err := ask(m.when)
	if err != nil || l.Now().connection != m.connection {
		return m.position
	}
	return max(m.position, at)
}

// StoredAt returns a position up to which all changes were stored at a time of this node's clock.
func (w *Server) StoredAt(when time.Duration) store.At {
	f := w.fanout.Load()
	if f == nil {
		return 0
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.storedAtLocked(when)
}
