package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/api/backup"
	"imroute/node/internal/base/clock"
	"imroute/raftfsm"
)

// Backups configures automatic backups of the cluster. Each backup is made by one of the nodes that have a Place.
type Backups struct {
	To    BackupPlace   // default: this node makes no backups
	Every time.Duration // default 24 h; at least a minute
	Keep  int           // how many of this cluster's backups the place keeps; default 7

	KeepAll bool // no backup is deleted, regardless of Keep
	// Recipients names the public keys to which the place encrypts backups. The node only compares this value with that
	// of other nodes, and advises encryption if it is empty.
	Recipients string
}

const (
	defaultBackupEvery = 24 * time.Hour
	defaultBackupKeep  = 7
)

// BackupPlace stores backups. The id of its cluster and a time in whole seconds identify each one. A node
// makes one call at a time.
type BackupPlace interface {
	// List returns the times of a cluster's complete backups, in any order.
	List(ctx context.Context, cluster string) ([]time.Time, error)
	// Save stores a backup of size bytes, and checks what it has stored. After a success, the node removes
	// older backups. List must never show an incomplete one.
	Save(ctx context.Context, cluster string, at time.Time, backup io.Reader, size int64) error
	Remove(ctx context.Context, cluster string, at time.Time) error
}

// BackupForkMarker may be implemented by a BackupPlace. A copied or recovered data folder makes backups under the
// id of its original, so a restore must not simply take the newest one.
type BackupForkMarker interface {
	// MarkFork is called before Save if the place already has backups with this cluster's id that another cluster may
	// have made.
	MarkFork(ctx context.Context, cluster string) error
}

func (b Backups) validate() error {
	switch {
	case b.To == nil && (b.Every != 0 || b.Keep != 0 || b.KeepAll):
		return errors.New("backups need a place: set Backups.To")
	case b.Every != 0 && b.Every < time.Minute:
		return fmt.Errorf("backup-every is %v: want at least 1m", b.Every)
	case b.Keep < 0:
		return fmt.Errorf("backup-keep is %d: want at least 1", b.Keep)
	}
	return nil
}

func (n *Node) newBackups() *backup.Scheduler {
	forks, _ := n.cfg.Backups.To.(BackupForkMarker)
	return backup.NewScheduler(backup.SchedulerConfig{
		Place: n.cfg.Backups.To,
		Forks: forks,
		Every: cmp.Or(n.cfg.Backups.Every, defaultBackupEvery),
		Keep:  cmp.Or(n.cfg.Backups.Keep, defaultBackupKeep),

		KeepAll: n.cfg.Backups.KeepAll, InDatabase: n.cfg.Store != "", Folder: n.dir, Recovery: n.lineage.Generation(),

		Self: n.id, Name: n.name, Cluster: n.ClusterID(), Log: n.log.With("part", "backup"),
		Node: backupNode{n}, Hints: n.cfg.BackupHints,
	})
}

// backupNode implements backup.SchedulerNode and backup.RestoreNode. Open makes most parts that it uses later.
type backupNode struct{ n *Node }

func (b backupNode) Now() time.Time               { return b.n.wall.Now() }
func (b backupNode) Generation() uint16           { return b.n.fsm.Generation() }
func (b backupNode) Restored() bool               { return b.Generation() >= raftfsm.RestoredGeneration }
func (b backupNode) ExpectedBy() (uint64, string) { return b.n.mesh.ExpectedBy() }

func (b backupNode) Backup(ctx context.Context) (io.ReadCloser, int64, error) {
	return b.n.api.Backup(ctx)
}

func (b backupNode) Restore(ctx context.Context, backup io.Reader, replace bool, begin func() error) error {
	return b.n.api.RestoreAfter(ctx, backup, replace, begin)
}

func (b backupNode) Exchange(ctx context.Context, to wire.NodeID, own backup.Report) (r backup.Report, err error) {
	err = b.n.quorum.Ask(ctx, to, wire.CallBackups, &own, &r)
	return r, err
}

func (b backupNode) Admit(admit bool) {
	if b.n.member.Leased(admit); admit && !b.n.self.Superseded() {
		b.n.becameReady()
	}
}

// Ready keeps a superseded cluster away from the place, which it may share with the cluster that goes on.
func (b backupNode) Ready() bool {
	n := b.n
	return n.wall.Settled() && n.lease.Left(clock.Now()) > 0 && !n.restore.Pending() && !n.self.Superseded()
}

func (b backupNode) Peers() map[wire.NodeID]bool {
	up := map[wire.NodeID]bool{}
	for _, peer := range b.n.fsm.Nodes() {
		if peer.ID != b.n.id {
			up[peer.ID] = peer.State != raftfsm.Down
		}
	}
	return up
}

// newRestoreGate makes the part that keeps clients out until Config.RestoreFrom is restored.
func (n *Node) newRestoreGate() (*backup.FirstRestore, error) {
	return backup.NewFirstRestore(backup.RestoreConfig{
		Dir: n.dir, Source: n.cfg.RestoreFrom, Founder: len(n.self.Peers.Others()) == 0, Log: n.log.With("part", "backup"),
		Name: n.name, Node: backupNode{n}, SourceHints: n.cfg.RestoreHints,
	})
}

func (n *Node) runRestore(ctx context.Context) {
	if err := n.restore.Run(ctx); err != nil {
		n.end(err)
	}
}
