package api

import (
	"context"
	"math"
	"slices"
	"time"

	"imroute/mesh/identity"
	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/routing/leader"
	"imroute/raftfsm"
)

func (o *Ops) settings() admin.Settings {
	s := o.Table.Settings()
	return admin.Settings{
		DuplicateLogin: s.Duplicate.String(), OnePerClass: s.OnePerClass, TargetVoters: s.Voters,
		RemoveAfterSeconds: uint32(math.Ceil(s.RemoveAfter.Seconds())), AutoRebalance: s.AutoRebalance,
	}
}

func (o *Ops) Settings(context.Context) (admin.Settings, error) { return o.settings(), nil }

func (o *Ops) ChangeSettings(ctx context.Context, c admin.SettingsChange) (admin.Settings, error) {
	change := raftfsm.SettingsChange{OnePerClass: c.OnePerClass, Voters: c.TargetVoters, AutoRebalance: c.AutoRebalance}
	if c.RemoveAfterSeconds != nil {
		change.RemoveAfter = new(time.Duration(*c.RemoveAfterSeconds) * time.Second)
		if err := leader.CheckRemoveAfter(*change.RemoveAfter, o.Timings.Lease); err != nil {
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
	if _, err := o.propose(ctx, &raftfsm.Command{Kind: raftfsm.KindSetSettings, Settings: change}); err != nil {
		return admin.Settings{}, err
	}
	return o.settings(), nil
}

// Rotate returns when every node that is up has a new secret. A new CA takes longer: see
// Node.RotateCA.
func (o *Ops) Rotate(ctx context.Context, secret string) error {
	if secret == admin.SecretCA {
		return o.Member.RotateCA(ctx)
	}
	which := map[string]raftfsm.Secret{admin.SecretAdminToken: raftfsm.AdminToken, admin.SecretClientKey: raftfsm.ClientKey}[secret]
	if _, err := o.propose(ctx, &raftfsm.Command{Kind: raftfsm.KindRotate, Secret: which}); err != nil {
		return err
	}
	lacks := func(n raftfsm.Node) bool {
		key := n.Keys.Admin
		if which == raftfsm.ClientKey {
			key = n.Keys.Login
		}
		return n.State == raftfsm.Up && key == (wire.Key{})
	}
	for slices.ContainsFunc(o.Table.Nodes(), lacks) && clock.Sleep(ctx, poll) {
	}
	return context.Cause(ctx)
}

// keepExpired is how long a list of join tokens shows those that have expired.
const keepExpired = 24 * time.Hour

func (o *Ops) CreateToken(ctx context.Context, q NewJoinToken) (admin.JoinToken, error) {
	for _, old := range o.Table.Tokens() { // the table has no clock, and room for raftfsm.MaxTokens
		if o.now().Sub(time.Unix(old.ExpiresUnix, 0)) > keepExpired {
			// Another node may do the same at the moment.
			_, _ = o.propose(ctx, &raftfsm.Command{Kind: raftfsm.KindTokenRevoke, ID: old.ID})
		}
	}
	token := identity.NewToken(o.Secrets.Identity().CA())
	expires := o.now().Add(q.TTL).Truncate(time.Second)
	cmd := &raftfsm.Command{
		Kind: raftfsm.KindTokenCreate, ID: token.ID, Hash: token.Hash(), ExpiresUnix: expires.Unix(), Uses: q.Uses, Name: q.Name,
	}
	if q.NonVoter {
		cmd.Role = raftfsm.RoleNonVoter
	}
	if _, err := o.propose(ctx, cmd); err != nil {
		return admin.JoinToken{}, err
	}
	return admin.JoinToken{ID: token.ID, Token: token.String(), Expires: expires.UTC()}, nil
}

func (o *Ops) Tokens(context.Context) ([]admin.JoinTokenInfo, error) {
	var out []admin.JoinTokenInfo
	for _, t := range o.Table.Tokens() {
		expires := time.Unix(t.ExpiresUnix, 0).UTC()
		out = append(out, admin.JoinTokenInfo{
			ID: t.ID, Expires: expires, Expired: o.now().After(expires), Uses: t.Uses, Name: t.Name, NonVoter: t.Role == raftfsm.RoleNonVoter,
		})
	}
	return out, nil
}

func (o *Ops) RevokeToken(ctx context.Context, id string) error {
	if _, ok := o.Table.Token(id); !ok {
		return admin.Errorf(admin.StatusNotFound, "there is no join token %q", id).WithHint("`imctl cluster token list` shows them")
	}
	_, err := o.propose(ctx, &raftfsm.Command{Kind: raftfsm.KindTokenRevoke, ID: id})
	return err
}
