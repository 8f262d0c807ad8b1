package api

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/raftfsm"
)

// A backup is: magic (8 bytes) · format version (2, big-endian) · length of the head (4) · CRC-32C
// of the head (4) · head in CBOR · the stored conversations as package store copies them, with a
// checksum of their own.
const (
	backupMagic   = "imrtbkup"
	backupVersion = 1
	backupStart   = len(backupMagic) + 2 + 4 + 4
	maxHead       = 1 << 30 // more than the most keys, bans and blocks need
)

// backupHead is what the routing table contributes to a backup. It has no secret, only hashes and
// public keys. Join tokens are left out, because they name the CA of their cluster.
type backupHead struct {
	Cluster       uint64           `cbor:"1,keyasint"`
	Generation    uint16           `cbor:"2,keyasint,omitempty"`
	FeatureLevel  uint32           `cbor:"3,keyasint"`
	Settings      raftfsm.Settings `cbor:"4,keyasint"`
	LoginKeys     []wire.Key       `cbor:"5,keyasint,omitempty"`
	APIKeys       []raftfsm.APIKey `cbor:"6,keyasint,omitempty"`
	Bans          []raftfsm.Ban    `cbor:"7,keyasint,omitempty"`
	Conversations int64            `cbor:"8,keyasint,omitempty"` // bytes behind the head

	Blocks     []raftfsm.BlockList `cbor:"9,keyasint,omitempty"`  // from raftfsm.RevisionFeatureLevel on
	GroupRules []raftfsm.GroupRule `cbor:"10,keyasint,omitempty"` // likewise

	MadeUnix int64 `cbor:"11,keyasint,omitempty"` // 0 up to release 0.4.0, which ignores it

	FormerKeys []raftfsm.FormerKey `cbor:"170,keyasint,omitempty"` // from raftfsm.PrivateFeatureLevel on

	IDKinds raftfsm.IDKinds `cbor:"191,keyasint,omitempty"` // up to release 0.10.0, they are among Settings.Protections
}

// lacksMessages reports whether the cluster had stored conversations that are not in its backup. They are in a
// database, or a node of release 0.5.0 or earlier made the backup with a mistaken --store.
func (h *backupHead) lacksMessages() bool {
	return h.Conversations == 0 && (h.Settings.Database || len(h.Settings.History) > 0)
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func (h *backupHead) encode() ([]byte, error) {
	head, err := wire.Marshal(h)
	b := binary.BigEndian.AppendUint16([]byte(backupMagic), backupVersion)
	b = binary.BigEndian.AppendUint32(b, uint32(len(head)))
	b = binary.BigEndian.AppendUint32(b, crc32.Checksum(head, castagnoli))
	return append(b, head...), err
}

func readHead(r io.Reader) (*backupHead, error) {
	start := make([]byte, backupStart)
	_, err := io.ReadFull(r, start)
	if bytes.HasPrefix(start, []byte("age-encryption")) {
		return nil, admin.Errorf(admin.StatusBadRequest, "the backup is encrypted").
			WithHint("restore it with `imctl cluster restore --identity FILE`, or decrypt it with age")
	}
	rest, ok := bytes.CutPrefix(start, []byte(backupMagic))
	if !ok {
		return nil, admin.Errorf(admin.StatusBadRequest, "this is no backup of a cluster").WithHint("give a file that `imctl cluster backup` has written")
	}
	newer := admin.Errorf(admin.StatusBadRequest, "a newer version of imroute has made this backup").
		WithHint("it was %v on all nodes, then restore again", wire.ErrNewer)
	newer.Err = wire.ErrNewer
	if err == nil && binary.BigEndian.Uint16(rest) > backupVersion {
		return nil, newer
	}
	size, head := binary.BigEndian.Uint32(rest[2:]), []byte(nil)
	if err == nil && size <= maxHead {
		head, err = io.ReadAll(io.LimitReader(r, int64(size)))
	}
	h := &backupHead{}
	switch {
	case err != nil && !errors.Is(err, io.ErrUnexpectedEOF):
		return nil, admin.Errorf(admin.StatusBadRequest, "the backup did not arrive completely, and nothing was changed: %v", err)
	case err != nil || len(head) < int(size):
		return nil, damaged("it is incomplete")
	case crc32.Checksum(head, castagnoli) != binary.BigEndian.Uint32(rest[6:]):
		return nil, damaged("its checksum is wrong")
	}
	var level struct { // read first: the other fields may have changed since
		FeatureLevel uint32 `cbor:"3,keyasint"`
	}
	if wire.UnmarshalLong(head, &level) == nil && level.FeatureLevel > raftfsm.MaxFeatureLevel {
		return nil, newer
	}
	if err := wire.UnmarshalLong(head, h); err != nil {
		return nil, damaged(err.Error())
	}
	return h, nil
}

func damaged(why string) error {
	return admin.Errorf(admin.StatusBadRequest, "the backup is damaged: %s", why).WithHint("nothing was changed; use another copy of the file, or an older backup")
}

// Backup returns what outlives the nodes as one stream, and its size.
func (s *Service) Backup(ctx context.Context) (io.ReadCloser, int64, error) {
	if err := s.fresh(ctx, "what to back up"); err != nil {
		return nil, 0, err
	}
	conversations, size, err := s.Coordinator.Backup(ctx)
	if err != nil {
		return nil, 0, err
	}
	h := headOf(s.Table, s.Member.Inherited(), s.now())
	h.Settings.Database = s.Coordinator.InDatabase() // the table learns that only from the first writer
	return h.stream(conversations, size)
}

func headOf(table *raftfsm.FSM, inherited raftfsm.Inherited, now time.Time) *backupHead {
	h := &backupHead{
		Cluster: table.ClusterID(), Generation: table.Generation(), FeatureLevel: table.FeatureLevel(),
		Settings: table.Settings(), LoginKeys: table.LoginKeys(), APIKeys: table.APIKeys(), Bans: table.Bans(),
		Blocks: table.Grab().BlockLists(), GroupRules: slices.Collect(table.GroupRules().All()), MadeUnix: now.Unix(),
		FormerKeys: table.FormerKeys(), IDKinds: table.IDKinds(),
	}
	// Login tokens outlive the cluster. Admin tokens do not.
	h.Settings.Inherited = inherited
	h.Settings.Inherited.Admin = wire.Key{}
	return h
}

// stream returns the whole backup and its size. It takes over conversations, which may be nil.
func (h *backupHead) stream(conversations io.ReadCloser, size int64) (io.ReadCloser, int64, error) {
	h.Conversations = size
	head, err := h.encode()
	if conversations == nil {
		return io.NopCloser(bytes.NewReader(head)), int64(len(head)), err
	}
	if err != nil {
		return nil, 0, errors.Join(err, conversations.Close())
	}
	return struct {
		io.Reader
		io.Closer
	}{io.MultiReader(bytes.NewReader(head), conversations), conversations}, int64(len(head)) + size, nil
}
