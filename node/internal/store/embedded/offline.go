package embedded

import (
	"context"
	"io"

	"imroute/mesh/wire"
)

// BackupScratch returns a backup of a stopped member with its whole log applied, and the backup's size.
// cfg is as for Recover. Its folder must be a copy, because it is useless afterwards.
func BackupScratch(ctx context.Context, cfg GroupConfig) (io.ReadCloser, int64, error) {
	cfg.Raft.Fatal = func(error) {} // failures are returned
	if err := salvage(cfg, []wire.NodeID{cfg.Raft.Local}, false); err != nil {
		return nil, 0, err
	}
	m, err := openMachine(&cfg)
	if err != nil {
		return nil, 0, err
	}
	index, last := m.Index(), m.state.Last()
	if err := m.closeState(); err != nil {
		return nil, 0, err
	}
	if index == 0 && last == 0 {
		return nil, 0, errIncomplete
	}
	return openRewrite(ctx, m.StateConfig, m.Dir, index)
}
