// Package idkinds keeps the cluster's record of kinds in step with what programs declare. raftfsm.IDKinds is that record,
// and node/hold/DESIGN.md has the design.
package idkinds

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/recent"
	"imroute/node/internal/base/work"
	"imroute/node/internal/routing/ondemand"
	"imroute/node/internal/store"
	"imroute/raftfsm"
)

// Config is what a Recorder works with. Every field is required.
type Config struct {
	Self  wire.NodeID
	Dev   bool // no name is reserved in development mode, so a kind locks nobody out
	Table *raftfsm.FSM
	Log   *slog.Logger

	// Refresh returns once Table has every change that was acknowledged before the call.
	Refresh func(context.Context) error
	// Propose returns once Table has applied the command.
	Propose func(context.Context, *raftfsm.Command) (raftfsm.Result, error)
	// Probe asks the owner of a route about its holder.
	Probe func(context.Context, raftfsm.Route) (wire.Role, error)
	// Asking returns a function that reads the store until the context ends.
	Asking func(context.Context) store.Asking
}

// Recorder records the kinds that are announced through one node. Its methods are safe for concurrent use.
//
// Invariant: a kind is recorded before its first instance is announced. Afterwards the record follows the instances that
// run, which may differ during a rolling deploy. It stays as it is while none runs.
type Recorder struct {
	cfg  Config
	wake chan struct{} // capacity 1

	mu       sync.Mutex
	followed map[string]*followed       // by prefix: the kinds with an instance at this node
	searches recent.Map[string, search] // by prefix: those that have not ended
}

type followed struct {
	until   time.Duration // by clock.Now: when it is forgotten, unless an instance is seen before
	differs bool          // at the last look, the instances and the record did not agree. Owned by Run
}

const (
	lookEvery  = 500 * time.Millisecond
	followTime = time.Minute // outlasts the login of an instance
	recordWait = 10 * time.Second

	// Below raftfsm.ProgramFeatureLevel, kinds share a list with the protective flags, and leave capacity for those.
	mostProtections = raftfsm.MaxProtections - 100
)

// NewRecorder returns a Recorder whose Run must run, too.
func NewRecorder(cfg Config) *Recorder {
	r := &Recorder{cfg: cfg, wake: make(chan struct{}, 1), followed: map[string]*followed{}}
	r.searches.Limit = raftfsm.MaxIDKinds
	return r
}

// Announcing precedes the login of an id by which a program announces a kind. It returns nil once the record has the kind,
// Refused if the program may not have it, and Busy if the login should be retried.
func (r *Recorder) Announcing(ctx context.Context, instance wire.ClientID) *wire.Error {
	declared, _ := ondemand.KindOfInstance(instance)
	if _, err := ondemand.Prefix(declared.Pattern()); err != nil {
		return wire.ErrorOf(err, wire.BadRequest)
	}
	err := r.record(ctx, declared, true)
	switch {
	case err == nil:
		r.follow(declared.Prefix)
		return nil
	case wire.ErrorOf(err, wire.Busy).Code == wire.Refused:
		return wire.ErrorOf(err, wire.Refused)
	}
	return wire.Errorf(wire.Busy, "the kind %q is not recorded yet: %v", declared.Pattern(), err)
}

// wanted returns what the record should say about a kind, and whether it says something else. With isNew, kind is the
// declaration of an instance that is not in the table yet.
func (r *Recorder) wanted(kind raftfsm.IDKind, isNew bool) (wanted raftfsm.IDKind, differs bool) {
	var declared []raftfsm.IDKind
	if isNew {
		declared = append(declared, kind)
	}
	for _, instance := range ondemand.InstancesOf(r.cfg.Table, kind) {
		other, _ := ondemand.KindOfInstance(instance.Client)
		declared = append(declared, other)
	}
	if len(declared) == 0 {
		return kind, false
	}
	wanted = combine(declared, r.cfg.Table.FeatureLevel())
	recorded, _ := r.cfg.Table.IDKinds().Get(kind.Tenant, kind.Prefix)
	wanted.Inherited = recorded.Inherited
	return wanted, wanted != recorded
}

