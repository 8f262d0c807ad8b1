package embedded

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh"
	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/scrub"
	"imroute/node/internal/store"
	"imroute/raftfsm/raftgroup"
)

// driver implements store.Driver. It gives this node a copy of the store once the node is a voter of
// the routing table, or a spare.
type driver struct {
	store.Host
	store.Peers
	store.Local

	copy   atomic.Pointer[member] // nil: this node has none
	short  atomic.Bool            // the copy votes, and has no space
	spared atomic.Bool            // the disk is full or failing, and the other copies suffice
	full   atomic.Bool            // short and not spared: no message is stored
	keptUp atomic.Int64           // when the copy was opened or last reached wanted, by clock.Now

	oversize atomic.Bool // the copy votes, and its files take too much space; it is short unless compacting will help
	compact  atomic.Bool // see Compact

	election atomic.Pointer[raftgroup.Store] // of the latest copy, which may be closed
	repair   repair
	replaced atomic.Bool   // the files of a damaged copy are still there
	changing chan struct{} // capacity 1; full while the leader decides on a change of the members, and makes it

	// Owned by keepHealing, by clock.Now.
	inspected      []store.Copy // the answers to the last inspection
	inspectedUntil time.Duration
	nextHandOver   time.Duration
	soundSince     time.Duration
	nextResume     time.Duration
	resumes        int

	// Owned by Reconcile.
	wanted   store.At // a position that the copy did not have
	isMember bool     // RecordMember was called
}

// NewDriver returns the driver of conversations that are stored on the nodes. It opens nothing yet.
func NewDriver(host store.Host, peers store.Peers, local store.Local) store.Driver {
	return &driver{Host: host, Peers: peers, Local: local, changing: make(chan struct{}, 1)}
}

func (h *driver) founders() []wire.NodeID { return h.Table.Settings().History }

func (h *driver) Exists() bool  { return len(h.founders()) > 0 }
func (h *driver) OnNodes() bool { return h.Exists() }
func (h *driver) Full() bool    { return h.full.Load() }

// A copy that fails is closed, and it does not outlive its cluster.

func (*driver) Failure() *store.Failure                    { return nil }
func (*driver) Verifiable() error                          { return nil }
func (*driver) Generation(context.Context) (uint16, error) { return 0, nil }

func (h *driver) Mismatch() *wire.Error {
	if h.Table.Settings().Database {
		return wire.Errorf(wire.Refused, "the conversations of this cluster are in a database: restart this node with --store")
	}
	return nil
}

func (h *driver) Storage() store.Storage {
	if c := h.copy.Load(); c != nil {
		return c
	}
	return nil
}

func (h *driver) Election() *raftgroup.Store { return h.election.Load() }

func (h *driver) Copied() store.At {
	if c := h.copy.Load(); c != nil {
		return c.Last()
	}
	return 0
}

// RehearseUpgrade finds nothing: a copy is migrated by entries of its log, which cannot be refused.
func (*driver) RehearseUpgrade(context.Context) error { return nil }

// Reconcile implements store.Driver. On the leader it keeps the members of the store's group in step with
// the voters of the routing table.
func (h *driver) Reconcile(ctx context.Context) error {
	voters, err := h.Voters()
	if err != nil {
		return err
	}
	if !h.reconcileRepair(voters) {
		return nil
	}
	founders, c := h.founders(), h.copy.Load()
	if c == nil {
		if self, _ := h.Table.Node(h.Self); self.Spare || h.HasFolder() || slices.Contains(slices.Concat(voters, founders), h.Self) {
			return h.open(founders)
		}
		return nil
	}
	h.checkCapacity(ctx, c, voters)
	if err := h.recordProgress(c); err != nil {
		return err
	}
	switch {
	case c.IsLeader():
		if err := c.Upgrade(); err != nil && !errors.Is(err, store.ErrNotWriter) {
			return fmt.Errorf("upgrade the format: %w", err)
		}
		return h.follow(ctx, c, voters)
	case h.Routing.IsLeader() && h.lost(ctx, c, founders, voters):
		h.Log.Error("the stored conversations were lost with the nodes that had them; new ones begin", "hint", "`imctl cluster restore` brings back a backup")
		return c.Bootstrap(voters...)
	}
	return nil
}

// open opens this node's copy. A founder founds the group when it opens it for the first time.
func (h *driver) open(founders []wire.NodeID) error {
	was := h.WasMember()
	if was || !slices.Contains(founders, h.Self) {
		founders = nil
	}
	raft := h.Raft
	raft.Layer = h.Mesh.Layer(mesh.HistoryRaft)
	raft.Fatal, raft.VoteFloor = h.failed, h.repair.now().floor
	raft.Spare = h.spareSpace
	cfg := GroupConfig{Dir: h.Dir, Founders: founders, WasMember: was && raft.VoteFloor == 0, FreeDisk: h.Disk.Free, Raft: raft}
	c, err := openGroup(cfg, h.found, h.Capacity.Reserve()/2)
	if err != nil {
		if was || isDamage(err) || errors.Is(err, wire.ErrNewer) {
			h.failed(err)
			return nil
		}
		return err
	}
	c.clock = h.Clock
	h.keptUp.Store(int64(clock.Now())) // a new copy has not lagged yet
	h.recordAside()                    // before lost can see an empty copy
	h.election.Store(c.Store)
	h.copy.Store(&member{c})
	h.Log.Info("this node has a replica of the stored conversations", "founded", founders != nil)
	return nil
}

