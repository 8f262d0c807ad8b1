package api

import (
	"cmp"
	"context"
	"errors"
	"io"
	"math"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/access"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/routing/leader"
	"imroute/node/internal/store"
	"imroute/raftfsm"
)

// Restore brings a backup into this cluster. Its private groups are closed before its conversations take effect.
// Their writer checks them completely, and takes all or none. The rest of the table follows.
// Without replace, the cluster must be empty. Restore returns once a majority has everything.
func (s *Service) Restore(ctx context.Context, backup io.Reader, replace bool) error {
	return s.RestoreAfter(ctx, backup, replace, func() error { return nil })
}

// RestoreAfter is Restore. It calls begin after the checks of the cluster, and before the first change.
func (s *Service) RestoreAfter(ctx context.Context, backup io.Reader, replace bool, begin func() error) error {
	h, err := readHead(backup)
	if err != nil {
		return err
	}
	err = s.restore(ctx, h, backup, replace, begin)
	if info := h.info(); err == nil {
		s.FirstRestore.Record(info.Cluster, info.Made)
	}
	return err
}

// restore reads the rest of a backup after its head.
func (s *Service) restore(ctx context.Context, h *backupHead, backup io.Reader, replace bool, begin func() error) error {
	saved := access.NewSavedRules(h.GroupRules)
	if err := s.mayRestore(ctx, h, saved, replace); err != nil {
		return err
	}
	unset, err := s.unsetModes(ctx, h)
	if err != nil {
		return err
	}
	if err := begin(); err != nil {
		return err
	}
	if !replace || h.Cluster != s.Table.ClusterID() {
		if err := s.restoreProtections(ctx, h); err != nil {
			return err
		}
	}
	if err := s.restoreKinds(ctx, h); err != nil {
		return err
	}
	if h.lacksMessages() {
		s.Log.Warn("the backup that is being restored lacks the stored conversations", "hint", h.info().Lack())
	}
	if h.Conversations > 0 {
		var unclosed error // the writer would only report an incomplete backup
		held := holdEnd(backup, h.Conversations, func() error { unclosed = s.closeGroups(ctx, saved, unset); return unclosed })
		if err := s.restoreConversations(ctx, held, h.Conversations); err != nil {
			return cmp.Or(unclosed, err)
		}
	} else if replace && s.Coordinator.InDatabase() { // its own tools may have restored the database
		if err := s.releaseRestored(ctx); err != nil {
			return err
		}
	}
	if replace && h.Cluster == s.Table.ClusterID() { // this cluster still has its keys and bans
		if err := s.closeGroups(ctx, saved, unset); err != nil {
			return err
		}
		return s.fenceRestore(ctx)
	}
	// The caller may go now. Half a restored table would help nobody.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), restoreWait)
	defer cancel()
	up := s.upNodes()
	if err := s.restoreTable(ctx, h, saved, unset); err != nil {
		return admin.Errorf(admin.StatusUnavailable, "the conversations are restored, but not all keys and bans: %v", err).
			WithHint("run the command again, with --replace")
	}
	if err := s.closeNewerGroups(ctx, h); err != nil {
		return admin.Errorf(admin.StatusUnavailable, "the backup is restored, but private rooms that are newer than it may be open: %v", err).
			WithHint("run the command again, with --replace")
	}
	s.awaitReturn(ctx, up)
	return s.fenceRestore(ctx)
}

// unsetModes returns what the groups without a setting count as when a backup's rules are merged into the table's.
// The table has a say only if the messages that it protects outlast the restore, which they do in a database, and
// if that database has recorded its rules.
func (s *Service) unsetModes(ctx context.Context, h *backupHead) (access.Unset, error) {
	rules := s.Access.Rules()
	unset := access.Unset{Saved: rules.UnsetAt(h.FeatureLevel)}
	opens := slices.ContainsFunc(h.GroupRules, func(r raftfsm.GroupRule) bool { return r.Flags&raftfsm.GroupOpen != 0 })
	if !opens || !s.Coordinator.InDatabase() || h.Conversations > 0 || h.info().ClosesNewerRooms() {
		return unset, nil
	}
	if _, err := s.storeTimeline(ctx, storeWait); err != nil { // a new cluster may have no writer yet
		return unset, err
	}
	hasData, err := s.Coordinator.HasData(ctx)
	if hasData {
		unset.Table = rules.Unset()
	}
	return unset, err
}

// namesPerLine is how many groups one line of the log names.
const namesPerLine = 100

