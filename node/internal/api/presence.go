package api

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
)

// presenceWait is the time limit for a quorum.
const presenceWait = 5 * time.Second

// Presence returns which clients are online. One question to the leader covers all ids.
// The answers are linearizable, and in the order asked.
func (s *Service) Presence(ctx context.Context, clients []wire.ClientID) ([]admin.Presence, error) {
	ctx, cancel := context.WithTimeout(ctx, presenceWait)
	defer cancel()
	at, err := s.Quorum.LocateAll(ctx, clients)
	if err != nil {
		return nil, noQuorum(err, "who is online")
	}
	out := make([]admin.Presence, len(clients))
	for i, client := range clients {
		p := admin.Presence{Client: client.ID, Tenant: client.Tenant}
		if at[i].Found {
			p.Online, p.Node, p.Epoch = true, s.Table.NameOf(at[i].Route.Node), at[i].Route.Epoch
		}
		if client.User() == client.ID {
			if err := s.Table.WaitApplied(ctx, at[i].Index); err != nil {
				return nil, err
			}
			for _, d := range s.devices(client) {
				p.Online = true
				p.Devices = append(p.Devices, admin.PresenceDevice{Client: d.Client, Node: d.Node, Epoch: d.Epoch})
			}
		}
		out[i] = p
	}
	return out, nil
}

// PresenceCount counts in this node's table, once the table has caught up.
// A nil tenant means all. With millions of routes the answer may be some seconds old.
func (s *Service) PresenceCount(ctx context.Context, tenant *string) (admin.PresenceCount, error) {
	if err := s.caughtUp(); err != nil {
		return admin.PresenceCount{}, err
	}
	fresh, cancel := context.WithTimeout(ctx, presenceWait)
	defer cancel()
	if err := s.fresh(fresh, "who is online"); err != nil {
		return admin.PresenceCount{}, err
	}
	c, err := s.online.Count(ctx, tenant)
	if err != nil {
		return admin.PresenceCount{}, err
	}
	out := admin.PresenceCount{Tenant: tenant, Index: c.Index, Clients: uint32(c.Clients), Users: uint32(c.Users)}
	for _, node := range s.Table.Nodes() {
		out.Nodes = append(out.Nodes, admin.PresenceNode{
			Node: node.Name, Clients: uint32(c.ClientsAt[node.ID]), Users: uint32(c.UsersAt[node.ID]),
		})
	}
	return out, nil
}
