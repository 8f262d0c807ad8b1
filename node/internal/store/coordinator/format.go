package coordinator

import (
	"time"

	"imroute/node/internal/base/clock"
	"imroute/node/internal/store"
)

// migrationPause follows an upgrade that the store has refused.
const migrationPause = time.Second

// finishUpgrade repeats a migration that the store has refused. It migrates outside of lead, for which all
// reads wait. After an error, the next call tries again.
func (w *writer) finishUpgrade(c store.Storage) {
	if _, err := w.lead(c); err != nil || !c.Unmigrated() || c.Upgrade() != nil {
		return
	}
	if c.Unmigrated() {
		clock.Sleep(w.k.ctx, migrationPause)
		return
	}
	_, _ = w.lead(c)
}
