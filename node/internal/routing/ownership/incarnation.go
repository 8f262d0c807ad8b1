package ownership

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/routing/quorum"
	"imroute/node/internal/routing/restart"
	"imroute/raftfsm"
	"imroute/raftfsm/raftgroup"
)

// Incarnation is one period in which the cluster counts this node as up. It starts when the cluster has committed the
// node's NodeUp, and lasts until every holder of the incarnation is fenced. The next incarnation starts only after
// that, so the node can answer a Revoke for an older incarnation at once. All methods are safe for concurrent use.
type Incarnation struct {
	o           *Owner
	incarnation wire.Incarnation
	entries     *entries
	proposer    *proposer
	vacancies   Vacancies     // guarded by the proposer's lock
	vacated     chan struct{} // capacity 1: vacancies got an entry
	comparing   chan struct{} // capacity 1: taken while holders and table are compared

	ctx context.Context // ends with the incarnation
	end context.CancelCauseFunc
	wg  sync.WaitGroup
}

func (o *Owner) newIncarnation(ctx context.Context, incarnation wire.Incarnation) *Incarnation {
	l := &Incarnation{
		o: o, incarnation: incarnation, entries: newEntries(),
		proposer:  newProposer(o.cfg.Node, incarnation, o.cfg.Quorum.Propose),
		vacancies: Vacancies{}, vacated: make(chan struct{}, 1), comparing: make(chan struct{}, 1),
	}
	l.ctx, l.end = context.WithCancelCause(ctx)
	return l
}

// Number returns the number that the cluster gave to this life.
func (l *Incarnation) Number() wire.Incarnation { return l.incarnation }

// Go runs f beside the incarnation. ctx ends with it, and the next incarnation begins only after f
// has returned.
func (l *Incarnation) Go(f func(ctx context.Context)) { l.wg.Go(func() { f(l.ctx) }) }

// Propose sends a Join or Leave to the state machine, as topic.Propose requires: after the
// operations that were proposed before. It does not block. answered is called exactly once.
func (l *Incarnation) Propose(op raftfsm.Op, answered func(raftfsm.OpResult, error)) {
	l.proposer.add(operation{Op: op, told: answered})
}

// Find returns the holder that owns an id here under epoch, or nil.
func (l *Incarnation) Find(id wire.ClientID, epoch wire.Epoch) Holder {
	if h, at := l.entries.open(id); at == epoch {
		return h
	}
	return nil
}

// Current returns the holder that owns an id here, or nil.
func (l *Incarnation) Current(id wire.ClientID) Holder {
	h, _ := l.entries.open(id)
	return h
}

// Holders returns Current, and the holders that have lost the id here and were not yet released.
func (l *Incarnation) Holders(id wire.ClientID) (current Holder, closing []Holder) {
	return l.entries.holders(id)
}

var (
	errEnded  = errors.New("the incarnation ended") // the node begins another incarnation
	errNotYet = errors.New("this node cannot come up yet")
)

// Run begins one incarnation after the other, until ctx ends, Stop was called, or the node was
// removed. Only the last is an error: ErrRemoved.
func (o *Owner) Run(ctx context.Context) error {
	if !o.awaitFormer(ctx) {
		return nil
	}
	for {
		err := o.liveOnce(ctx)
		if ctx.Err() != nil || o.stopping.Load() {
			return nil
		}
		switch {
		case errors.Is(err, ErrRemoved):
			return err
		case errors.Is(err, errNotYet):
			o.cfg.Log.Debug("cannot begin an incarnation yet", "err", err)
		default:
			o.cfg.Log.Warn("the incarnation has ended, the next one begins", "err", err)
		}
		if !clock.Sleep(ctx, 20*time.Millisecond) {
			return nil
		}
	}
}

// awaitFormer waits until the other nodes read nothing more from the former process, and none of its
// guests holds an id. It returns false if ctx ends first.
func (o *Owner) awaitFormer(ctx context.Context) bool {
	if o.cfg.Announced != nil {
		select {
		case <-o.cfg.Announced:
		case <-ctx.Done():
			return false
		}
	}
	left := o.cfg.HeldUntil - clock.Now()
	return left <= 0 || clock.Sleep(ctx, left)
}

func (o *Owner) liveOnce(ctx context.Context) error {
	incarnation, err := o.comeUp(ctx)
	if err != nil {
		return err
	}
	l := o.newIncarnation(ctx, incarnation)
	o.cfg.Journal.Write(JournalLine{Event: "up", Incarnation: incarnation})
	o.last.Store(uint64(incarnation))
	bans := o.cfg.Table.Subscribe(64, raftfsm.ClientBanned) // before the first login
	defer bans.Close()
	if err := o.cfg.Host.Begin(l); err != nil {
		l.end(err)
	}
	o.present.Store(l)
	l.wg.Go(func() { l.end(l.proposer.run(l.ctx, l.answered, l.forget)) })
	l.wg.Go(l.renew)
	l.wg.Go(l.watchEnd)
	l.wg.Go(l.vacate)
	l.wg.Go(l.keepInStep)
	l.wg.Go(func() { l.enforceBans(bans) })

	<-l.ctx.Done()
	o.cfg.Lease.Drop()
	o.cfg.Host.Admit(false)
	o.cfg.Host.CloseAll(wire.LeaseLost) // before the next incarnation begins
	l.wg.Wait()
	// Drop again: a renewal may have been granted in between, and the next incarnation begins
	// without a lease.
	o.cfg.Lease.Drop()
	o.cfg.Journal.Write(JournalLine{Event: "drop", Incarnation: incarnation})
	o.present.Store(nil)
	o.cfg.Host.End()
	return context.Cause(l.ctx)
}

