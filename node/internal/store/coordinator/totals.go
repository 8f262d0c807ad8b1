package coordinator

import (
	"errors"
	"log/slog"
	"slices"
	"time"

	"imroute/node/internal/base/clock"
	"imroute/node/internal/store"
)

// countPause follows a failed attempt to count.
const countPause = 10 * time.Second

// countedKinds says for which kinds the store's totals are known to be complete. Another writer or a restore may change them.
type countedKinds struct {
	term     uint64
	timeline store.At
	prefixes []string
}

// keepCounting gives the store's totals the prefixes of the recorded kinds, while this node is elected. It reads the store only
// after these have changed.
func (k *Coordinator) keepCounting() {
	var done countedKinds
	var retryAt time.Duration
	for clock.Tick(k.ctx, store.Tick) {
		c := k.elected()
		if c == nil || !k.hasQueues() || clock.Now() < retryAt {
			continue
		}
		now := countedKinds{k.driver.Election().Term(), c.Timeline().From, k.prefixesOfKinds()}
		if now.term == done.term && now.timeline == done.timeline && slices.Equal(now.prefixes, done.prefixes) {
			continue
		}
		if _, err := k.writer.lead(c); err != nil { // an outage of the store, which others report
			continue
		}
		switch err := k.count(c); {
		case err == nil && slices.Equal(now.prefixes, k.prefixesOfKinds()):
			done = now
		case err != nil && !errors.Is(err, store.ErrNotWriter) && k.ctx.Err() == nil:
			done, retryAt = countedKinds{}, clock.Now()+countPause
			k.log.Write(slog.LevelWarn, "totals", "the states and jobs of the kinds are not counted yet; trying again", "err", err)
		default:
			done = countedKinds{}
		}
	}
}

// prefixesOfKinds has those of the default tenant. Programs can declare no others.
func (k *Coordinator) prefixesOfKinds() (prefixes []string) {
	for _, kind := range k.cfg.Table.IDKinds() {
		if kind.Tenant == "" {
			prefixes = append(prefixes, kind.Prefix)
		}
	}
	return prefixes
}

func (k *Coordinator) count(c store.Storage) error {
	ask, timeline := askingWriter(k.ctx, c), c.Timeline()
	if err := store.CountAll(k.ctx, c, ask, k.prefixesOfKinds); err != nil {
		return err
	}
	totals, err := store.ReadTotals(ask)
	if err != nil || !totals.NeedsCensus() {
		return err
	}
	census, err := c.TakeCensus(k.ctx)
	if err != nil || c.Timeline() != timeline { // a restore has replaced what was counted
		return err
	}
	return store.AppendAndWait(c, census.Op())
}