// closeNewerGroups makes the groups private whose access nobody knows. They are in the database and newer than a
// backup whose cluster may have recorded no rules there. It follows restoreTable.
func (s *Service) closeNewerGroups(ctx context.Context, h *backupHead) error {
	if !h.info().ClosesNewerRooms() || !s.Coordinator.InDatabase() || h.Cluster == s.Table.ClusterID() {
		return nil
	}
	groups, err := s.Coordinator.GroupsBegunSince(ctx, time.Unix(h.MadeUnix, 0))
	if err != nil {
		return err
	}
	table := s.Table.GroupRules()
	var closed []raftfsm.GroupRule
	for _, g := range groups {
		known := table.Flags(g.Tenant, g.Name, "")&raftfsm.GroupAccess != 0
		if !known && !table.Private(g.Tenant, g.Name) {
			closed = append(closed, raftfsm.GroupRule{Tenant: g.Tenant, Group: g.Name, Flags: raftfsm.GroupPrivate})
		}
	}
	for part := range slices.Chunk(closed, namesPerLine) { // first, because a repetition does not name them again
		var names []string
		for _, r := range part {
			names = append(names, r.Tenant+":"+r.Group)
		}
		s.Log.Warn("making rooms private that are newer than the backup, because their access is unknown", "names", names,
			"hint", "open those that were open: imctl group set GROUP --tenant TENANT --access open")
	}
	return s.proposeGroupRules(ctx, closed...)
}

// closeGroups returns once the groups that are private in a backup are private on all nodes.
func (s *Service) closeGroups(ctx context.Context, saved access.SavedRules, unset access.Unset) error {
	if err := s.fresh(ctx, "which groups are private"); err != nil {
		return err
	}
	changes := saved.AccessChanges(s.Table.GroupRules(), unset)
	if len(changes) > 0 {
		s.Log.Warn("taking access settings of groups from the backup, which may make groups private",
			"hint", "`imctl group default` and `imctl group show` show what applies now")
	}
	if err := s.proposeGroupRules(ctx, changes...); err != nil || len(changes) == 0 {
		return err
	}
	return s.fence(ctx, nil)
}

// restoreConversations checks the outcome after an error. Followers answer no heartbeat while they
// install a large backup, so the writer loses its leadership although the backup takes effect.
func (s *Service) restoreConversations(ctx context.Context, backup io.Reader, size int64) error {
	before, err := s.storeTimeline(ctx, storeWait)
	if err != nil {
		return admin.Errorf(admin.StatusUnavailable, "no node writes to the stored conversations, and nothing was changed: %v", err)
	}
	defer s.Stored.AnnounceRestore() // also if the outcome is unknown
	if err = s.Coordinator.Restore(ctx, backup, size); err == nil {
		return s.releaseRestored(ctx)
	}
	if why, told := errors.AsType[*wire.Error](err); told && why.Code != wire.Unknown {
		return err // nothing was changed
	}
	if now, err := s.storeTimeline(ctx, restoreWait); err == nil && now > before {
		return s.releaseRestored(ctx)
	}
	_ = s.releaseRestored(ctx) // the error below has the same remedy
	return &admin.Error{
		Code: wire.Unknown, Hint: "run the command again, with --replace",
		Text: "the conversations may be restored, but keys and bans are not: " + err.Error(),
	}
}

// releaseRestored goes on if the caller has left, because open ids would otherwise answer from their former state.
func (s *Service) releaseRestored(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), releaseWait)
	defer cancel()
	if err := s.Coordinator.ReleaseRestored(ctx); err != nil {
		return admin.Errorf(admin.StatusUnavailable, "the conversations are restored, but open ids may still have their former state, "+
			"and keys and bans are not restored: %v", err).WithHint("run the command again, with --replace")
	}
	return nil
}

// releaseWait outlasts the lease of a node that does not answer.
const releaseWait = time.Minute

// storeTimeline waits until a majority follows a writer, and returns a number that each restore raises.
func (s *Service) storeTimeline(ctx context.Context, wait time.Duration) (store.At, error) {
	if _, err := s.Coordinator.DoAll(ctx, wait, store.Renewal{}.Op()); err != nil { // it changes nothing
		return 0, err
	}
	r, err := s.read(ctx, store.RulesQuery{})
	if r.Timeline != 0 {
		return r.Timeline, err
	}
	// A store without lives has generations. Its next message would reach that of the table.
	return store.At(max(wire.Epoch(r.At).Generation(), s.Table.Generation())), err
}

// restoreWait limits how long settings, keys and bans take.
const restoreWait = 2 * time.Minute

func (s *Service) mayRestore(ctx context.Context, h *backupHead, saved access.SavedRules, replace bool) error {
	if err := s.fresh(ctx, "whether this cluster is empty"); err != nil {
		return err
	}
	if needs, level := h.FeatureLevel, s.Table.FeatureLevel(); level < needs {
		return admin.Errorf(admin.StatusConflict, "this cluster cannot restore backups of feature level %d yet: it has agreed on %d", needs, level).
			WithHint("once all nodes run this version, run `imctl cluster upgrade`")
	}
	if replace {
		return nil
	}
	var has []string
	if len(s.Table.APIKeys()) > 0 {
		has = append(has, "API keys")
	}
	if len(s.Table.Bans()) > 0 {
		has = append(has, "bans")
	}
	if s.Table.HasBlocks() {
		has = append(has, "blocks")
	}
	if own, err := s.hasOwnRules(ctx, h, saved); err != nil {
		return err
	} else if own {
		has = append(has, "rules for groups")
	}
	if h.Conversations > 0 {
		hasData, err := s.Coordinator.HasData(ctx)
		if err != nil {
			return err
		}
		if hasData {
			has = append(has, "stored conversations, stored sessions, state, schedules or other data")
		}
	}
	if len(has) == 0 {
		return nil
	}
	return admin.Errorf(admin.StatusConflict, "this cluster is not empty: it has %s", strings.Join(has, " and ")).
		WithHint("restore into a new cluster, whose nodes start with empty data folders. " +
			"To replace what this one has, or to retry an interrupted restore, add --replace")
}

