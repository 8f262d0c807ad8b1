package postgres

import (
	"cmp"
	"context"
	cryptorand "crypto/rand"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/nostore"
	"imroute/node/internal/store"
	"imroute/raftfsm"
	"imroute/raftfsm/raftgroup"
)

// driver implements store.Driver. The leader of the routing table is the writer.
type driver struct {
	store.Host
	store.Peers
	store.Local
	openDump store.OpenDump

	open     atomic.Pointer[storage]       // nil: this node has not connected yet
	unopened atomic.Pointer[store.Failure] // why the last attempt has failed

	beats     sync.WaitGroup
	stopBeats context.CancelFunc // set before open
}

// NewDriver returns the driver of conversations that are stored in host.Database. It does not connect yet.
func NewDriver(host store.Host, peers store.Peers, local store.Local, openDump store.OpenDump) store.Driver {
	return &driver{Host: host, Peers: peers, Local: local, openDump: openDump}
}

func (*driver) Exists() bool                 { return true }
func (h *driver) Election() *raftgroup.Store { return h.Routing }

// The nodes have no copies.

func (*driver) OnNodes() bool     { return false }
func (*driver) Verifiable() error { return store.ErrDatabase }
func (*driver) Copied() store.At  { return 0 }
func (*driver) Compact()          {}
func (*driver) Filling() bool     { return false }

func (*driver) Inspect(context.Context) error                        { return nil }
func (*driver) Dismiss(context.Context, wire.NodeID) (uint64, error) { return 0, store.ErrNotWriter }
func (*driver) Full() bool                                           { return false }

func (h *driver) Mismatch() *wire.Error {
	if len(h.Table.Settings().History) > 0 {
		return wire.Errorf(wire.Refused, "the conversations of this cluster are on its nodes: restart this node without --store")
	}
	return nil
}

func (h *driver) Storage() store.Storage {
	if s := h.open.Load(); s != nil {
		return s
	}
	return nil
}

// Reconcile connects to the database, unless this node has done so.
func (h *driver) Reconcile(ctx context.Context) error {
	if h.open.Load() != nil {
		return nil
	}
	_ = os.RemoveAll(h.dumpDir()) // of a restore that a crash has ended; the next one reports an error
	db, err := open(ctx, credentials{url: h.Database, file: h.DatabaseFile}, h.Log)
	if err != nil {
		h.unopened.Store(store.FailureOf(err))
		return err
	}
	db.clock = h.Clock
	s := &storage{Store: db, driver: h}
	s.copies = copyWatch{self: h.Self, folder: cmp.Or(h.LockID, cryptorand.Text()), table: h.Table}
	ctx, h.stopBeats = context.WithCancel(ctx)
	h.beats.Go(func() { s.keepOwnership(ctx) })
	h.open.Store(s)
	return nil
}

// RehearseUpgrade uses connections of its own, because an open Storage would let this node write.
func (h *driver) RehearseUpgrade(ctx context.Context) error {
	db, err := open(ctx, credentials{url: h.Database, file: h.DatabaseFile}, h.Log)
	if err != nil {
		return err
	}
	defer db.Close()
	if err := db.CheckMigration(ctx); err != nil {
		return err
	}
	return db.Rehearse(ctx)
}

func (h *driver) Close() error {
	if s := h.open.Load(); s != nil {
		h.stopBeats()
		h.beats.Wait()
		s.Close()
	}
	return nil
}

func (h *driver) Status() store.Status {
	s := h.open.Load()
	if s == nil {
		return store.Status{Opening: h.HasFolder()}
	}
	return store.Status{Copy: true, Writes: h.Routing.IsLeader(), Changes: s.Timeline().Count(s.Last())}
}

// Versions are unknown, unless somebody else holds the database. Then this cluster has nothing there to lose.
func (h *driver) Versions() raftfsm.Versions {
	if s := h.open.Load(); s != nil && (s.hasAccess() == heldByOther || s.hasAccess() == heldByCopy) {
		return nil
	}
	return raftfsm.UnknownVersions()
}

func (h *driver) Failure() *store.Failure {
	if s := h.open.Load(); s != nil {
		return s.Failure()
	}
	return h.unopened.Load()
}

func (h *driver) Problem(ctx context.Context) string {
	s := h.open.Load()
	switch failure := h.Failure(); {
	case failure != nil:
		return failure.Error()
	case s == nil:
		return "the node has no connection to the database yet"
	case s.Fenced() && h.Routing.IsLeader(), s.awaitsCopy():
		return s.whyFenced()
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if _, err := s.Ask(ctx, store.SyncQuery{}, 0); err != nil {
		return strings.Join(strings.Fields(err.Error()), " ")
	}
	return ""
}

func (h *driver) Generation(ctx context.Context) (uint16, error) {
	s := h.open.Load()
	if s == nil {
		return 0, wire.Errorf(wire.Unavailable, "this node has no connection to the database yet: its log shows why")
	}
	term, err := s.Term(ctx)
	return wire.Epoch(term).Generation(), err
}

// failureWait is how long a leader has a failure before it hands over. By then the other nodes have
// noticed a failure that they share.
const failureWait = 1500 * time.Millisecond

// handOverWait bounds one attempt to hand over.
const handOverWait = 5 * time.Second

// Repair hands the leadership to another voter while only this node cannot use the database. The
// leader of the routing table is the writer, so nothing would be stored otherwise.
func (h *driver) Repair(ctx context.Context) {
	fine := clock.Now()
	for clock.Tick(ctx, store.Tick) {
		h.announce()
		f := h.Failure()
		switch {
		case f == nil:
			fine = clock.Now()
		case h.Routing.IsLeader() && clock.Now()-fine > failureWait:
			h.handOver(ctx, f)
			fine = clock.Now()
		}
	}
}

func (h *driver) handOver(ctx context.Context, why *store.Failure) {
	voters, err := h.Routing.Voters()
	if err != nil {
		return
	}
	able := slices.DeleteFunc(h.Survey(ctx), func(c store.Copy) bool {
		serves := c.Node.ID != h.Self && c.Node.State == raftfsm.Up && slices.Contains(voters, c.Node.ID)
		return !serves || c.Err != nil || !c.Copy || c.Problem != ""
	})
	if len(able) == 0 || h.Failure() == nil {
		return
	}
	to := able[rand.N(len(able))].Node
	ctx, cancel := context.WithTimeout(ctx, handOverWait)
	defer cancel()
	if err := h.Routing.TransferLeadership(ctx, to.ID); err != nil {
		h.Log.Warn("this node cannot store messages, and the handover failed; trying again", "peer", to.Name, "err", err)
		return
	}
	h.Log.Warn("this node cannot store messages, so another node leads", "peer", to.Name, "err", why.Error())
}

// announce records in the routing table that the cluster uses a database, if the leader was built without
// the store and so cannot. That leader then hands over to a node that can write.
func (h *driver) announce() {
	id, _ := h.Routing.Leader()
	if leader, _ := h.Table.Node(id); nostore.Is(leader) && h.Started() {
		_ = h.choose() // the next tick tries again
	}
}

// choose records in the routing table that the cluster uses a database, unless it has a choice already.
func (h *driver) choose() error {
	if h.Table.Settings().Database || h.Mismatch() != nil {
		return nil
	}
	return h.Choose(raftfsm.SettingsChange{Database: true})
}
