// Package ownership decides which ids this node may deliver to, from a login to the end of delivery. It
// enforces two rules: an id has one owner in the cluster, and the next owner begins only after the former
// one is fenced. DESIGN.md gives the rules and the reason for each.
//
// A holder owns an id: a client's connection, or a handler inside a Go program. Incarnation.Hold is the
// only way to register a holder. The package does not know the kinds of connections.
package ownership

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/datadir"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/routing/quorum"
	"imroute/raftfsm"
	"imroute/raftfsm/raftgroup"
)

// ErrRemoved means that this node was removed from the cluster and can never return.
var ErrRemoved = errors.New("this node left the cluster or was removed, and its id is never used again; " +
	"start with an empty data folder, --join and a token to make a new member")

// Config has the settings of an Owner. Every field is required, unless its comment says otherwise.
type Config struct {
	Node    wire.NodeID
	Name    string // name of this node, for people
	Version string // of this program
	Zone    string // may be empty

	// Fenced is the boot of a former process that stopped in order, or 0.
	Fenced wire.Boot

	Dir    *datadir.Dir
	Store  *raftgroup.Store
	Table  *raftfsm.FSM
	Quorum *quorum.Client
	Host   LocalNode
	Log    *slog.Logger

	Journal *Journal // may be nil

	Lease *Lease        // this node's right to deliver, shared by all parts that deliver
	Renew time.Duration // between two renewals
	Quiet time.Duration // without a lease for this long, holders are closed: see followLease
	// election time-out of Raft; only for the estimate of how long a takeover can take
	Election time.Duration

	TakeoverBurst int           // takeovers of one id at once
	TakeoverEvery time.Duration // after the burst, one takeover in this time
	CheckEvery    time.Duration // time between two comparisons of the holders with the table

	// HeldUntil is when the last guest of this node's former process has given up its ids, on the
	// clock of package clock. Until then, the former incarnation goes on.
	HeldUntil time.Duration
	// Announced is closed when the other nodes have dropped their connections to the former process, as
	// far as they can be reached. Until then, none of its ids is given up. It may be nil.
	Announced <-chan struct{}

	TookOver func(time.Duration) // observes how long the former owner took to be fenced
}

// LocalNode is the node around the Owner.
type LocalNode interface {
	Addrs() wire.Addrs // where peers and clients can reach this node

	// Report fills in the node's part of a lease renewal. The caller adds the incarnation.
	Report() wire.RenewRequest
	// Heard takes the leader's report about all nodes.
	Heard(nodes []wire.NodeLoad)

	// Prepare is called with a current table before each incarnation. After an error it is called again.
	Prepare(ctx context.Context) error
	// Begin is called with each new incarnation, before any holder can log in. An error ends it.
	Begin(l *Incarnation) error
	// Admit allows holders to log in, or refuses them from now on.
	Admit(bool)
	// End is called when an incarnation is over and all of its holders are fenced. No holder may
	// log in until the next one is admitted.
	End()
	// Wake reports that the lease is valid again: messages that waited for it may be written.
	Wake()
	// CloseAll closes every holder and returns when all are fenced.
	CloseAll(code wire.Code)

	// Fatal stops the node, whose state can no longer be trusted.
	Fatal(err error)
}

// Owner is this node's right to own ids. Its methods are safe for concurrent use.
type Owner struct {
	cfg             Config
	endings         *endings
	takeoverLimiter *takeoverLimiter
	check           chan struct{} // capacity 1: see CheckSoon
	voters          func() ([]wire.NodeID, error)

	present  atomic.Pointer[Incarnation]
	last     atomic.Uint64 // the latest incarnation
	stopping atomic.Bool   // no further incarnation begins

	overdueAt atomic.Int64 // see Overdue
	confirmed Lease        // see ConfirmTable; only its end is used

	noteGuests func() error // runs once

	stats Stats
}

// New returns an owner without an incarnation. Run begins the first one.
func New(cfg Config) *Owner {
	return &Owner{
		cfg: cfg, endings: newEndings(cfg.Table), voters: cfg.Store.Voters,
		takeoverLimiter: newTakeoverLimiter(cfg.TakeoverBurst, cfg.TakeoverEvery), check: make(chan struct{}, 1),
		noteGuests: sync.OnceValue(func() error { return cfg.Dir.SetSecret(datadir.Guests, []byte("yes\n")) }),
	}
}

// Current returns the present incarnation, or nil.
func (o *Owner) Current() *Incarnation { return o.present.Load() }

// Stop prevents further incarnations. The present one continues.
func (o *Owner) Stop() { o.stopping.Store(true) }

// Stopping tells whether Stop was called.
func (o *Owner) Stopping() bool { return o.stopping.Load() }

// SayDown ends the last incarnation in the table, so that other nodes need not wait for the end of
// its lease. All holders must be fenced. If no leader receives the message, the lease expires as
// after a crash.
//
// A node that can no longer be trusted may call SayDown, too. The call only asks the others not to
// count on the node.
func (o *Owner) SayDown(ctx context.Context) {
	last := wire.Incarnation(o.last.Load())
	if last == 0 {
		return
	}
	o.cfg.Lease.Drop()
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	cmd := &raftfsm.Command{Kind: raftfsm.KindNodeDown, Node: o.cfg.Node, Incarnation: last}
	if _, err := o.cfg.Quorum.Propose(ctx, cmd); err != nil {
		o.cfg.Log.Info("no leader has learned that this node is stopping; its lease will run out", "err", err)
	}
}

// NoteGuests records on disk that other processes hold ids under this node's lease, so that a restart waits for them.
func (o *Owner) NoteGuests() error { return o.noteGuests() }

// ForgetGuests spares the next process that wait, unless the guests of an earlier one may still hold ids.
// The guests of this process must have given theirs up.
func (o *Owner) ForgetGuests() error {
	if clock.Now() < o.cfg.HeldUntil {
		return nil
	}
	return o.cfg.Dir.RemoveSecret(datadir.Guests)
}

// Stats counts since the start of the process.
type Stats struct {
	Takeovers        atomic.Uint64 // ids taken over from another node
	RefusedTakeovers atomic.Uint64 // refused because the id changes hands too often
	Checks           atomic.Uint64 // comparisons of the holders with the table
	RepairedRows     atomic.Uint64 // rows removed because they had no holder
	RepairedHolders  atomic.Uint64 // holders closed because they had no row
	quiet            quietTime
}

// Quiet returns the time without a lease.
func (s *Stats) Quiet() time.Duration { return s.quiet.sum(clock.Now()) }

// Stats returns the counters, which go on counting.
func (o *Owner) Stats() *Stats { return &o.stats }

// quietTime adds up the time without a lease.
type quietTime struct{ total, since atomic.Int64 }

func (q *quietTime) begin(at time.Duration) { q.since.CompareAndSwap(0, int64(at)) }

func (q *quietTime) end(at time.Duration) {
	if since := q.since.Swap(0); since != 0 {
		q.total.Add(int64(at) - since)
	}
}

func (q *quietTime) sum(at time.Duration) time.Duration {
	total := time.Duration(q.total.Load())
	if since := q.since.Load(); since != 0 {
		total += at - time.Duration(since)
	}
	return total
}
