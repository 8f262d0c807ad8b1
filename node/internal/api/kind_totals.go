package api

import (
	"context"
	"fmt"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/quota"
	"imroute/node/internal/routing/ondemand"
	"imroute/node/internal/store"
	"imroute/node/internal/store/coordinator"
	"imroute/raftfsm"
)

// This file has the figures of the kinds: for their list, for the metrics and for health.

// KindSessions counts the sessions of one node by the pattern of their kind. Each recorded kind has an entry.
type KindSessions struct {
	OpenIDs   map[string]uint32 `cbor:"1,keyasint,omitempty"`
	Instances map[string]uint32 `cbor:"-"`
}

// KindSessions reads the gateway's counters.
func (s *Service) KindSessions() KindSessions {
	kinds, counts := s.Table.IDKinds(), KindSessions{map[string]uint32{}, map[string]uint32{}}
	prefixes := make([]wire.ClientID, len(kinds))
	for i, kind := range kinds {
		prefixes[i] = wire.ClientID{Tenant: kind.Tenant, ID: kind.Prefix}
	}
	open := s.Gateway.CountByPrefix(prefixes)
	for i, kind := range kinds {
		elsewhere := func(instance raftfsm.Device) bool { return instance.Node != s.Self }
		counts.OpenIDs[kind.Pattern()] = uint32(open[i])
		counts.Instances[kind.Pattern()] = uint32(len(slices.DeleteFunc(ondemand.InstancesOf(s.Table, kind), elsewhere)))
	}
	return counts
}

func (s *Service) kindSessionsHere(context.Context, wire.NodeID, *nothing) (*KindSessions, error) {
	return new(s.KindSessions()), nil
}

// addOpenIDs asks the nodes that are up.
func (s *Service) addOpenIDs(ctx context.Context, list *admin.Kinds) {
	nodes := s.upNodes()
	replies, errs := askAll[KindSessions](ctx, s, nodes, wire.CallKindSessions, &nothing{})
	for i := range list.Kinds {
		for _, reply := range replies {
			list.Kinds[i].OpenIDs += reply.OpenIDs[list.Kinds[i].Pattern]
		}
	}
	list.Missing = failures(nodes, errs)
}

// totalsWait is how long the list of kinds waits for the store. The rest of it is of use without the store.
const totalsWait = 2 * countWait

// addTotals takes the kinds that the list describes.
func (s *Service) addTotals(ctx context.Context, list *admin.Kinds, kinds raftfsm.IDKinds) error {
	ctx, cancel := context.WithTimeout(ctx, totalsWait)
	defer cancel()
	if err := s.needProgramLevel(ctx); err != nil {
		return err
	}
	if !s.hasStore() {
		for i := range list.Kinds {
			list.Kinds[i].Totals = new(admin.KindTotals)
		}
		return nil
	}
	totals, err := s.awaitTotals(ctx, func(t *store.Totals) bool {
		return !slices.ContainsFunc(kinds, func(kind raftfsm.IDKind) bool { return totalsOf(t, kind).Counting })
	})
	if err != nil {
		return err
	}
	for i, kind := range kinds {
		list.Kinds[i].Totals = totalsOf(totals, kind)
	}
	return nil
}

// totalsOf takes nil for a store that has no totals yet.
func totalsOf(all *store.Totals, kind raftfsm.IDKind) *admin.KindTotals {
	k, complete := all.Of(kind.Prefix)
	waiting, since := k.Waiting()
	return &admin.KindTotals{
		States: uint32(k.States), StateBytes: uint64(k.StateBytes), Waiting: uint32(waiting), OldestJob: since.UTC(),
		Failing: uint32(k.Failing), SetAside: uint32(k.SetAside), Schedules: uint32(k.Schedules), Counting: !complete,
	}
}

// KindTotals returns those of each recorded kind by its pattern, as far as the store has counted them.
func (s *Service) KindTotals(ctx context.Context) (map[string]*admin.KindTotals, error) {
	kinds := s.Table.IDKinds()
	if len(kinds) == 0 {
		return nil, nil
	}
	totals, err := store.ReadTotals(s.asking(ctx))
	if totals == nil {
		return nil, err
	}
	byPattern := make(map[string]*admin.KindTotals, len(kinds))
	for _, kind := range kinds {
		byPattern[kind.Pattern()] = totalsOf(totals, kind)
	}
	return byPattern, nil
}

// kindProblems names the kinds whose jobs nobody can run. Without a working writer it says nothing, because health reports that already.
func (s *Service) kindProblems(ctx context.Context, copies []coordinator.Copy) (problems []string) {
	if !hasWorkingWriter(copies) || s.Table.FeatureLevel() < raftfsm.ProgramFeatureLevel {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	totals, _ := s.KindTotals(ctx)
	for _, kind := range s.Table.IDKinds() {
		if t := totals[kind.Pattern()]; t != nil && t.Waiting > 0 && len(ondemand.InstancesOf(s.Table, kind)) == 0 {
			problems = append(problems, fmt.Sprintf("jobs wait for the kind %q, and no instance serves it: %d. "+
				"Start its program, or end them with `imctl job discard --kind %s --state waiting`",
				kind.Pattern(), t.Waiting, admin.ShellWord(kind.Pattern())))
		}
	}
	return problems
}

// mostLargeStates bounds the states that health counts.
const mostLargeStates = 100

// stateHints names the largest of the states that near their limit.
func (s *Service) stateHints(ctx context.Context, copies []coordinator.Copy) []string {
	if !hasWorkingWriter(copies) || s.Table.FeatureLevel() < raftfsm.ProgramFeatureLevel {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	limit := quota.Limit(s.MaxState())
	large, _ := store.ListLargeStates(s.asking(ctx), limit.NearFrom(), mostLargeStates)
	if len(large) == 0 {
		return nil
	}
	what := fmt.Sprintf("bytes in the state of the id %q", large[0].ID)
	if len(large) > 1 {
		what += fmt.Sprintf(" (ids near that limit: at least %d)", len(large))
	}
	return []string{limit.Warning(what, large[0].Bytes,
		"a larger state cannot be saved. Let the program keep less in it, or shrink it with `imctl state set`")}
}
