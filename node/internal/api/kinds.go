package api

import (
	"context"
	"slices"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/api/idkinds"
	"imroute/node/internal/routing/ondemand"
	"imroute/node/internal/store"
	"imroute/raftfsm"
)

func (s *Service) newKindRecorder() *idkinds.Recorder {
	return idkinds.NewRecorder(idkinds.Config{
		Self: s.Self, Dev: s.Dev, Table: s.Table, Log: s.Log, Propose: s.propose, Asking: s.asking,
		Refresh: func(ctx context.Context) error { return s.Quorum.Refresh(ctx) },
		Probe:   func(ctx context.Context, r raftfsm.Route) (wire.Role, error) { return s.Owner.RoleAt(ctx, r) },
	})
}

// Kinds lists the recorded kinds.
func (s *Service) Kinds(ctx context.Context) (admin.Kinds, error) {
	list := admin.Kinds{Kinds: []admin.Kind{}}
	if err := s.fresh(ctx, "which kinds are recorded"); err != nil {
		return list, err
	}
	kinds := s.Table.IDKinds()
	if len(kinds) == 0 {
		return list, nil
	}
	for _, k := range kinds {
		list.Kinds = append(list.Kinds, s.describeKind(k))
	}
	s.addOpenIDs(ctx, &list)
	if err := s.addTotals(ctx, &list, kinds); err != nil {
		list.TotalsError = err.Error()
	}
	return list, nil
}

func (s *Service) describeKind(k raftfsm.IDKind) admin.Kind {
	return admin.Kind{
		Pattern: k.Pattern(), Public: k.IsPublic(s.Table.FeatureLevel()), SelfHeld: k.SelfHeld,
		Instances: uint32(len(ondemand.InstancesOf(s.Table, k))),
	}
}

// findKind returns the kind with a pattern, which has only its prefix if it is not recorded.
func (s *Service) findKind(ctx context.Context, pattern string) (_ raftfsm.IDKind, recorded bool, _ error) {
	prefix, err := ondemand.Prefix(pattern)
	if err == nil {
		err = s.fresh(ctx, "which kinds are recorded")
	}
	kind, recorded := s.Table.IDKinds().Get("", prefix)
	kind.Prefix = prefix
	return kind, recorded, err
}

func errNoKind(pattern string) error {
	return admin.Errorf(admin.StatusNotFound, "the cluster has recorded no kind %q", pattern).WithHint("`imctl kind list` shows the kinds")
}

// AddKind records a kind whoever has its names, so that a program can declare it. A recorded kind stays as it is.
func (s *Service) AddKind(ctx context.Context, pattern string) (admin.Kind, error) {
	kind, recorded, err := s.findKind(ctx, pattern)
	if err == nil && !recorded {
		kind.Audience = raftfsm.Private
		err = s.KindRecorder.Put(ctx, kind)
	}
	if err != nil {
		return admin.Kind{}, err
	}
	return s.describeKind(kind), s.Everywhere(ctx, s.Table.Applied())
}

// RemoveKind frees the names of a kind. It deletes nothing in the store.
func (s *Service) RemoveKind(ctx context.Context, pattern string, force bool) error {
	kind, recorded, err := s.findKind(ctx, pattern)
	switch {
	case err != nil:
		return err
	case !recorded:
		return errNoKind(pattern)
	case len(ondemand.InstancesOf(s.Table, kind)) > 0:
		return admin.Errorf(admin.StatusConflict, "a program still declares the kind %q, and would record it again", pattern).
			WithHint("stop its instances first, or deploy them without the kind")
	case !force:
		if err := s.checkKindIsUnused(ctx, kind); err != nil {
			return err
		}
	}
	if err := s.rewindHeir(ctx, kind); err != nil {
		return err
	}
	r, err := s.propose(ctx, kind.RemoveCommand(s.Table.FeatureLevel()))
	if err != nil {
		return err
	}
	return s.Everywhere(ctx, r.Index)
}

// rewindHeir has the shorter kind that will get a kind's ids read the feed again once it has an instance, because it has passed
// over their messages. While it has one, the writer notices the removal by itself.
func (s *Service) rewindHeir(ctx context.Context, kind raftfsm.IDKind) error {
	heir, found := s.Table.IDKinds().Of(wire.ClientID{Tenant: kind.Tenant, ID: kind.Prefix[:len(kind.Prefix)-1]})
	if !found || !s.hasStore() || len(ondemand.InstancesOf(s.Table, heir)) > 0 {
		return nil
	}
	return s.doAll(ctx, store.WakeList(heir.Prefix).PositionOp(0))
}

func (s *Service) checkKindIsUnused(ctx context.Context, kind raftfsm.IDKind) error {
	const forcing = "With --force the data stays, and a shorter kind or a person with such a name gets it"
	if !s.hasStore() {
		return nil
	}
	found, err := idkinds.FindData(s.asking(ctx), s.Table.IDKinds(), kind)
	switch {
	case err != nil:
		return err
	case found != "":
		return admin.Errorf(admin.StatusConflict, "the kind %q is in use: %s", kind.Pattern(), found).
			WithHint("let its program finish the work, or delete such ids with `imctl state delete`. %s", forcing)
	case kind.Inherited:
		return admin.Errorf(admin.StatusConflict, "the ids of the kind %q may have states from before feature level %d, which are stored without names",
			kind.Pattern(), raftfsm.ProgramFeatureLevel).WithHint("if you no longer need them, add --force. %s", forcing)
	}
	return nil
}

// restoreKinds adds those of a backup that the cluster lacks. It precedes the backup's states and messages, which they
// protect.
func (s *Service) restoreKinds(ctx context.Context, h *backupHead) error {
	for _, kind := range slices.Concat(h.IDKinds, raftfsm.IDKindsAmong(h.Settings.Protections)) {
		present, recorded := s.Table.IDKinds().Get(kind.Tenant, kind.Prefix)
		if recorded && (present.Inherited || !kind.Inherited) {
			continue
		}
		if recorded { // it keeps the terms that its program has declared here
			kind = present
			kind.Inherited = true
		}
		if err := s.KindRecorder.Put(ctx, kind); err != nil {
			return err
		}
	}
	return nil
}