// spareSpace implements store.Config.Spare. A disk that cannot be measured has none.
func (h *driver) spareSpace() uint64 {
	free, _ := h.Disk.Free()
	return free - min(free, h.Capacity.Reserve())
}

func (h *driver) recordProgress(c *member) error {
	last := c.Last()
	if !h.isMember && last > 0 { // an empty copy would look damaged after a restart
		if err := h.RecordMember(); err != nil {
			return err
		}
		h.isMember = true
	}
	if last >= h.wanted {
		h.wanted = h.Position()
		h.keptUp.Store(int64(clock.Now()))
	}
	return nil
}

// compactRetry is the pause after a failure to make space.
const compactRetry = 5 * time.Second

// Repair implements store.Driver.
func (h *driver) Repair(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { h.keepHealing(ctx) })
	wg.Go(func() { h.keepFreeing(ctx) })
	scrub.Run(ctx, func(pace func(int) error) {
		_ = h.checkFiles(ctx, pace) // found gets damage, and the next pass retries the rest
	})
}

// Compact implements store.Driver.
func (h *driver) Compact() { h.compact.Store(true) }

// compactRest times the duration of a compaction is the pause before the next one that only another node needs.
const compactRest = 10

// keepFreeing gives back what a copy no longer needs, if it is too large for this node or another. That may
// take minutes.
func (h *driver) keepFreeing(ctx context.Context) {
	var rested time.Duration // by clock.Now
	for clock.Tick(ctx, store.Tick) {
		c, began := h.copy.Load(), clock.Now()
		asked := began >= rested && h.compact.Swap(false)
		if c == nil || !h.oversize.Load() && !asked {
			continue
		}
		var err error
		if !h.MayGrow(0) { // the disk is short of space, and not only --store-max
			err = c.Shrink(ctx)
		}
		err = errors.Join(err, c.Free(ctx))
		rested = clock.Now() + compactRest*(clock.Now()-began)
		if err != nil && ctx.Err() == nil {
			h.Log.Warn("deleted messages still use disk space; trying again", "err", err)
			clock.Sleep(ctx, compactRetry)
		}
	}
}

func (h *driver) Status() store.Status {
	c, damaged := h.copy.Load(), h.repair.now().phase != sound
	if c == nil {
		return store.Status{Opening: h.HasFolder(), Damaged: damaged}
	}
	timeline, last := c.Timeline(), c.Last()
	members, changed, err := c.Members()
	st := store.Status{
		Copy: true, Writes: c.IsLeader(),
		Votes: slices.Contains(members, raftgroup.Member{ID: h.Self, Voter: true}), Changing: err != nil || changed > c.CommitIndex(),
		Changes: timeline.Count(last), Lag: lag(wire.Epoch(last), wire.Epoch(h.Position())), Sessions: c.hasSessions(),
		Bytes: c.Size(), Full: h.short.Load(), Fsync: c.Stats().Fsync.Quantile(.99),
		Damaged: damaged, Replaced: h.replaced.Load(), Transfer: c.machine.incoming.progress(),
	}
	if versions := h.Versions(); len(versions) > 0 {
		st.Version = versions[0]
	}
	if st.Lag > 0 {
		st.Behind = clock.Now() - time.Duration(h.keptUp.Load())
	}
	return st
}

// lag estimates the changes between two positions. The numbers may have jumped in between, and
// the copy does not know how far.
func lag(copied, position wire.Epoch) uint64 {
	if position <= copied {
		return 0
	}
	if n := max(position.Counter(), copied.Counter()+1) - copied.Counter(); n < maxLag {
		return n
	}
	return 1
}

// maxLag is more changes than a copy can lag behind. A larger difference is a jump.
const maxLag = 1 << 32

// handOverWait bounds the time that a node needs longer to end because it writes.
const handOverWait = time.Second

func (h *driver) Close() error { return h.closeCopy(h.copy.Load()) }

func (h *driver) closeCopy(c *member) error {
	if c == nil {
		return nil
	}
	if c.IsLeader() { // the next writer then need not wait until this one is missed
		h.handOver(c, 0)
	}
	return c.Close()
}

// handOver lets another node write; 0: any.
func (h *driver) handOver(c *member, to wire.NodeID) {
	ctx, cancel := context.WithTimeout(context.Background(), handOverWait)
	defer cancel()
	if err := c.TransferLeadership(ctx, to); err != nil {
		h.Log.Info("no other node took over the stored conversations at once", "err", err)
	}
}
