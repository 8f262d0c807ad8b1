package api

// What can be done with backups without a running cluster.

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc64"
	"io"
	"log/slog"
	"time"

	"imroute/node/internal/cluster"
	"imroute/raftfsm"
)

// BackupInfo describes a backup.
type BackupInfo struct {
	Cluster      string    `json:"cluster"`
	Made         time.Time `json:"made,omitzero"` // zero up to release 0.4.0
	FeatureLevel uint32    `json:"feature_level"`
	APIKeys      int       `json:"api_keys"`
	Bans         int       `json:"bans"`
	BlockLists   int       `json:"block_lists"`
	GroupRules   int       `json:"group_rules"`
	StoreBytes   int64     `json:"store_bytes"`
	Database     bool      `json:"database"` // the conversations are in a database, and not in the backup
	// LacksMessages says that the cluster had a store of conversations, which is not in the backup.
	LacksMessages bool `json:"lacks_messages"`
}

// Lack says why a backup lacks its messages and what to do, or returns "".
func (b BackupInfo) Lack() string {
	switch {
	case !b.LacksMessages:
		return ""
	case b.Database:
		return "the stored conversations are not in this file: back up their database with its own tools, for example pg_dump. " +
			"After a restore, the nodes need --store to find them"
	}
	return "the stored conversations are not in this file, because a node with a mistaken --store made it: use another backup"
}

// ClosesNewerRooms reports whether a restore makes the rooms private that are newer than the backup. Nodes of
// release 0.5.0 record no rules for groups in their database, and only a higher feature level rules them out.
func (b BackupInfo) ClosesNewerRooms() bool {
	return b.Database && b.FeatureLevel < raftfsm.ClockFeatureLevel && !b.Made.IsZero()
}

func (h *backupHead) info() BackupInfo {
	info := BackupInfo{
		Cluster: fmt.Sprintf("%016x", h.Cluster), FeatureLevel: h.FeatureLevel,
		APIKeys: len(h.APIKeys), Bans: len(h.Bans), BlockLists: len(h.Blocks), GroupRules: len(h.GroupRules),
		StoreBytes: h.Conversations, Database: h.Settings.Database, LacksMessages: h.lacksMessages(),
	}
	if h.MadeUnix != 0 {
		info.Made = time.Unix(h.MadeUnix, 0).UTC()
	}
	return info
}

// DescribeBackup is CheckBackup for the beginning of a backup. It does not read the conversations.
func DescribeBackup(r io.Reader) (BackupInfo, error) {
	h, err := readHead(r)
	if err != nil {
		return BackupInfo{}, err
	}
	return h.info(), nil
}

// CheckBackup reads a backup to its end, and verifies its checksums. The error for a backup of a later
// release wraps wire.ErrNewer.
func CheckBackup(r io.Reader) (BackupInfo, error) {
	h, err := readHead(r)
	if err != nil {
		return BackupInfo{}, err
	}
	info := h.info()
	if h.Conversations > 0 {
		err = checkConversations(r, h.Conversations)
	}
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return info, damaged("it is incomplete")
	} else if err != nil {
		return info, err
	}
	more, err := io.Copy(io.Discard, io.LimitReader(r, 1))
	if more > 0 {
		return info, damaged("something follows its end")
	}
	return info, err
}

// checkConversations verifies a copy of the embedded store without unpacking it. The copy ends in a checksum
// of everything after its first number, which a restore ignores.
func checkConversations(r io.Reader, size int64) error {
	var number [8]byte
	if _, err := io.ReadFull(r, number[:]); err != nil {
		return err
	}
	sum := crc64.New(crc64.MakeTable(crc64.ECMA))
	if _, err := io.CopyN(sum, r, size-2*int64(len(number))); err != nil {
		return err
	}
	if _, err := io.ReadFull(r, number[:]); err != nil {
		return err
	}
	if binary.BigEndian.Uint64(number[:]) != sum.Sum64() {
		return damaged("the checksum of its conversations is wrong")
	}
	return nil
}

// BackupStopped is Service.Backup for the data folder of a stopped node. See cluster.ReadStopped.
func BackupStopped(ctx context.Context, data string, log *slog.Logger) (io.ReadCloser, int64, error) {
	folder, err := cluster.ReadStopped(ctx, data, log)
	if err != nil {
		return nil, 0, err
	}
	inherited, err := folder.Inherited()
	if err != nil {
		return nil, 0, errors.Join(err, folder.Close())
	}
	return headOf(folder.Table, inherited, time.Now()).stream(folder, folder.Size)
}
