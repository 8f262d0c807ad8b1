// Package leader implements the duties of the Raft leader. The leader grants leases, ends the incarnations of dead
// nodes, answers linearizable reads, and writes commands to the log. It also keeps the set of voters consistent with
// the table.
//
// Right after an election, the new leader's table may lack changes that an earlier leader acknowledged. So the leader
// first writes an entry of its own, the barrier, and serves no request until it has applied that entry.
package leader

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/walltime"
	"imroute/node/internal/routing/quorum"
	"imroute/raftfsm"
	"imroute/raftfsm/raftgroup"
)

// Config has the settings of a Leader. Every field is required unless its comment says otherwise.
type Config struct {
	Self   wire.NodeID
	Store  *raftgroup.Store
	Table  *raftfsm.FSM
	Quorum *quorum.Client
	Log    *slog.Logger
	Audit  *slog.Logger // gets the recovery of a cluster, and automatic removals

	Cluster Cluster
	Endings Endings
	Clock   *walltime.Clock

	Lease    time.Duration // length of the leases that are granted
	Margin   time.Duration // a node counts as dead when it was silent for Lease + Margin
	Election time.Duration // time-out of Raft's elections

	// Founding returns the first commands of a new cluster.
	Founding func() ([]*raftfsm.Command, error)
	// Confirmed observes how long each proof of the term took.
	Confirmed func(time.Duration)
}

// Endings reports the sessions that end with an incarnation. *hooks.Backends implements it.
type Endings interface {
	// Ending is called before the end of an incarnation is proposed. report is called once, with whether it has ended.
	Ending(table *raftfsm.FSM, node wire.NodeID, incarnation wire.Incarnation) (report func(ended bool))
}

// Cluster is this node as a member of its cluster. *cluster.Member implements it. The methods with a context decide
// whether the cluster can do without a node, and ask other nodes for that.
type Cluster interface {
	// Leaving tells whether this node is leaving the cluster.
	Leaving() bool
	// Generation returns the lowest generation that the table must have. A recovered cluster begins a new one.
	Generation() uint16

	// NeededAsVoter tells whether a node must keep its vote.
	NeededAsVoter(context.Context, wire.NodeID) bool
	// SoundVoters returns the voters that are up and could take over, also with their copies of the store.
	SoundVoters(context.Context) []wire.NodeID
	// SoundSpares returns the non-voters whose copies of the store are complete.
	SoundSpares(context.Context) []wire.NodeID
	// Removable tells whether the cluster can do without the data of a non-voter that is down.
	Removable(context.Context, wire.NodeID) bool
}

// Leader follows the leadership of this node. Its methods are safe for concurrent use.
type Leader struct {
	cfg     Config
	log     *slog.Logger
	confirm *quorum.Confirmer
	// the present term, past its barrier; nil: this node does not lead
	present atomic.Pointer[tenure]
	awake   awakeClock    // the time of Grants
	proven  chan struct{} // capacity 1: gone has changed
	ending  chan struct{} // capacity 1: see beginEnding

	promoting chan struct{} // capacity 1: see Promote

	mu      sync.Mutex
	loads   map[wire.NodeID]load      // from the renewals
	joiners map[string]joiner         // by name
	gone    map[wire.NodeID]wire.Boot // see Gone

	stats Stats
}

// tenure is one term of this leader.
type tenure struct {
	term  uint64
	since map[phase]time.Duration // see ages; only keepVoters uses it

	steady map[wire.NodeID]wire.Incarnation // see restarts; likewise

	mu     sync.Mutex // locked before Leader.mu
	grants *Grants
}

// load is a node's report in its last renewal.
type load struct {
	wire.NodeLoad
	at time.Duration
}

const (
	expiryTick = 50 * time.Millisecond
	restTick   = 125 * time.Millisecond // replaces expiryTick while no lease is about to end
	votersTick = 250 * time.Millisecond
)

// New returns a leader whose proofs end with ctx.
func New(ctx context.Context, cfg Config) *Leader {
	l := &Leader{cfg: cfg, log: cfg.Log.With("part", "lead"), loads: map[wire.NodeID]load{}, joiners: map[string]joiner{}}
	l.gone = map[wire.NodeID]wire.Boot{}
	l.proven, l.ending, l.promoting = make(chan struct{}, 1), make(chan struct{}, 1), make(chan struct{}, 1)
	l.confirm = quorum.NewConfirmer(ctx, quorum.ConfirmConfig{
		Self: cfg.Self, Group: l, Peers: cfg.Quorum, Call: wire.CallConfirm,
		Timeout: max(cfg.Election, 250*time.Millisecond), Took: cfg.Confirmed,
	})
	return l
}

