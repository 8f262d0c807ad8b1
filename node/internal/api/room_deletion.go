package api

import (
	"context"
	"fmt"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/routing/purge"
	"imroute/node/internal/store"
	"imroute/raftfsm"
)

// DeleteGroup ends all memberships of a group, takes all sessions out of it, and deletes its messages and
// data. That goes on if the caller gives up, and a repeated call finds what is left.
func (s *Service) DeleteGroup(ctx context.Context, group wire.Topic) error {
	mark := store.RoomOp(store.MarkDeletion, group.Tenant, group.Name)
	_, err := s.detached(ctx, func(ctx context.Context) error {
		return s.deleteInOrder(ctx, mark, func() error { return s.deleteGroup(ctx, group) })
	})
	if err == nil || err == errOvertaken {
		return err
	}
	return &admin.Error{
		Code: wire.Timeout, Status: admin.StatusTimeout, Err: err,
		Text: "the group is not deleted completely yet: " + err.Error(), Hint: "retry the call: it continues where it stopped",
	}
}

// deleteGroup deletes the messages after the fence, because members can store more of them until then.
func (s *Service) deleteGroup(ctx context.Context, group wire.Topic) error {
	var users []string
	err := store.EachMember(s.asking(ctx), group.Tenant, group.Name, func(members []store.RosterRow) error {
		leaves := make([]store.Op, len(members))
		for i, m := range members {
			leaves[i], users = memberOp(store.Leave, group, m.User), append(users, m.User)
		}
		_, err := s.Coordinator.DoAll(ctx, storeWait, leaves...)
		return err
	})
	if err != nil {
		return err
	}
	if err := s.dropUserRules(ctx, group); err != nil {
		return err
	}
	if err := s.Access.Empty(ctx, group, users); err != nil {
		return err
	}
	if err := s.deleteSchedules(ctx, group); err != nil {
		return err
	}
	if err := s.deleteMessages(ctx, group); err != nil {
		return err
	}
	_, err = s.doOnce(ctx, store.RoomOp(store.DeleteRoom, group.Tenant, group.Name))
	return err
}

// dropUserRules removes the mutes and writers of a group. Its own rule stays, or the deletion would open
// the name of a private group to everybody.
func (s *Service) dropUserRules(ctx context.Context, group wire.Topic) error {
	if err := s.Quorum.Refresh(ctx); err != nil {
		return err
	}
	var rules []raftfsm.GroupRule
	for r := range s.Table.GroupRules().In(group.Tenant, group.Name) {
		if r.User != "" {
			r.Flags, r.Clear = 0, r.Flags
			rules = append(rules, r)
		}
	}
	return s.proposeGroupRules(ctx, rules...)
}

// deleteMessages returns once neither the store nor a queue of any node has a message of the group.
func (s *Service) deleteMessages(ctx context.Context, group wire.Topic) error {
	last, err := s.forgetMessages(ctx, group)
	if err != nil || last == 0 {
		return err
	}
	notice := purge.Notice{Tenant: group.Tenant, With: group.Name, Group: true, Seq: uint64(last), Earlier: true}
	if silent := s.withdraw(ctx, notice); len(silent) > 0 {
		return fmt.Errorf("node %s: %w", silent[0].Node.Name, silent[0].Err)
	}
	return nil
}

// forgetMessages deletes the stored messages of a group, and returns the number up to which all are gone.
// That includes those of an earlier call, which a queue may still have.
func (s *Service) forgetMessages(ctx context.Context, group wire.Topic) (store.Seq, error) {
	forget := store.RoomOp(store.Forget, group.Tenant, group.Name)
	top, err := s.doOnce(ctx, forget) // without a Seq it only asks; first, so that it counts no message that stays
	if err != nil {
		return 0, err
	}
	r, err := s.read(ctx, store.LastMessageQuery(group.Tenant, group.Name))
	if err != nil || len(r.Changes) == 0 {
		return top.Seq, err
	}
	forget.Seq = r.Changes[0].Seq
	_, err = s.Coordinator.DoAll(ctx, deletionWait, forget)
	return max(top.Seq, forget.Seq), err
}
