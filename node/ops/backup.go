package ops

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"math"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/clock"
	"imroute/node/internal/history"
	"imroute/node/internal/history/ledger"
	"imroute/raftfsm"
)

// A backup is: magic (8 bytes) · format version (2, big-endian) · length of the head (4) · CRC-32C
// of the head (4) · head in CBOR · the stored conversations as package history copies them, with a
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

	MadeUnix int64 `cbor:"11,keyasint,omitempty"` // only describes the backup; earlier releases ignore it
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
func (o *Ops) Backup(ctx context.Context) (io.ReadCloser, int64, error) {
	if err := o.fresh(ctx, "what to back up"); err != nil {
		return nil, 0, err
	}
	conversations, size, err := o.Keeper.Backup(ctx)
	if err != nil {
		return nil, 0, err
	}
	return headOf(o.Table, o.Member.Inherited(), o.now()).stream(conversations, size)
}

func headOf(table *raftfsm.FSM, inherited raftfsm.Inherited, now time.Time) *backupHead {
	h := &backupHead{
		Cluster: table.ClusterID(), Generation: table.Generation(), FeatureLevel: table.FeatureLevel(),
		Settings: table.Settings(), LoginKeys: table.LoginKeys(), APIKeys: table.APIKeys(), Bans: table.Bans(),
		Blocks: table.Grab().BlockLists(), GroupRules: slices.Collect(table.GroupRules().All()), MadeUnix: now.Unix(),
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

// Restore brings a backup into this cluster. The conversations come first: their writer checks
// them completely, and takes all or none.
func (o *Ops) Restore(ctx context.Context, backup io.Reader, replace bool) error {
	h, err := readHead(backup)
	if err != nil {
		return err
	}
	if err := o.mayRestore(ctx, h, replace); err != nil {
		return err
	}
	if h.Conversations > 0 {
		if err := o.restoreConversations(ctx, backup, h.Conversations); err != nil {
			return err
		}
	}
	if replace && h.Cluster == o.Table.ClusterID() { // this cluster still has its keys and bans
		return o.fenceRestore(ctx)
	}
	// The caller may go now. Half a restored table would help nobody.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), restoreWait)
	defer cancel()
	if err := o.restoreTable(ctx, h); err != nil {
		return admin.Errorf(admin.StatusUnavailable, "the conversations are restored, but not all keys and bans: %v", err).
			WithHint("run the command again, with --replace")
	}
	return o.fenceRestore(ctx)
}

// restoreConversations checks the outcome after an error. Followers answer no heartbeat while they
// install a large backup, so the writer loses its leadership although the backup takes effect.
func (o *Ops) restoreConversations(ctx context.Context, backup io.Reader, size int64) error {
	before, err := o.storeLife(ctx, historyWait)
	if err != nil {
		return admin.Errorf(admin.StatusUnavailable, "no node writes to the stored conversations, and nothing was changed: %v", err)
	}
	if o.Stored != nil {
		defer o.Stored.AnnounceRestore() // also if the outcome is unknown
	}
	if err = o.Keeper.Restore(ctx, backup, size); err == nil {
		return nil
	}
	if why, told := errors.AsType[*wire.Error](err); told && why.Code != wire.Unknown {
		return err // nothing was changed
	}
	if now, err := o.storeLife(ctx, restoreWait); err == nil && now > before {
		return nil
	}
	return &admin.Error{
		Code: wire.Unknown, Hint: "run the command again, with --replace",
		Text: "the conversations may be restored, but keys and bans are not: " + err.Error(),
	}
}

// storeLife waits until a majority follows a writer, and returns a number that each restore raises.
func (o *Ops) storeLife(ctx context.Context, wait time.Duration) (history.At, error) {
	if _, err := o.Keeper.DoAll(ctx, wait, history.Renewal{}.Op()); err != nil { // it changes nothing
		return 0, err
	}
	r, err := o.askHistory(ctx, history.RulesQuery{})
	if r.Life != 0 {
		return r.Life, err
	}
	// A store without lives has generations. Its next message would reach that of the table.
	return history.At(max(wire.Epoch(r.At).Generation(), o.Table.Generation())), err
}

// restoreWait limits how long settings, keys and bans take.
const restoreWait = 2 * time.Minute

func (o *Ops) mayRestore(ctx context.Context, h *backupHead, replace bool) error {
	if err := o.fresh(ctx, "whether this cluster is empty"); err != nil {
		return err
	}
	needs := max(raftfsm.BackupFeatureLevel, h.FeatureLevel)
	if h.Settings.Inherited != (raftfsm.Inherited{}) {
		needs = max(needs, raftfsm.RevisionFeatureLevel)
	}
	if h.Conversations > 0 && o.Keeper.InDatabase() {
		needs = max(needs, raftfsm.DeliveryFeatureLevel)
	}
	if level := o.Table.FeatureLevel(); level < needs {
		return admin.Errorf(admin.StatusConflict, "this cluster cannot restore backups of feature level %d yet: it has agreed on %d", needs, level).
			WithHint("once all nodes run this version, run `imctl cluster upgrade`")
	}
	if replace {
		return nil
	}
	var has []string
	if len(o.Table.APIKeys()) > 0 {
		has = append(has, "API keys")
	}
	if len(o.Table.Bans()) > 0 {
		has = append(has, "bans")
	}
	if o.Table.HasBlocks() {
		has = append(has, "blocks")
	}
	if o.Table.GroupRules().Len() > 0 {
		has = append(has, "rules for groups")
	}
	if h.Conversations > 0 {
		changes, sessions, err := o.storeHas(ctx)
		if err != nil {
			return err
		}
		if changes {
			has = append(has, "stored conversations")
		}
		if sessions {
			has = append(has, "stored sessions or retained messages")
		}
	}
	if len(has) == 0 {
		return nil
	}
	return admin.Errorf(admin.StatusConflict, "this cluster is not empty: it has %s", strings.Join(has, " and ")).
		WithHint("restore into a new cluster, whose nodes start with empty data folders. To replace what this one has, or to repeat an interrupted restore, add --replace")
}

// storeHas tells what a restore would replace. A database may be full although the cluster is new, so it must
// answer.
func (o *Ops) storeHas(ctx context.Context) (changes, sessions bool, err error) {
	if o.Keeper.InDatabase() {
		r, err := o.askHistory(ctx, history.FeedQuery{AllTenants: true, Limit: 1})
		var st ledger.Stats
		if err == nil && o.Stored != nil {
			st, err = o.Stored.Stats(ctx)
		}
		if err != nil {
			return false, false, err
		}
		changes, sessions = len(r.Changes) > 0 || r.More, st.Sessions > 0 || st.Retained > 0
	}
	for _, c := range o.Keeper.Nodes(ctx) {
		changes, sessions = changes || c.Changes > 0, sessions || c.Sessions
	}
	return changes, sessions, nil
}

// restoreTable brings back settings, keys, bans, blocks and rules for groups. Every command may be
// repeated.
func (o *Ops) restoreTable(ctx context.Context, h *backupHead) error {
	// First, so that private groups are open for as short a time as possible.
	if err := o.proposeGroupRules(ctx, h.GroupRules...); err != nil {
		return err
	}
	up := o.upNodes()
	if h.Cluster != o.Table.ClusterID() {
		if err := o.newGeneration(ctx, h); err != nil {
			return err
		}
	}
	s := h.Settings
	commands := []*raftfsm.Command{{Kind: raftfsm.KindSetSettings, Inherited: s.Inherited, Settings: raftfsm.SettingsChange{
		Duplicate: &s.Duplicate, Voters: &s.Voters, OnePerClass: &s.OnePerClass, LoginKeys: h.LoginKeys[:min(len(h.LoginKeys), raftfsm.MaxNodes)],
	}}}
	for _, k := range h.APIKeys {
		commands = append(commands, newKeyCommand(k))
	}
	for _, b := range h.Bans {
		commands = append(commands, &raftfsm.Command{Kind: raftfsm.KindBan, Ban: b})
	}
	for part := range raftfsm.SplitBlockLists(h.Blocks) {
		commands = append(commands, &raftfsm.Command{Kind: raftfsm.KindBlock, Blocks: part})
	}
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(64)
	for _, c := range commands {
		g.Go(func() error { _, err := o.propose(gctx, c); return err })
	}
	if err := g.Wait(); err != nil {
		return err
	}
	for _, n := range up { // each begins its next incarnation
		for now, member := n, true; member && now.State == raftfsm.Down && clock.Sleep(ctx, poll); {
			now, member = o.Table.Node(n.ID)
		}
	}
	return nil
}

// newGeneration makes epochs and message numbers higher than all that the lost cluster gave out,
// also after the backup. Programs and devices remember them.
func (o *Ops) newGeneration(ctx context.Context, h *backupHead) error {
	written, err := o.Keeper.DatabaseGeneration(ctx)
	if err != nil {
		return err
	}
	want := int(h.Generation) + raftfsm.RestoredGeneration
	if written > o.Table.Generation() { // by a cluster that was restored before
		want = max(want, int(written)+1)
	}
	if next := uint16(min(want, math.MaxUint16)); next > o.Table.Generation() {
		if _, err := o.propose(ctx, o.Table.Recovery(next, o.now())); err != nil {
			return err
		}
	}
	if h.Conversations == 0 && !o.Keeper.InDatabase() {
		return nil
	}
	_, err = o.Keeper.DoAll(ctx, restoreWait, history.Renewal{Recoveries: o.Table.Generation()}.Op())
	return err
}
