package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/datadir"
	"imroute/node/internal/base/backoff"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/quota"
)

// This file restores a backup into a cluster that is being founded.
//
// Until the restore is complete, the founder admits neither clients nor other nodes. So it is the only node that
// has to know, and a file in its data folder is the only state. That file is written before the cluster is
// founded and deleted after the restore. Wherever the process dies in between, the next start continues.

// The file exists while a restore is due. It says whether the cluster has been changed.
const (
	markFile datadir.Secret = "restoring.txt"

	due   = "due\n"
	begun = "begun\n"
)

// retryRestoreFor is how long a restore waits for a cluster that cannot take it yet, as without its database.
const retryRestoreFor = 2 * time.Minute

// RestoreSource is node.Config.RestoreFrom.
type RestoreSource func(context.Context, *slog.Logger) (io.ReadCloser, error)

// PrepareRestore comes before a data folder founds or joins a cluster. source may be nil.
func PrepareRestore(dir *datadir.Dir, source RestoreSource) error {
	isNew := !dir.HasSecret(datadir.NodeCert) && dir.LastBoot() == 0
	switch {
	case source != nil && isNew:
		return dir.SetSecret(markFile, []byte(due))
	case source != nil, !dir.HasSecret(markFile):
		return nil
	case hasBegun(dir):
		return fmt.Errorf("the cluster of %s has only a part of a backup: start the node with --restore-from again, or with an empty data folder", dir.Path())
	}
	return dir.RemoveSecret(markFile)
}

// hasBegun is also true for a file that cannot be read.
func hasBegun(dir *datadir.Dir) bool {
	content, _ := dir.Secret(markFile)
	return string(content) != due
}

// RestoreConfig is what a FirstRestore works with. Every field but Source and SourceHints is required.
type RestoreConfig struct {
	Dir     *datadir.Dir
	Source  RestoreSource
	Founder bool   // the node knows no other member
	Name    string // of the node
	Log     *slog.Logger
	Node    RestoreNode

	SourceHints func() []string // node.Config.RestoreHints
}

// RestoreNode is the node that restores the backup.
type RestoreNode interface {
	// Now returns the cluster's time.
	Now() time.Time
	// Restored reports whether the cluster has restored the backup of another one.
	Restored() bool
	// ExpectedBy is mesh.Mesh.ExpectedBy.
	ExpectedBy() (cluster uint64, from string)
	// Admit lets clients in, or keeps them out.
	Admit(bool)
	// Restore is api.Service.RestoreAfter.
	Restore(ctx context.Context, backup io.Reader, replace bool, begin func() error) error
}

// FirstRestore keeps clients out while a restore is due. Its methods are safe for concurrent use.
type FirstRestore struct {
	cfg     RestoreConfig
	skipped bool // there is a Source, and no restore was due at the start
	last    atomic.Pointer[restoreRecord]

	mu      sync.Mutex
	pending bool
	leased  bool
}

// NewFirstRestore follows PrepareRestore, once the folder is a member's.
func NewFirstRestore(cfg RestoreConfig) (*FirstRestore, error) {
	if !cfg.Founder && cfg.Dir.HasSecret(markFile) { // a cluster that takes members is restored already
		if err := cfg.Dir.RemoveSecret(markFile); err != nil {
			return nil, err
		}
	}
	g := &FirstRestore{cfg: cfg, pending: cfg.Dir.HasSecret(markFile)}
	g.last.Store(new(loadRestoreRecord(cfg.Dir)))
	if g.skipped = cfg.Source != nil && !g.pending; g.skipped {
		cfg.Log.Warn(skipped, "hint", skippedHint)
	}
	return g, nil
}

// Pending reports whether the restore is still due.
func (g *FirstRestore) Pending() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.pending
}

// Leased says whether the node could otherwise admit clients.
func (g *FirstRestore) Leased(leased bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.leased = leased
	g.cfg.Node.Admit(leased && !g.pending)
}

func (g *FirstRestore) hasLease() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.leased
}

// Run carries out the restore, if one is due. After an error the node must stop.
func (g *FirstRestore) Run(ctx context.Context) error {
	if !g.Pending() {
		return nil
	}
	for !g.hasLease() {
		if !clock.Sleep(ctx, 50*time.Millisecond) {
			return nil
		}
	}
	if err := g.restore(ctx); ctx.Err() != nil {
		return nil
	} else if err != nil {
		return g.explain(err)
	}
	if err := g.cfg.Dir.RemoveSecret(markFile); err != nil {
		return err
	}
	g.cfg.Log.Info("the backup is restored")
	g.mu.Lock()
	defer g.mu.Unlock()
	g.pending = false
	g.cfg.Node.Admit(g.leased)
	return nil
}

func (g *FirstRestore) restore(ctx context.Context) error {
	pauses, end := backoff.Policy{First: time.Second, Max: 15 * time.Second}, clock.Now()+retryRestoreFor
	for try := 0; ; try++ {
		err := g.try(ctx)
		if !passes(err) || clock.Now() > end {
			return err
		}
		g.cfg.Log.Warn("the cluster cannot take the backup yet; trying again", "err", err)
		if !clock.Sleep(ctx, pauses.Pause(try)) {
			return err
		}
	}
}

// try replaces only what an earlier attempt has restored. A database may have newer messages than the backup.
func (g *FirstRestore) try(ctx context.Context) error {
	backup, err := g.cfg.Source(ctx, g.cfg.Log)
	if err != nil {
		return err
	}
	defer backup.Close()
	begin := func() error { return g.cfg.Dir.SetSecret(markFile, []byte(begun)) }
	return g.cfg.Node.Restore(quota.With(ctx, quota.Claimant{Operator: true}), backup, hasBegun(g.cfg.Dir), begin)
}

// passes reports whether an error of the cluster may go away by itself.
func passes(err error) bool {
	var code wire.Code
	if e, ok := errors.AsType[*admin.Error](err); ok {
		code = e.Code
	} else if e, ok := errors.AsType[*wire.Error](err); ok {
		code = e.Code
	}
	return code == wire.Unavailable || code == wire.Unknown || code == wire.Timeout || code == wire.Overloaded
}

// explain drops the hints of an error, which are about the flags of "imctl cluster restore".
func (g *FirstRestore) explain(err error) error {
	text := err.Error()
	if e, ok := errors.AsType[*admin.Error](err); ok {
		text = e.Text
	}
	if hasBegun(g.cfg.Dir) {
		return fmt.Errorf("--restore-from: %s. No client was admitted. Start the node again to retry the restore", text)
	}
	return fmt.Errorf("--restore-from: %s. Nothing was restored. Correct that and start the node again, or leave out the flag to begin without a backup", text)
}
