package hold

import (
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/transport/handover"
)

// watchHandlers reports the ids whose handler of messages does not return, until the program ends. The log names
// each such call once. The node hears of it again and again, and forgets it by itself.
func (p *program) watchHandlers() {
	for clock.Sleep(p.ctx, handover.StuckEvery) {
		now := clock.Now()
		for _, h := range p.heldIf(func(h *Held) bool { return h.handledFor(now) >= handover.StuckAfter }) {
			h.link.Tell(handover.Stuck, wire.None, 0)
			if began := h.began.Load(); began != 0 && h.reported.Swap(began) != began {
				p.log.Warn("a handler has not returned, so its id answers nobody", "client", h.name,
					"lasted", h.handledFor(now).Round(time.Second), "hint", "a dump of the goroutines shows what it waits for")
			}
		}
	}
}

// handledFor returns how long Handler.Message has been running, or 0.
func (h *Held) handledFor(now time.Duration) time.Duration {
	if began := h.began.Load(); began != 0 {
		return now - time.Duration(began)
	}
	return 0
}
