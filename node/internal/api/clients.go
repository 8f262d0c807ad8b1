package api

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/auth"
	"imroute/raftfsm"
)

// kicksAtOnce bounds the sessions of one user that are closed at the same time.
const kicksAtOnce = 32

// Kick closes the session of a device, or those of all devices of a user.
// It returns once nothing more is delivered to them. A client that comes back is kicked again by a second call.
func (s *Service) Kick(ctx context.Context, client wire.ClientID, reason string) (admin.KickResult, error) {
	if err := s.Quorum.Refresh(ctx); err != nil {
		return admin.KickResult{}, err
	}
	var routes []raftfsm.Route
	for _, d := range s.Table.Devices(wire.ClientID{Tenant: client.Tenant, ID: client.User()}, nil) {
		if client.ID == client.User() || d.Client == client {
			routes = append(routes, d.Route)
		}
	}
	if len(routes) == 0 {
		return admin.KickResult{}, admin.Errorf(admin.StatusNotFound, "%s is not connected anywhere", client)
	}
	var all errgroup.Group
	all.SetLimit(kicksAtOnce)
	named := routes[0]
	for _, r := range routes {
		if r.Client == client || named.Client != client && r.Epoch > named.Epoch {
			named = r
		}
		all.Go(func() error { return s.Owner.Kick(ctx, r, reason) })
	}
	if err := all.Wait(); err != nil {
		return admin.KickResult{}, err
	}
	return admin.KickResult{
		Client: client.ID, Tenant: client.Tenant, Node: s.Table.NameOf(named.Node), Epoch: named.Epoch, Count: uint32(len(routes)),
	}, nil
}

// ClientToken signs a login token with the cluster's key, if it has one.
func (s *Service) ClientToken(ctx context.Context, client wire.ClientID, ttl time.Duration, g auth.Lists) (admin.ClientToken, error) {
	return s.signToken(ctx, client, ttl, g, false)
}

// ServerToken is ClientToken with the claim that marks a server.
func (s *Service) ServerToken(ctx context.Context, client wire.ClientID, ttl time.Duration, g auth.Lists) (admin.ClientToken, error) {
	return s.signToken(ctx, client, ttl, g, true)
}

func (s *Service) signToken(ctx context.Context, client wire.ClientID, ttl time.Duration, g auth.Lists, server bool) (admin.ClientToken, error) {
	t := &s.LoginTokens
	switch {
	case t.Off:
		return admin.ClientToken{}, admin.Errorf(admin.StatusConflict, "this cluster signs no login tokens").
			WithHint("leave the token out")
	case t.Own:
		return admin.ClientToken{}, admin.Errorf(admin.StatusConflict, "this cluster checks login tokens with its operator's own keys").
			WithHint("get the token from your own issuer, whose keys --client-keys or --client-jwks names")
	}
	keys, err := auth.ParseKeys([]byte(s.Secrets.Secrets().ClientKeys))
	if err != nil {
		return admin.ClientToken{}, err
	}
	token, err := auth.Sign(keys[0], auth.Token{
		Client: client, Issued: t.Issued, Lists: g, Begins: s.now(), TTL: ttl, Slots: server,
	})
	if err != nil {
		return admin.ClientToken{}, admin.Errorf(admin.StatusBadRequest, "%v", err)
	}
	expires := s.now().Add(ttl).UTC().Truncate(time.Second)
	if err := s.recordToken(ctx, expires); err != nil {
		return admin.ClientToken{}, err
	}
	return admin.ClientToken{Client: client.ID, Tenant: client.Tenant, Token: token, Expires: expires}, nil
}
