package api

import (
	"context"
	"fmt"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/access"
	"imroute/node/internal/base/allnodes"
	"imroute/node/internal/routing/purge"
	"imroute/node/internal/store"
	"imroute/raftfsm"
)

// DeleteGroup ends all memberships of a group, takes all sessions out of it, and deletes its messages and
// data. That goes on if the caller gives up, and a repeated call finds what is left.
func (a *Calls) DeleteGroup(ctx context.Context, group wire.Topic) error {
	op := store.RoomOp(store.MarkDeletion, group.Tenant, group.Name)
	deletion := Deletion{Coordinator: a.Coordinator, Table: a.Table, Call: a.call, Op: op}
	_, err := access.Remove(ctx, a.Access, func(ctx context.Context) error {
		return deletion.Run(ctx, func() error { return a.deleteGroup(ctx, group) })
	})
	if err == nil || err == ErrOvertaken {
		return err
	}
	return &admin.Error{
		Code: wire.Timeout, Status: admin.StatusTimeout, Err: err,
		Text: "the group is not deleted completely yet: " + err.Error(), Hint: "repeat the call: it goes on where it stopped",
	}
}

// deleteGroup deletes the messages after the fence, because members can store more of them until then.
func (a *Calls) deleteGroup(ctx context.Context, group wire.Topic) error {
	var users []string
	err := store.EachMember(a.asking(ctx), group.Tenant, group.Name, func(members []store.RosterRow) error {
		leaves := make([]store.Op, len(members))
		for i, m := range members {
			leaves[i], users = memberOp(store.Leave, group, m.User), append(users, m.User)
		}
		_, err := a.Coordinator.DoAll(ctx, storeWait, leaves...)
		return err
	})
	if err != nil {
		return err
	}
	if err := a.dropUserRules(ctx, group); err != nil {
		return err
	}
	if err := a.Access.Empty(ctx, group, users); err != nil {
		return err
	}
	if err := a.deleteMessages(ctx, group); err != nil {
		return err
	}
	_, err = a.do(ctx, store.RoomOp(store.DeleteRoom, group.Tenant, group.Name))
	return err
}

// dropUserRules removes the mutes and writers of a group. Its own rule stays, or the deletion would open
// the name of a private group to everybody.
func (a *Calls) dropUserRules(ctx context.Context, group wire.Topic) error {
	if err := a.Quorum.Refresh(ctx); err != nil {
		return err
	}
	var rules []raftfsm.GroupRule
	for r := range a.Table.GroupRules().In(group.Tenant, group.Name) {
		if r.User != "" {
			r.Flags, r.Clear = 0, r.Flags
			rules = append(rules, r)
		}
	}
	for part := range raftfsm.SplitGroupRules(slices.Values(rules)) {
		r, err := a.Quorum.Propose(ctx, &raftfsm.Command{Kind: raftfsm.KindGroupRules, GroupRules: part})
		if err != nil {
			return err
		}
		if r.Code != wire.OK {
			return wire.Errorf(r.Code, "%s", r.Text)
		}
	}
	return nil
}

// forgetWait is how long the store may take to delete the messages of a group.
const forgetWait = 20 * time.Second

// deleteMessages returns once neither the store nor a queue of any node has a message of the group.
func (a *Calls) deleteMessages(ctx context.Context, group wire.Topic) error {
	last, err := a.forgetMessages(ctx, group)
	if err != nil || last == 0 {
		return err
	}
	notice := purge.Notice{Tenant: group.Tenant, With: group.Name, Group: true, Seq: uint64(last), Earlier: true}
	silent := allnodes.Await(ctx, a.Table, func(ctx context.Context, node wire.NodeID) error {
		return a.Quorum.Ask(ctx, node, wire.CallRemoved, notice, &struct{}{})
	})
	if len(silent) > 0 {
		return fmt.Errorf("node %s: %w", silent[0].Node.Name, silent[0].Err)
	}
	return nil
}

// forgetMessages deletes the stored messages of a group, and returns the number up to which all are gone.
// That includes those of an earlier call, which a queue may still have.
func (a *Calls) forgetMessages(ctx context.Context, group wire.Topic) (store.Seq, error) {
	forget := store.RoomOp(store.Forget, group.Tenant, group.Name)
	top, err := a.do(ctx, forget) // without a Seq it only asks; first, so that it counts no message that stays
	if err != nil {
		return 0, err
	}
	r, err := a.asking(ctx)(store.LastMessageQuery(group.Tenant, group.Name))
	if err != nil || len(r.Changes) == 0 {
		return top.Seq, err
	}
	forget.Seq = r.Changes[0].Seq
	_, err = a.Coordinator.DoAll(ctx, forgetWait, forget)
	return max(top.Seq, forget.Seq), err
}