// Voters implements quorum.Group.
func (l *Leader) Voters() ([]wire.NodeID, error) { return l.cfg.Store.Voters() }

// Wait returns when every proof has ended. The context given to New must have ended.
func (l *Leader) Wait() { l.confirm.Wait() }

// Stats counts since the start of the process.
type Stats struct {
	RefusedGrants atomic.Uint64 // renewals of leases
	Expiries      atomic.Uint64 // incarnations that were ended because their lease ran out
}

// Stats returns the counters, which go on counting.
func (l *Leader) Stats() *Stats { return &l.stats }

// Term returns the term that this node leads past its barrier, as far as this node knows.
func (l *Leader) Term() (uint64, bool) {
	t := l.present.Load()
	if t == nil || !l.leads(t.term) {
		return 0, false
	}
	return t.term, true
}

// leads tells whether this node leads that term, as far as Raft on this node knows. A lost term is
// never regained.
func (l *Leader) leads(term uint64) bool {
	return l.cfg.Store.IsLeader() && l.cfg.Store.Term() == term
}

// Run follows the leadership until ctx ends.
func (l *Leader) Run(ctx context.Context) {
	var seen raftgroup.Leadership
	for {
		var err error
		if seen, err = l.cfg.Store.WaitLeadership(ctx, seen); err != nil {
			return // ctx ended
		}
		// The service of a term may fail while the node still leads it, for example because of a
		// slow disk. The leadership does not change then, so the same term is tried again.
		for seen.Leading {
			err := l.serve(ctx, seen.Term)
			if ctx.Err() != nil {
				return
			}
			if !l.leads(seen.Term) {
				l.log.Info("no longer leading", "term", seen.Term, "err", err)
				break
			}
			l.log.Warn("this node leads, but its barrier failed; retrying", "term", seen.Term, "err", err)
			if !clock.Sleep(ctx, expiryTick) {
				return
			}
		}
	}
}

