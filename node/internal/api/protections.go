package api

import (
	"context"
	"errors"
	"slices"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/api/settings"
	"imroute/raftfsm"
)

func (s *Service) newProtections() *settings.Protections {
	return settings.NewProtections(settings.ProtectionsConfig{
		Has: s.ProtectiveFlags.Has, Lacks: s.ProtectiveFlags.Lacks, Table: s.Table, Log: s.Log,
		Refresh: func(ctx context.Context) error { return s.Quorum.Refresh(ctx) },
		Survey: func(ctx context.Context, nodes []raftfsm.Node) ([]settings.Reply, error) {
			replies, errs := askAll[settings.Reply](ctx, s, nodes, wire.CallSettings, settings.NewRequest())
			return replies, errors.Join(errs...)
		},
		Propose: func(ctx context.Context, c *raftfsm.Command) error {
			_, err := s.propose(ctx, c)
			return err
		},
	})
}

// Unprotect removes a recorded protection. The nodes that lack its flag admit clients again.
func (s *Service) Unprotect(ctx context.Context, name string) error {
	if raftfsm.DescribesIDKind(name) {
		return badRequest("a kind is no protection").WithHint("remove it with `imctl kind remove PATTERN`")
	}
	if err := s.fresh(ctx, "which protections the cluster has"); err != nil {
		return err
	}
	if !slices.Contains(s.Table.Settings().Protections, name) {
		return admin.Errorf(admin.StatusNotFound, "the cluster has recorded no protection %.80q", name).
			WithHint("`imctl cluster status` lists them")
	}
	_, err := s.propose(ctx, &raftfsm.Command{Kind: raftfsm.KindUnprotect, Protections: []string{name}})
	return err
}

// restoreProtections adds those of a backup. It precedes the backup's messages, which they protect.
func (s *Service) restoreProtections(ctx context.Context, h *backupHead) error {
	names := withoutKinds(h.Settings.Protections)
	if len(names) == 0 {
		return nil
	}
	_, err := s.propose(ctx, &raftfsm.Command{Kind: raftfsm.KindProtect, Protections: names})
	return err
}

// withoutKinds leaves out the names by which a cluster below raftfsm.ProgramFeatureLevel records kinds.
func withoutKinds(protections []string) []string {
	return slices.DeleteFunc(slices.Clone(protections), raftfsm.DescribesIDKind)
}
