package keep

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/clock"
	"imroute/node/history"
)

// moment is a point in time that can later be turned into a position. The node's own position will
// not do: it is up to aliveEvery old if the writer has sent this node nothing.
type moment struct {
	position   history.At
	when       time.Duration // by the writer's clock; 0: unknown
	connection uint64        // to the writer whose clock that is
}

func (k *Keeper) now() moment {
	m := moment{position: history.At(k.position.Load())}
	w := &k.line.wants
	w.mu.Lock()
	defer w.mu.Unlock()
	m.when, m.connection = w.writerClockLocked(clock.Now()), w.connection
	return m
}

// positionAt returns a position before every change that was stored after m. It is the latest such
// position, unless the writer has changed or does not answer.
func (k *Keeper) positionAt(m moment) history.At {
	if m.when == 0 {
		return m.position
	}
	ctx, cancel := context.WithTimeout(k.ctx, proofWait)
	defer cancel()
	var r history.Reply
	err := k.cfg.Quorum.Ask(ctx, k.line.writer(), wire.CallHistory, &askRequest{When: m.when}, &r)
	if err != nil || k.now().connection != m.connection {
		return m.position
	}
	return max(m.position, r.At)
}

// storedAt answers positionAt on the writer.
func (w *writer) storedAt(when time.Duration) history.At {
	f := w.fanout.Load()
	if f == nil {
		return 0
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.storedAtLocked(when)
}