// hasOwnRules reports whether somebody has set rules for groups in this cluster. It leaves out those that came
// with the database, and those of an attempt to restore this backup that failed after closeGroups.
func (s *Service) hasOwnRules(ctx context.Context, h *backupHead, saved access.SavedRules) (bool, error) {
	resumes := h.Conversations > 0 && h.Cluster != s.Table.ClusterID()
	for r := range s.Table.GroupRules().All() {
		if name := (raftfsm.GroupRule{Tenant: r.Tenant, Group: r.Group}); !resumes || r.Flags != saved[name]&raftfsm.GroupAccess {
			inherited, err := s.Coordinator.InheritsRules(ctx)
			return !inherited, err
		}
	}
	return false, nil
}

// restoreTable brings back settings, keys, bans, blocks and rules for groups. Every command may be
// repeated.
func (s *Service) restoreTable(ctx context.Context, h *backupHead, saved access.SavedRules, unset access.Unset) error {
	// First, so that private groups are open for as short a time as possible. A database has writers that are newer
	// than the backup's.
	if err := s.proposeGroupRules(ctx, saved.Changes(s.Table.GroupRules(), unset, s.Coordinator.InDatabase())...); err != nil {
		return err
	}
	s.Coordinator.AwaitRecord(ctx) // a new generation merges the record into the table
	if h.Cluster != s.Table.ClusterID() {
		if err := s.newGeneration(ctx, h); err != nil {
			return err
		}
	}
	settings := h.Settings
	commands := []*raftfsm.Command{{Kind: raftfsm.KindSetSettings, Inherited: settings.Inherited, Settings: raftfsm.SettingsChange{
		Duplicate: &settings.Duplicate, Voters: &settings.Voters, OnePerClass: &settings.OnePerClass, LoginKeys: h.LoginKeys[:min(len(h.LoginKeys), raftfsm.MaxNodes)],
	}}}
	// A backup without these settings leaves those of the founding in force. This cluster's lease may be longer.
	if settings.RemoveAfter != 0 && leader.CheckRemoveAfter(settings.RemoveAfter, s.Timings.Lease) == nil {
		commands[0].Settings.RemoveAfter = &settings.RemoveAfter
	}
	if settings.AutoRebalance {
		commands[0].Settings.AutoRebalance = &settings.AutoRebalance
	}
	commands = append(commands, raftfsm.FormerKeyCommands(h.FormerKeys)...)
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
		g.Go(func() error { _, err := s.propose(gctx, c); return err })
	}
	return g.Wait()
}

// returnWait limits how long a restore waits for the nodes.
const returnWait = 5 * time.Second

// awaitReturn waits until nodes have begun their next incarnation after a new generation, and this one has its
// lease. Until then they refuse logins.
func (s *Service) awaitReturn(ctx context.Context, nodes []raftfsm.Node) {
	isDown := func(n raftfsm.Node) bool {
		now, member := s.Table.Node(n.ID)
		return member && now.State == raftfsm.Down
	}
	for end := clock.Now() + returnWait; slices.ContainsFunc(nodes, isDown) || s.Owner.Current() == nil || s.leaseLeft() <= 0; {
		if clock.Now() > end || !clock.Sleep(ctx, poll) {
			return
		}
	}
}

// newGeneration makes epochs and message numbers higher than all that the lost cluster gave out,
// also after the backup. Programs and devices remember them.
func (s *Service) newGeneration(ctx context.Context, h *backupHead) error {
	written, err := s.Coordinator.DatabaseGeneration(ctx)
	if err != nil {
		return err
	}
	want := int(h.Generation) + raftfsm.RestoredGeneration
	if written > s.Table.Generation() { // by a cluster that was restored before
		want = max(want, int(written)+1)
	}
	if next := uint16(min(want, math.MaxUint16)); next > s.Table.Generation() {
		if _, err := s.propose(ctx, s.Table.Recovery(next, s.now())); err != nil {
			return err
		}
	}
	if h.Conversations == 0 && !s.Coordinator.InDatabase() {
		return nil
	}
	_, err = s.Coordinator.DoAll(ctx, restoreWait, store.Renewal{Recoveries: s.Table.Generation()}.Op())
	return err
}