// comeUp has the cluster agree on a new incarnation. It returns once this node's table has it.
func (o *Owner) comeUp(ctx context.Context) (wire.Incarnation, error) {
	// The boot counter implies that Raft's files exist. So the counter rises only after Raft has
	// heard of the cluster.
	for know := (raftgroup.Leadership{}); know.Leader == 0; {
		var err error
		if know, err = o.cfg.Store.WaitLeadership(ctx, know); err != nil {
			return 0, err
		}
	}
	addrs := o.cfg.Host.Addrs()
	if err := o.awaitSuccession(ctx, addrs.Mesh); err != nil {
		return 0, err
	}
	boot, err := o.cfg.Dir.Boot()
	if err != nil {
		return 0, o.fail(fmt.Errorf("raising the boot counter: %w", err))
	}
	up := &raftfsm.Command{Kind: raftfsm.KindNodeUp, Node: o.cfg.Node, Boot: boot, Addrs: addrs, Version: o.cfg.Version, Zone: o.cfg.Zone}
	r, err := o.cfg.Quorum.Propose(ctx, up)
	if err != nil {
		return 0, err
	}
	switch {
	case r.Code == wire.NotMember || r.Code == wire.Refused:
		if o.cfg.Table.Removed(o.cfg.Node) {
			return 0, ErrRemoved
		}
		return 0, fmt.Errorf("%w: %s %s", errNotYet, r.Code, r.Text)
	case r.Code != wire.OK:
		return 0, fmt.Errorf("coming up: %s %s", r.Code, r.Text)
	case r.Boot != boot:
		return 0, fmt.Errorf("boot %d was answered as boot %d", boot, r.Boot)
	}
	o.cfg.Log.Info("up", "incarnation", uint64(r.Incarnation), "boot", uint64(boot), "index", r.Index)
	return r.Incarnation, o.cfg.Table.WaitApplied(ctx, r.Index)
}

// awaitSuccession returns once this process may begin the node's next incarnation.
//
// It stops the node if the cluster has seen a later start than the data folder has recorded. Such a
// folder is an old copy. It lacks promises of the node, above all its votes. That check comes before
// the counter rises. Otherwise the next start of a folder that is one start behind would look like a
// repetition. Peers tell what they know in their hellos, before this node can vote. Here the whole
// cluster answers.
func (o *Owner) awaitSuccession(ctx context.Context, addr string) error {
	for {
		try, cancel := context.WithTimeout(ctx, quorum.ProposeTimeout)
		err := o.cfg.Quorum.Refresh(try)
		cancel()
		if err != nil {
			return err
		}
		row, _ := o.cfg.Table.Node(o.cfg.Node)
		if row.Role == raftfsm.RoleRemoved {
			return fmt.Errorf("%w: this node is being removed", errNotYet)
		}
		if err := o.CheckBoot(row.Boot); err != nil {
			return err
		}
		if err := o.cfg.Host.Prepare(ctx); err != nil {
			return fmt.Errorf("%w: %w", errNotYet, err)
		}
		if restart.MayReplace(row, len(o.cfg.Table.Nodes()), addr, o.cfg.Dir.SameLock()) {
			return nil
		}
		if row.Boot == o.cfg.Fenced { // no leader heard the former process when it stopped
			_, err = o.cfg.Quorum.Propose(ctx, &raftfsm.Command{Kind: raftfsm.KindNodeDown, Node: row.ID, Incarnation: row.Incarnation})
		} else {
			o.cfg.Log.Info("waiting for the lease of the former process, which may still run elsewhere", "addr", row.Addrs.Mesh)
			err = o.cfg.Table.WaitIncarnationEnd(ctx, row.ID, row.Incarnation)
		}
		if err != nil {
			return err
		}
	}
}

// CheckBoot stops the node if somebody has seen a later start of it than the data folder knows.
func (o *Owner) CheckBoot(seen wire.Boot) error {
	if seen <= o.cfg.Dir.LastBoot() {
		return nil
	}
	return o.fail(fmt.Errorf("the data folder is an older copy, for example from a backup: the cluster has seen start %d "+
		"of this node, and the folder knows only start %d. The folder lacks the later promises of the node. "+
		"Keep it, and start with a new one: `imctl node remove %s` removes the old member, then the node joins anew",
		seen, o.cfg.Dir.LastBoot(), o.cfg.Name))
}

func (o *Owner) fail(err error) error {
	o.cfg.Host.Fatal(err)
	return err
}

// watchEnd ends the life when the table says that the incarnation is over.
func (l *Incarnation) watchEnd() {
	cfg := &l.o.cfg
	if cfg.Table.WaitIncarnationEnd(l.ctx, cfg.Node, l.incarnation) != nil {
		return
	}
	if _, member := cfg.Table.Node(cfg.Node); !member {
		l.end(ErrRemoved)
		return
	}
	l.end(fmt.Errorf("%w: the table says so", errEnded))
}

// journal records an event of an epoch.
func (l *Incarnation) journal(event string, id wire.ClientID, epoch wire.Epoch, s wire.SessionID) {
	if l.o.cfg.Journal != nil {
		l.o.cfg.Journal.Write(JournalLine{
			Event: event, Incarnation: l.incarnation, Client: id.String(), Epoch: epoch, Session: s.String(),
		})
	}
}
