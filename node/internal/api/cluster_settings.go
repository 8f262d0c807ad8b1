package api

import (
	"context"
	"math"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/routing/leader"
	"imroute/raftfsm"
)

func (s *Service) settings() admin.Settings {
	agreed := s.Table.Settings()
	return admin.Settings{
		DuplicateLogin: agreed.Duplicate.String(), OnePerClass: agreed.OnePerClass, TargetVoters: agreed.Voters,
		RemoveAfterSeconds: uint32(math.Ceil(agreed.RemoveAfter.Seconds())), AutoRebalance: agreed.AutoRebalance,
	}
}

func (s *Service) Settings(context.Context) (admin.Settings, error) { return s.settings(), nil }

// ChangeSettings changes the fields that are not nil. The server has checked the values. The call may be repeated.
func (s *Service) ChangeSettings(ctx context.Context, c admin.SettingsChange) (admin.Settings, error) {
	change := raftfsm.SettingsChange{OnePerClass: c.OnePerClass, Voters: c.TargetVoters, AutoRebalance: c.AutoRebalance}
	if c.RemoveAfterSeconds != nil {
		change.RemoveAfter = new(time.Duration(*c.RemoveAfterSeconds) * time.Second)
		if err := leader.CheckRemoveAfter(*change.RemoveAfter, s.Timings.Lease); err != nil {
			return admin.Settings{}, admin.Errorf(admin.StatusBadRequest, "remove-after: %v", err)
		}
	}
	if c.DuplicateLogin != nil {
		policy, err := raftfsm.ParseDuplicatePolicy(*c.DuplicateLogin)
		if err != nil {
			return admin.Settings{}, admin.Errorf(admin.StatusBadRequest, "duplicate_login: %v", err)
		}
		change.Duplicate = &policy
	}
	if _, err := s.propose(ctx, &raftfsm.Command{Kind: raftfsm.KindSetSettings, Settings: change}); err != nil {
		return admin.Settings{}, err
	}
	return s.settings(), nil
}

// Rotate returns when every node that is up has a new secret. A new CA takes longer: see
// Node.RotateCA.
func (s *Service) Rotate(ctx context.Context, secret string) error {
	if secret == admin.SecretCA {
		return s.Member.RotateCA(ctx)
	}
	which := map[string]raftfsm.Secret{admin.SecretAdminToken: raftfsm.AdminToken, admin.SecretClientKey: raftfsm.ClientKey}[secret]
	if _, err := s.propose(ctx, &raftfsm.Command{Kind: raftfsm.KindRotate, Secret: which}); err != nil {
		return err
	}
	lacks := func(n raftfsm.Node) bool {
		key := n.Keys.Admin
		if which == raftfsm.ClientKey {
			key = n.Keys.Login
		}
		return n.State == raftfsm.Up && key == (wire.Key{})
	}
	for slices.ContainsFunc(s.Table.Nodes(), lacks) && clock.Sleep(ctx, poll) {
	}
	return context.Cause(ctx)
}

// keepExpired is how long a list of join tokens shows those that have expired.
const keepExpired = 24 * time.Hour
