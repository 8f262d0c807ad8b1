package api

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/access"
	"imroute/node/internal/store"
	"imroute/raftfsm"
)

// ForgetUser recalls the user's messages in groups, deletes the user's direct conversations, and
// ends the lasting memberships, the user's blocks and stored sessions. It takes the user's name from
// lists and marks, and the user's messages from all queues. A repeated call finds what is left.
func (o *Ops) ForgetUser(ctx context.Context, user wire.ClientID) (admin.UserForgotten, error) {
	out := admin.UserForgotten{User: user.ID, Tenant: user.Tenant}
	r, err := o.read(ctx, store.WrittenQuery{Tenant: user.Tenant, User: user.ID})
	if err != nil {
		return out, err
	}
	if r.At == 0 { // nothing was ever stored, and an op would found the store
		return o.forgetUser(ctx, user, r.Members)
	}
	err = o.deleteInOrder(ctx, store.DeletionOfUser(user), func() (err error) {
		out, err = o.forgetUser(ctx, user, r.Members)
		return err
	})
	return out, err
}

// forgetUser has the steps of ForgetUser. written are the groups that have messages of the user.
func (o *Ops) forgetUser(ctx context.Context, user wire.ClientID, written []string) (admin.UserForgotten, error) {
	out := admin.UserForgotten{User: user.ID, Tenant: user.Tenant}
	if err := o.forgetBlocks(ctx, user); err != nil {
		return out, unfinished(err)
	}
	if err := o.Stored.Discard(ctx, user); err != nil {
		return out, unfinished(err)
	}
	for _, group := range written {
		n, err := o.recallAll(ctx, store.Op{Tenant: user.Tenant, From: user.ID, To: store.Address{Kind: wire.ToGroup, Name: group}})
		if err != nil {
			return out, unfinished(err)
		}
		out.Recalled += n
	}
	r, err := o.read(ctx, store.TopsQuery{Tenant: user.Tenant, User: user.ID})
	if err != nil {
		return out, unfinished(err)
	}
	var ends []store.Op
	for _, h := range r.Heads {
		op := store.Op{Kind: store.Forget, Tenant: user.Tenant, From: user.ID, To: h.To, Seq: h.Seq}
		switch {
		case h.To.Kind == wire.ToGroup:
			out.Groups++
			op.Kind = store.Leave
		case len(ends) >= store.MaxPage: // an exact count would take too long
			out.Direct++
		default:
			last, err := o.read(ctx, store.PageQuery{Tenant: user.Tenant, User: user.ID, With: h.To, Limit: 1})
			if err != nil {
				return out, unfinished(err)
			}
			out.Direct += uint32(len(last.Changes)) // 0: an earlier call has deleted all messages
		}
		ends = append(ends, op)
	}
	if err := o.erase(ctx, user, ends, written); err != nil {
		return out, unfinished(err)
	}
	if err := o.withdrawUser(ctx, user); err != nil {
		return out, unfinished(err)
	}
	return out, unfinished(o.forgetLastSeen(ctx, user))
}

func unfinished(err error) error {
	if err == nil {
		return nil
	}
	return &admin.Error{
		Code: wire.Timeout, Status: admin.StatusTimeout, Err: err,
		Text: "not everything is deleted yet: " + err.Error(), Hint: "repeat the call: it goes on where it stopped",
	}
}

// recallAll recalls all messages that op.From has sent to a group, a page at a time.
func (o *Ops) recallAll(ctx context.Context, op store.Op) (n uint32, err error) {
	q := store.OwnQuery{Tenant: op.Tenant, User: op.From, With: op.To, Limit: store.MaxPage}
	for op.Kind = store.Recall; ; {
		r, err := o.read(ctx, q)
		if err != nil || len(r.Changes) == 0 {
			return n, err
		}
		var own []store.Op
		for _, c := range r.Changes {
			op.Seq = c.Seq
			own = append(own, op)
		}
		if err := o.doAll(ctx, own...); err != nil {
			return n, err
		}
		n += uint32(len(own))
		q.Before = r.Changes[0].Seq
	}
}

// forgetInGroups is part of ForgetUser. It removes the user's name from the rules, and fences the groups
// that the user has left.
func (o *Ops) forgetInGroups(ctx context.Context, user wire.ClientID, erases []store.Op) error {
	if err := o.Quorum.Refresh(ctx); err != nil {
		return err
	}
	var named []raftfsm.GroupRule
	for r := range o.Table.GroupRules().All() {
		if r.Tenant == user.Tenant && r.User == user.ID {
			r.Flags, r.Clear = 0, r.Flags
			named = append(named, r)
		}
	}
	if err := o.proposeGroupRules(ctx, named...); err != nil {
		return err
	}
	for _, op := range erases {
		if err := o.Access.Fence(ctx, &access.Scope{Tenant: user.Tenant, Group: op.To.Name, User: user.ID}); err != nil {
			return err
		}
	}
	return nil
}

// forgetBlocks deletes the list of a user. The lists of others keep the name, or deleting an
// account would be a way out of them.
func (o *Ops) forgetBlocks(ctx context.Context, user wire.ClientID) error {
	list, err := o.Blocked(ctx, user)
	if err != nil || len(list) == 0 {
		return err
	}
	return o.changeBlocks(ctx, &raftfsm.Command{Kind: raftfsm.KindUnblock, Blocks: []raftfsm.BlockList{{User: user}}})
}
