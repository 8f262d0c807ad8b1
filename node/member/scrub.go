package member

import (
	"context"
	"errors"
	"fmt"

	"imroute/node/datadir"
	"imroute/node/internal/base/scrub"
	"imroute/raftfsm/store"
)

// scrubFolder looks for damage in the files that only the next start would read. The node continues
// with such damage, so that an operator can still take a backup.
func (m *Member) scrubFolder(ctx context.Context) {
	scrub.Run(ctx, func(pace func(int) error) { m.checkFolder(ctx, pace) })
}

// CheckFolder reads those files at once, and returns the new result of Damage.
func (m *Member) CheckFolder(ctx context.Context) string {
	m.checkFolder(ctx, func(int) error { return ctx.Err() })
	return m.Damage()
}

// Damage returns why this node may not start again, as of the last check, or "".
func (m *Member) Damage() string {
	if damage := m.damage.Load(); damage != nil {
		return *damage
	}
	return ""
}

func (m *Member) checkFolder(ctx context.Context, pace func(int) error) {
	err := m.self.cfg.Dir.Verify()
	if err == nil {
		err = m.Store.Check(ctx, pace)
	}
	switch {
	case err == nil:
		m.damage.Store(nil)
	case errors.Is(err, store.ErrDamaged), errors.Is(err, datadir.ErrDamaged):
		const hint = "check the disk, and run `imctl cluster backup`. Then add a new node, and let this one leave"
		problem := fmt.Sprintf("node %s may not start again: %v; %s", m.self.Name, err, hint)
		if m.damage.Swap(&problem) == nil {
			m.log.Error("the data folder is damaged", "err", err, "hint", hint)
		}
	}
}
