package member

import (
	"context"
	"io"
	"log/slog"

	"imroute/mesh"
	"imroute/node/internal/api"
	"imroute/node/internal/cluster"
)

// The arguments and the result of Recover.
type (
	RecoverConfig = cluster.RecoverConfig
	RecoverNode   = cluster.RecoverNode
	RecoverPeer   = cluster.RecoverPeer
	RecoverPlan   = cluster.RecoverPlan
)

// Errors of Recover, CheckMajorityLost and BackupStopped.
var (
	ErrRecoverNeedless = cluster.ErrRecoverNeedless
	ErrRecoverPeers    = cluster.ErrRecoverPeers
	ErrRecoverRunning  = cluster.ErrRecoverRunning
)

// Recover makes a stopped node a member of a smaller cluster, after the majority of the voters was lost.
func Recover(cfg RecoverConfig) (RecoverPlan, error) { return cluster.Recover(cfg) }

// CheckMajorityLost returns ErrRecoverNeedless if the cluster of the stopped node in data still works.
func CheckMajorityLost(ctx context.Context, data string, listen mesh.PacketListener) error {
	return cluster.CheckMajorityLost(ctx, data, listen)
}

// BackupInfo says what a backup contains.
type BackupInfo = api.BackupInfo

// BackupStopped returns a backup of the stopped node in data, and its size.
func BackupStopped(ctx context.Context, data string, log *slog.Logger) (io.ReadCloser, int64, error) {
	return api.BackupStopped(ctx, data, log)
}

// DescribeBackup reads only the beginning of a backup.
func DescribeBackup(r io.Reader) (BackupInfo, error) { return api.DescribeBackup(r) }

// CheckBackup reads a whole backup, and returns an error if it is damaged.
func CheckBackup(r io.Reader) (BackupInfo, error) { return api.CheckBackup(r) }
