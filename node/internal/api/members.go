package api

import (
	"context"
	"slices"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/access"
	"imroute/node/internal/store"
	"imroute/raftfsm"
)

// Persistent members of groups. topics.go has the connected ones.

func (o *Ops) SetMember(ctx context.Context, group wire.Topic, user string, member bool) error {
	op := memberOp(store.Leave, group, user)
	if !member {
		return o.removeMember(ctx, group, op)
	}
	op.Kind = store.Join
	answer, err := o.doOnce(ctx, op)
	if err != nil {
		return err
	}
	if answer.Code == wire.Refused {
		return tooManyGroups()
	}
	return refusalOf(answer)
}

func tooManyGroups() error {
	return admin.Errorf(admin.StatusConflict, "a user may have %d lasting groups at most", wire.MaxGroups).
		WithHint("remove the user from another group first")
}

// removeMember stores the end of a persistent membership, and then takes the user's sessions out of
// the group on all nodes. That goes on if the caller gives up.
func (o *Ops) removeMember(ctx context.Context, group wire.Topic, leave store.Op) error {
	done, err := o.detached(ctx, func(ctx context.Context) error {
		answer, err := o.doOnce(ctx, leave)
		if err != nil {
			return err
		}
		if answer.Code != wire.Left { // with OK, the user has joined again since
			return refusalOf(answer)
		}
		return o.fenceRemoval(ctx, group, leave.From)
	})
	if done {
		return err
	}
	return &admin.Error{
		Code: wire.Timeout, Status: admin.StatusTimeout, Err: err, Hint: repeatHint,
		Text: "the removal may not hold on all nodes yet: a node or the store has not answered",
	}
}

// fenceRemoval follows the end of a persistent membership.
func (o *Ops) fenceRemoval(ctx context.Context, group wire.Topic, user string) error {
	if err := o.Quorum.Refresh(ctx); err != nil {
		return unfenced(err)
	}
	if o.Table.GroupRules().Flags(group.Tenant, group.Name, user)&raftfsm.GroupWriter != 0 {
		if err := o.proposeGroupRules(ctx, withFlag(userRule(group, user), raftfsm.GroupWriter, false)); err != nil {
			return unfenced(err)
		}
	}
	return o.fence(ctx, &access.Scope{Tenant: group.Tenant, Group: group.Name, User: user})
}

// lastingMembers reads one page of the users who are members of a group until they leave.
func (o *Ops) lastingMembers(ctx context.Context, group wire.Topic, q admin.GroupQuery) (admin.GroupMembers, error) {
	out := admin.GroupMembers{Group: group.Name, Tenant: group.Tenant}
	r, err := o.read(ctx, store.MembersQuery{Tenant: group.Tenant, Group: store.AddressOf(wire.ToGroup, group.Name)})
	out.Count = uint32(len(r.Members))
	r.Members = slices.DeleteFunc(r.Members, func(user string) bool { return user <= q.Cursor })
	slices.Sort(r.Members)
	for _, user := range r.Members[:min(len(r.Members), q.Limit)] {
		out.Members = append(out.Members, admin.GroupMember{Client: user})
	}
	if len(r.Members) > q.Limit {
		out.Next = r.Members[q.Limit-1]
	}
	if err == nil {
		err = o.addReadMarks(ctx, &out, q)
	}
	return out, err
}

// addReadMarks completes a page of persistent members.
func (o *Ops) addReadMarks(ctx context.Context, page *admin.GroupMembers, q admin.GroupQuery) error {
	r, err := o.read(ctx, store.RosterQuery{Tenant: page.Tenant, Group: page.Group, After: q.Cursor, Limit: q.Limit})
	page.Members = nil // the members may have changed since they were counted
	for _, m := range r.Roster {
		page.Members = append(page.Members, admin.GroupMember{Client: m.User, Read: uint64(m.Read)})
	}
	if len(r.Roster) == q.Limit && page.Next != "" {
		page.Next = r.Roster[q.Limit-1].User
	}
	return err
}

func memberOp(kind store.Kind, group wire.Topic, user string) store.Op {
	return store.Op{Kind: kind, Tenant: group.Tenant, From: user, To: store.AddressOf(wire.ToGroup, group.Name)}
}
