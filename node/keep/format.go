package keep

import (
	"fmt"
	"time"

	"imroute/mesh/wire"
	"imroute/node/clock"
	"imroute/node/internal/api/refusal"
	"imroute/node/internal/history"
	"imroute/raftfsm"
)

// revised tells whether all nodes know the ops, calls and frames of raftfsm.RevisionFeatureLevel.
func (k *Keeper) revised() bool {
	return k.cfg.Table.FeatureLevel() >= raftfsm.RevisionFeatureLevel
}

// lacksChat returns why the ops and queries of raftfsm.ChatFeatureLevel cannot be used, or nil.
func (k *Keeper) lacksChat() *wire.Error { return k.lacksLevel(raftfsm.ChatFeatureLevel) }

// lacksLevel returns why the ops and queries of a feature level cannot be used, or nil.
func (k *Keeper) lacksLevel(level uint32) *wire.Error {
	agreed := k.cfg.Table.FeatureLevel()
	switch {
	case agreed >= level:
		return nil
	case k.cfg.Life() == nil:
		return errStarting
	}
	return refusal.BelowLevel(wire.Refused, fmt.Sprintf("this needs feature level %d", level))
}

// hasFormat7 tells whether all nodes know the ops of history.Format7.
func (k *Keeper) hasFormat7() bool { return k.cfg.Table.FeatureLevel() >= raftfsm.DeliveryFeatureLevel }

// lacksFormat returns why ops of a format cannot be used, or nil.
func (k *Keeper) lacksFormat(format uint8) *wire.Error {
	switch format {
	case history.Format7:
		return k.lacksLevel(raftfsm.DeliveryFeatureLevel)
	case history.Format6:
		return k.lacksChat()
	}
	return nil
}

// upgrade brings the store to the newest format, once no node of an earlier release can use it. Only
// the writer may call it. After a refusal, finishUpgrade tries again.
func (w *writer) upgrade(c history.Storage) error {
	if !w.k.revised() {
		return nil
	}
	return c.Upgrade()
}

// migrationPause follows an upgrade that the store has refused.
const migrationPause = time.Second

// finishUpgrade follows a raised feature level. It migrates outside of lead, for which all
// reads wait. After an error, the next call tries again.
func (w *writer) finishUpgrade(c history.Storage) {
	if _, err := w.lead(c); err != nil || !c.Unmigrated() || w.upgrade(c) != nil {
		return
	}
	if c.Unmigrated() {
		clock.Sleep(w.k.ctx, migrationPause)
		return
	}
	_, _ = w.lead(c)
}
