package api

import (
	"context"
	"time"

	"imroute/mesh/identity"
	"imroute/node/admin"
	"imroute/raftfsm"
)

// CreateToken makes another join token with each call.
func (s *Service) CreateToken(ctx context.Context, q NewJoinToken) (admin.JoinToken, error) {
	for _, old := range s.Table.Tokens() { // the table has no clock, and room for raftfsm.MaxTokens
		if s.now().Sub(time.Unix(old.ExpiresUnix, 0)) > keepExpired {
			// Another node may do the same at the moment.
			_, _ = s.propose(ctx, &raftfsm.Command{Kind: raftfsm.KindTokenRevoke, ID: old.ID})
		}
	}
	token := identity.NewToken(s.Secrets.Identity().CA())
	expires := s.now().Add(q.TTL).Truncate(time.Second)
	cmd := &raftfsm.Command{
		Kind: raftfsm.KindTokenCreate, ID: token.ID, Hash: token.Hash(), ExpiresUnix: expires.Unix(), Uses: q.Uses, Name: q.Name,
	}
	if q.NonVoter {
		cmd.Role = raftfsm.RoleNonVoter
	}
	if _, err := s.propose(ctx, cmd); err != nil {
		return admin.JoinToken{}, err
	}
	return admin.JoinToken{ID: token.ID, Token: token.String(), Expires: expires.UTC()}, nil
}

func (s *Service) Tokens(context.Context) ([]admin.JoinTokenInfo, error) {
	var out []admin.JoinTokenInfo
	for _, t := range s.Table.Tokens() {
		expires := time.Unix(t.ExpiresUnix, 0).UTC()
		out = append(out, admin.JoinTokenInfo{
			ID: t.ID, Expires: expires, Expired: s.now().After(expires), Uses: t.Uses, Name: t.Name, NonVoter: t.Role == raftfsm.RoleNonVoter,
		})
	}
	return out, nil
}

// RevokeToken ends a join token. Nodes that joined with it stay.
func (s *Service) RevokeToken(ctx context.Context, id string) error {
	if _, ok := s.Table.Token(id); !ok {
		return admin.Errorf(admin.StatusNotFound, "there is no join token %q", id).WithHint("`imctl cluster token list` shows them")
	}
	_, err := s.propose(ctx, &raftfsm.Command{Kind: raftfsm.KindTokenRevoke, ID: id})
	return err
}