// combine returns the kind on which some instances agree. It is public only if all of them are, because a message may
// reach any of them. It starts on demand if one of them opens ids.
func combine(declared []raftfsm.IDKind, level uint32) raftfsm.IDKind {
	says := func(a raftfsm.Audience) bool {
		return slices.ContainsFunc(declared, func(k raftfsm.IDKind) bool { return k.Audience == a })
	}
	kind := declared[0]
	kind.SelfHeld = !slices.ContainsFunc(declared, func(k raftfsm.IDKind) bool { return !k.SelfHeld })
	allPublic := !slices.ContainsFunc(declared, func(k raftfsm.IDKind) bool { return !k.IsPublic(level) })
	switch {
	case says(raftfsm.Private):
		kind.Audience = raftfsm.Private
	case says(raftfsm.Public) && allPublic:
		kind.Audience = raftfsm.Public
	default:
		kind.Audience = raftfsm.Undeclared
	}
	return kind
}

// record makes the record say what wanted returns.
func (r *Recorder) record(ctx context.Context, kind raftfsm.IDKind, isNew bool) error {
	if _, differs := r.wanted(kind, isNew); !differs {
		return nil
	}
	if err := r.cfg.Refresh(ctx); err != nil {
		return err
	}
	if isNew {
		if err := r.checkPersons(ctx, kind); err != nil {
			return err
		}
	}
	wanted, differs := r.wanted(kind, isNew)
	if !differs || r.lacksCapacity() {
		return nil
	}
	return r.Put(ctx, wanted)
}

// lacksCapacity reports whether a kind must do without a record until the level is raised, as it did in release 0.10.0.
func (r *Recorder) lacksCapacity() bool {
	table := r.cfg.Table
	return table.FeatureLevel() < raftfsm.ProgramFeatureLevel && len(table.Settings().Protections) >= mostProtections
}

// Put records a kind without any check.
func (r *Recorder) Put(ctx context.Context, kind raftfsm.IDKind) error {
	level := r.cfg.Table.FeatureLevel()
	for _, c := range kind.RecordCommands(level) {
		result, err := r.cfg.Propose(ctx, c)
		if result.Code == wire.Refused {
			return wire.Errorf(wire.Refused, "%s", result.Text)
		} else if err != nil {
			return err
		}
	}
	audience := "private"
	if kind.IsPublic(level) {
		audience = "public"
	}
	r.cfg.Log.Info("the cluster has recorded a kind", "name", kind.Pattern(), "detail", audience)
	return nil
}

func (r *Recorder) follow(prefix string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.followed[prefix] == nil {
		r.followed[prefix] = new(followed)
	}
	r.followed[prefix].until = clock.Now() + followTime
	work.Wake(r.wake)
}

// Run corrects the record after instances have gone, and returns when ctx ends.
func (r *Recorder) Run(ctx context.Context) {
	for {
		select {
		case <-r.wake:
		case <-ctx.Done():
			return
		}
		for clock.Sleep(ctx, lookEvery) && r.look(ctx) {
		}
	}
}

// look reports whether any kind is still followed. It corrects only a difference that it sees twice in a row, because
// another node records the declaration of an instance a moment before that instance is in the table.
func (r *Recorder) look(ctx context.Context) bool {
	all := r.stillFollowed()
	for _, prefix := range slices.Sorted(maps.Keys(all)) {
		kind, f := raftfsm.IDKind{Prefix: prefix}, all[prefix]
		before := f.differs
		if _, f.differs = r.wanted(kind, false); !before || !f.differs {
			continue
		}
		soon, cancel := context.WithTimeout(ctx, recordWait)
		if err := r.record(soon, kind, false); err != nil {
			r.cfg.Log.Debug("the cluster has not recorded a kind yet", "name", kind.Pattern(), "err", err)
		}
		cancel()
	}
	return len(all) > 0
}

// stillFollowed forgets the kinds that have had no instance at this node for a while, and returns the others.
func (r *Recorder) stillFollowed() map[string]*followed {
	isHere := func(d raftfsm.Device) bool { return d.Node == r.cfg.Self }
	r.mu.Lock()
	defer r.mu.Unlock()
	for prefix, f := range r.followed {
		if slices.ContainsFunc(ondemand.InstancesOf(r.cfg.Table, raftfsm.IDKind{Prefix: prefix}), isHere) {
			f.until = clock.Now() + followTime
		} else if clock.Now() >= f.until {
			delete(r.followed, prefix)
		}
	}
	return maps.Clone(r.followed)
}
