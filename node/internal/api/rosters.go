package api

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/store"
)

// describeHeads adds what notes say to the reply with a user's conversations. After since, a conversation also
// counts as changed if only its room's data or the user's preferences have.
func (o *Ops) describeHeads(ctx context.Context, user wire.ClientID, since store.At, r *store.Reply) error {
	ask := func(q store.Query) (store.Reply, error) { return o.askHistory(ctx, q) }
	rooms, err := store.ChangedRooms(ask, user.Tenant, r.Members, since, r.At)
	if err != nil {
		return err
	}
	var changed []store.Address
	if since > 0 {
		if changed, err = store.ChangedPreferences(ask, user.Tenant, user.ID, since, r.At); err != nil {
			return err
		}
	}
	for _, group := range rooms {
		changed = append(changed, store.AddressOf(wire.ToGroup, group))
	}
	listed := map[store.Address]bool{}
	for _, h := range r.Heads {
		listed[h.To] = true
	}
	for _, with := range changed {
		if listed[with] {
			continue
		}
		listed[with] = true
		one, err := ask(store.PageQuery{Tenant: user.Tenant, User: user.ID, With: with})
		if err != nil {
			return err
		}
		r.Heads = append(r.Heads, one.Heads...)
	}
	return store.DescribeHeads(ask, user.Tenant, user.ID, r.Heads)
}

// addReadMarks completes a page of persistent members.
func (o *Ops) addReadMarks(ctx context.Context, page *admin.GroupMembers, q admin.GroupQuery) error {
	r, err := o.askHistory(ctx, store.RosterQuery{Tenant: page.Tenant, Group: page.Group, After: q.Cursor, Limit: q.Limit})
	page.Members = nil // the members may have changed since they were counted
	for _, m := range r.Roster {
		page.Members = append(page.Members, admin.GroupMember{Client: m.User, Read: uint64(m.Read)})
	}
	if len(r.Roster) == q.Limit && page.Next != "" {
		page.Next = r.Roster[q.Limit-1].User
	}
	return err
}
