// Package cluster makes a data folder a member of a cluster, keeps it one, and lets it leave.
//
// [Enter] founds a cluster, joins one, or loads what an earlier start left. The result, [Self], is
// what the rest of the node is built with. [Member] then works until the node ends: it admits
// joiners, keeps the mesh in step with the member list, renews certificates, drains and leaves, and
// notices when this node was removed. It also decides whether the cluster can do without a node: see
// spare.go. DESIGN.md explains the rules.
package cluster

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh"
	"imroute/mesh/wire"
	"imroute/node/internal/base/guard"
	"imroute/node/internal/base/walltime"
	"imroute/node/internal/routing/leader"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/routing/quorum"
	"imroute/node/internal/store/coordinator"
	"imroute/raftfsm"
	"imroute/raftfsm/raftgroup"
)

// ErrLeft ends a node that left the cluster as an operator asked. A node that was removed ends with
// ownership.ErrRemoved.
var ErrLeft = errors.New("left the cluster")

// Parts are what a Member works with. Every field is required unless its comment says otherwise.
type Parts struct {
	Table       *raftfsm.FSM
	Mesh        *mesh.Mesh
	Store       *raftgroup.Store
	Lineage     *Lineage
	Quorum      *quorum.Client
	Leader      *leader.Leader
	Owner       *ownership.Owner
	Lease       *ownership.Lease
	Coordinator *coordinator.Coordinator
	Clock       *walltime.Clock
	Clients     Clients
	Program     Program
	Restore     Restore
	Audit       *slog.Logger // gets who joined, and who was refused

	// Everywhere returns once each node has applied an entry of the table, or has lost its lease.
	Everywhere func(ctx context.Context, index uint64) error

	// AdminNames are the names for a certificate of the admin API; see ServerNames. Empty: it needs
	// none.
	AdminNames   []string
	Zone         string        // may be empty
	DrainTimeout time.Duration // limits StepDown; 0: see stepDownTime
	BeforeWrite  func() error  // see system.Host; may be nil

	// DelayLeave is for tests, and may be nil. While it returns true, a node that has lost its vote does not remove itself.
	DelayLeave func() bool
}

// Restore is that of the backup with which the node's cluster begins. *backup.FirstRestore implements it.
type Restore interface {
	// Pending tells whether there is such a backup, and it is not restored yet.
	Pending() bool
}

// Member is a running node as a member of its cluster. Its methods are safe for concurrent use.
type Member struct {
	Parts
	ctx  context.Context // ends with the node
	stop func(why error)
	self *Self
	log  *slog.Logger

	adminCert   adminCert
	admission   admission
	pace        pace
	leave       leave
	refusals    *guard.Log       // for Audit
	restart     chan wire.NodeID // capacity 1: the node that passed on an operator's wish
	restartable atomic.Bool      // see AllowRestart
	ending      atomic.Bool      // this process is about to end; see StepDown
	refused     chan struct{}    // capacity 1: a peer says that this node is no member
	out         atomic.Bool      // this node is no longer a member, and about to end
	cleanedUp   chan struct{}    // closed when endMembership has done its work
	caFile      sync.Mutex       // held while the file with the CA keys changes
	// Since when the newest CA's key is missing, or 0. Owned by keepSecrets.
	orphaned time.Duration
	keyless  atomic.Int64 // by clock.Now: since when this voter finds no CA key; 0: it has one
	outdated atomic.Bool  // most other members have certificates of an unknown CA

	stranger atomic.Pointer[stranger] // the latest; nil: none

	operatorOffer atomic.Uint64 // the id of the last offer that this node has made for an operator
	decided       chan struct{} // capacity 1: this node has given way, or an operator lets it serve again

	damage atomic.Pointer[string] // what scrubFolder has found; nil: nothing
	disk   diskProbe

	loads   atomic.Pointer[Loads]
	margins margins
	rollout rollout
}

// New returns a Member without its Parts. Several of them ask the Member, so it must exist first. Attach comes
// before any of them starts. stop ends the node, and does not wait for the end.
func New(ctx context.Context, self *Self, stop func(why error)) *Member {
	m := &Member{
		ctx: ctx, stop: stop, self: self, log: self.cfg.Log,
		adminCert: adminCert{ready: make(chan struct{})},
		leave:     leave{now: make(chan struct{}, 1), stays: make(chan struct{}, 1)},
		rollout:   rollout{released: make(chan struct{})},
		restart:   make(chan wire.NodeID, 1),
		refused:   make(chan struct{}, 1),
		cleanedUp: make(chan struct{}),
		decided:   make(chan struct{}, 1),
	}
	m.loads.Store(&Loads{})
	return m
}

// Attach completes the Member, which then does nothing yet but answer: see Run.
func (m *Member) Attach(parts Parts) {
	m.Parts, m.adminCert.names, m.refusals = parts, parts.AdminNames, guard.NewLog(parts.Audit)
	m.self.lan.storeVersions, m.self.lan.lease = parts.Coordinator.Versions, parts.Lease
	parts.Mesh.Handle(wire.CallReplication, wire.Answer(m.replication))
	parts.Mesh.Handle(wire.CallSuperseded, wire.Answer(m.handleSuperseded))
	parts.Mesh.Handle(wire.CallSecrets, wire.Answer(m.handleSecrets))
	parts.Mesh.Handle(wire.CallWhere, wire.Answer(m.handleWhere))
}

// Run returns when ctx has ended and everything that it does is over.
func (m *Member) Run(ctx context.Context) {
	work := []func(context.Context){
		m.connectPeers, m.lookForPeers, m.watchRemoval, m.keepSecrets, m.followDrain, m.leaveWhenAsked, m.restartWhenAsked, m.watchFolder,
		m.scrubFolder, m.checkSecret,
		m.reportSilence, m.trackAddresses, m.watchRecovery,
		m.knock, m.watchRivals, m.probeForCopies, m.followSupersession, m.watchRollout,
	}
	if len(m.adminCert.names) > 0 {
		work = append(work, m.keepAdminCertificate)
	}
	var wg sync.WaitGroup
	for _, f := range work {
		wg.Go(func() { f(ctx) })
	}
	wg.Wait()
	m.margins.surveys.Wait()
}

// Fail stops the node, whose folder can no longer be trusted, and returns err.
func (m *Member) Fail(err error) error {
	m.stop(err)
	return err
}
