package coordinator

import (
	"log/slog"
	"slices"
	"time"

	"imroute/node/internal/base/clock"
	"imroute/node/internal/store"
)

// silenceTick is the time between two looks at the open messages.
const silenceTick = time.Second

// keepEnding stalls and ends the streamed messages whose authors have fallen silent, while this node is elected.
func (k *Coordinator) keepEnding() {
	var silence store.Silence
	var now time.Duration // stands still while the store or this node hangs, because no author is heard then
	for clock.Sleep(k.ctx, silenceTick) {
		now += silenceTick
		c := k.elected()
		if c == nil {
			silence = store.Silence{}
			continue
		}
		// A failed look is an outage of the store, which others report.
		ops, _ := silence.Look(func(q store.Query) (store.Reply, error) { return c.Ask(k.ctx, q, c.Last()) }, now)
		for some := range slices.Chunk(ops, endsAtOnce) {
			if _, err := k.DoAll(k.ctx, defaultTimeout, some...); err != nil {
				k.log.Write(slog.LevelWarn, "streams", "streamed messages whose authors are silent stay open; trying again", "err", err)
				silence = store.Silence{} // their signs of life may have failed too
				break
			}
		}
	}
}

// endsAtOnce bounds the ends in a batch. Each reads and writes its whole message.
const endsAtOnce = 16