// serve leads one term to its end. It may be repeated only after a failure before the term has
// grants. A term gets grants once, because an end that they decided on may still be in the log.
func (l *Leader) serve(ctx context.Context, term uint64) error {
	barrier, err := raftfsm.Encode(&raftfsm.Command{Kind: raftfsm.KindNoop})
	if err != nil {
		return err
	}
	if _, _, err := l.cfg.Store.Propose(ctx, barrier); err != nil {
		return err
	}
	if err := l.beginGeneration(ctx); err != nil {
		return err
	}
	if !l.leads(term) {
		return quorum.ErrNotLeader
	}
	t := &tenure{term: term, grants: NewGrants(l.cfg.Lease, l.cfg.Margin)}
	t.grants.Observe(l.awake.read(clock.Now()), l.cfg.Table.Nodes())
	l.present.Store(t)
	defer l.present.Store(nil)
	l.log.Info("leading", "term", term)
	ctx, cancel := context.WithCancel(ctx)
	var planner sync.WaitGroup
	defer planner.Wait()
	defer cancel()
	planner.Go(func() { l.keepPlanning(ctx, t) })
	for {
		if !l.leads(term) {
			return quorum.ErrNotLeader
		}
		l.endDead(ctx, t)
		select {
		case <-time.After(l.untilNextCheck(t)):
		case <-l.proven:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// keepPlanning runs beside serve, because a plan may wait for other nodes, and the end of a lease must not.
func (l *Leader) keepPlanning(ctx context.Context, t *tenure) {
	for running := true; running && l.leads(t.term); running = clock.Tick(ctx, votersTick) {
		l.endBans(ctx)
		l.endFormerKeys(ctx)
		if err := l.keepVoters(ctx, t); err != nil && !errors.Is(err, raftgroup.ErrNotLeader) && ctx.Err() == nil {
			l.log.Warn("changing the membership failed; retrying", "err", err)
		}
	}
}

// untilNextCheck returns the time until the leases need another look.
func (l *Leader) untilNextCheck(t *tenure) time.Duration {
	members := l.cfg.Table.Nodes()
	now := l.awake.read(clock.Now())
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.grants.anyEndsBy(now+restTick, members) {
		return expiryTick
	}
	return clock.UntilTick(restTick)
}

// endDead ends the incarnations whose lease has run out, or whose process is gone.
func (l *Leader) endDead(ctx context.Context, t *tenure) {
	members := l.cfg.Table.Nodes()
	now := l.awake.read(clock.Now())
	t.mu.Lock()
	t.grants.Observe(now, members)
	t.grants.forget(l.cfg.Table.Removed)
	for _, m := range members {
		t.grants.Gone(now, m, l.goneUpto(m.ID))
	}
	dead := t.grants.Expired(now, members)
	t.mu.Unlock()
	for _, m := range dead {
		if err := l.Expire(ctx, t.term, m); err != nil {
			l.log.Warn("expiring a node failed; retrying", "peer", m.ID, "err", err)
			break
		}
	}
}

// endBans lifts the bans that are over by the cluster's time.
func (l *Leader) endBans(ctx context.Context) {
	if !l.cfg.Clock.Settled() {
		return
	}
	now := l.cfg.Clock.Now().Unix()
	if !l.extendBans(ctx, now) || !slices.ContainsFunc(l.cfg.Table.Bans(), func(b raftfsm.Ban) bool { return b.Over(now) }) {
		return
	}
	if _, err := l.apply(ctx, &raftfsm.Command{Kind: raftfsm.KindBansEnd, ExpiresUnix: now}); err != nil {
		l.log.Warn("ending the bans that are over failed; retrying", "err", err)
	}
}

// extendBans gives each ban the time back that a correction has taken, and reports whether all have it.
func (l *Leader) extendBans(ctx context.Context, now int64) bool {
	corrections := l.cfg.Clock.Corrections()
	for _, b := range l.cfg.Table.Bans() {
		ends := corrections.Deadline(b.BeganUnix*1000, b.EndsUnix*1000) / 1000
		if b.BeganUnix == 0 || ends <= max(b.EndsUnix, now) {
			continue
		}
		if present, _ := l.cfg.Table.Ban(b.Client); present != b { // lifted or replaced during this loop
			return false
		}
		b.BeganUnix, b.EndsUnix = corrections.Latest()/1000+1, ends // so no correction counts twice
		if _, err := l.apply(ctx, &raftfsm.Command{Kind: raftfsm.KindBan, Ban: b}); err != nil {
			l.log.Warn("extending a ban after a correction of the time failed; retrying", "err", err)
			return false
		}
	}
	return true
}

// Expire ends an incarnation in the table, which makes its routes void. The command has no effect
// in another term.
func (l *Leader) Expire(ctx context.Context, term uint64, m raftfsm.Node) error {
	cmd := &raftfsm.Command{Kind: raftfsm.KindNodeExpire, Node: m.ID, Incarnation: m.Incarnation, Term: term}
	report, err := l.beginEnding(ctx, m.ID, m.Incarnation)
	if err != nil {
		return err
	}
	r, err := l.apply(ctx, cmd)
	report(err == nil && r.Code == wire.OK)
	if err != nil {
		return err
	}
	switch {
	case r.Code != wire.OK:
	case m.Boot != 0 && m.Boot <= l.goneUpto(m.ID):
		l.log.Warn("a node's process has ended, and its clients may log in elsewhere", "peer", m.ID, "incarnation", uint64(m.Incarnation))
	default:
		l.stats.Expiries.Add(1)
		l.log.Warn("a node is down: its lease ran out, and its clients may log in elsewhere", "peer", m.ID, "incarnation", uint64(m.Incarnation))
	}
	return nil
}

// beginGeneration writes the first command of a recovered cluster. It marks every node as down and
// every route as void, whatever the former cluster did later.
func (l *Leader) beginGeneration(ctx context.Context) error {
	want := l.cfg.Cluster.Generation()
	if l.cfg.Table.Generation() >= want {
		return nil
	}
	r, err := l.apply(ctx, l.cfg.Table.Recovery(want, l.cfg.Clock.Now()))
	if err = cmp.Or(err, r.Err()); err != nil {
		return fmt.Errorf("beginning generation %d: %w", want, err)
	}
	l.log.Warn("a new generation has started: every node comes up anew, every client logs in again", "generation", want)
	l.cfg.Audit.Warn("audit", "action", "raft.recover", "result", "ok", slog.Group("about", "generation", want))
	return nil
}

// apply proposes a command of this leader's own and returns the state machine's answer.
func (l *Leader) apply(ctx context.Context, cmd *raftfsm.Command) (raftfsm.Result, error) {
	if err := l.cfg.Table.Check(cmd); err != nil {
		return raftfsm.Result{}, &wire.Error{Code: wire.BadRequest, Text: err.Error()}
	}
	b, err := raftfsm.Encode(cmd)
	if err != nil {
		return raftfsm.Result{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, quorum.ProposeTimeout)
	defer cancel()
	r, _, err := l.cfg.Store.Propose(ctx, b)
	if err != nil {
		return raftfsm.Result{}, err
	}
	return r.(raftfsm.Result), nil
}
