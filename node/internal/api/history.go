package api

import (
	"cmp"
	"context"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/routing/purge"
	"imroute/node/internal/store"
)

// historyWait is how long a change waits for a node that writes stored conversations.
const historyWait = 5 * time.Second

// deletionWait replaces it for deletions, which take many steps if they are large.
const deletionWait = 20 * time.Second

// askHistory returns a reply that reflects every change which was answered before.
func (o *Ops) askHistory(ctx context.Context, q store.Query) (store.Reply, error) {
	return o.Coordinator.Read(ctx, store.QuestionOf(q))
}

// store carries out ops and waits for all of them. It returns the first error.
func (o *Ops) store(ctx context.Context, all ...store.Op) error {
	for some := range slices.Chunk(all, store.MaxPage) { // clients need room on the line, too
		wait := historyWait
		if slices.ContainsFunc(some, func(op store.Op) bool { return store.TraitsOf(op.Kind).Bulk }) {
			wait = deletionWait
		}
		answers, err := o.Coordinator.DoAll(ctx, wait, some...)
		for _, a := range answers {
			err = cmp.Or(err, refusalOf(a))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func refusalOf(a store.Answer) error {
	switch a.Code {
	case wire.OK, wire.Joined, wire.Left:
		return nil
	case wire.Gone:
		return admin.Errorf(admin.StatusNotFound, "there is no such message: it has expired, was never stored, or is not for this user")
	case wire.Refused:
		return wire.Errorf(wire.Refused, "the user has joined a group meanwhile, or the store is being upgraded")
	case wire.Full:
		return wire.Errorf(wire.Full, "%s: see `imctl cluster health` and `imctl store quota`", store.LimitOf(a))
	case wire.Forbidden:
		return admin.Errorf(admin.StatusForbidden, "the message or the conversation does not belong to this user").
			WithHint("only its sender can recall a message, and only a user of the conversation can mark it as read")
	}
	return &wire.Error{Code: a.Code}
}

func (o *Ops) Conversations(ctx context.Context, user wire.ClientID, since uint64) (admin.ConversationList, error) {
	out := admin.ConversationList{User: user.ID, Tenant: user.Tenant}
	r, err := o.askHistory(ctx, store.SyncQuery{Tenant: user.Tenant, User: user.ID, Since: store.At(since), Groups: since > 0})
	if err == nil && uint64(r.At) < since { // a caller that ignores Reset must not skip what is there
		out, err = o.Conversations(ctx, user, 0)
		out.Reset = true
		return out, err
	}
	if err == nil {
		err = o.describeHeads(ctx, user, store.At(since), &r)
	}
	out.At, out.Reset = uint64(r.At), r.Void
	for _, h := range r.Heads {
		out.Conversations = append(out.Conversations, ConversationOf(h))
	}
	if err != nil || since == 0 {
		return out, err
	}
	err = o.addPast(ctx, &out, store.At(since))
	return out, err
}

func (o *Ops) Messages(ctx context.Context, of admin.ConversationRef, q admin.MessageQuery) (admin.MessagePage, error) {
	out := admin.MessagePage{User: of.User, Tenant: of.Tenant, Kind: of.Kind, With: of.With}
	if q.Former {
		err := o.addFormer(ctx, &out, q)
		return out, err
	}
	r, err := o.askHistory(ctx, queryOf(of, q))
	if err == nil && len(r.Heads) == 0 && of.Kind == wire.ToGroup {
		err = admin.Errorf(admin.StatusNotFound, "%s is no lasting member of %s", of.User, of.With).
			WithHint("`imctl group add %s %s` makes a lasting member, who can read later messages", admin.ShellWord(of.With), admin.ShellWord(of.User))
	}
	for i := range r.Changes {
		out.Messages = append(out.Messages, MessageOf(&r.Changes[i]))
	}
	return out, err
}

func queryOf(of admin.ConversationRef, q admin.MessageQuery) store.Query {
	with := store.AddressOf(of.Kind, of.With)
	if q.RefsOf != 0 {
		return store.RefsQuery{Tenant: of.Tenant, User: of.User, With: with, Seq: store.Seq(q.RefsOf)}
	}
	return store.PageQuery{
		Tenant: of.Tenant, User: of.User, With: with,
		Before: store.Seq(q.Before), After: store.Seq(q.After), Forward: q.Forward, Limit: q.Limit,
	}
}

func (o *Ops) Recall(ctx context.Context, of admin.ConversationRef, seq uint64) error {
	op := store.Op{Kind: store.Recall, Tenant: of.Tenant, From: of.User, To: store.AddressOf(of.Kind, of.With), Seq: store.Seq(seq)}
	answer, err := o.Coordinator.Recall(ctx, historyWait, op)
	if err == nil {
		err = refusalOf(answer)
	}
	if err == nil {
		o.withdrawRecalled(ctx, purge.Notice{Tenant: of.Tenant, User: of.User, With: of.With, Group: of.Kind == wire.ToGroup, Seq: seq})
	}
	return err
}

func (o *Ops) MarkRead(ctx context.Context, of admin.ConversationRef, seq uint64) error {
	return o.store(ctx, store.Op{Kind: store.Read, Tenant: of.Tenant, From: of.User, To: store.AddressOf(of.Kind, of.With), Seq: store.Seq(seq)})
}

func (o ordered) SetMember(ctx context.Context, group wire.Topic, user string, member bool) error {
	op := store.Op{Kind: store.Leave, Tenant: group.Tenant, From: user, To: store.Address{Kind: wire.ToGroup, Name: group.Name}}
	if !member {
		return o.removeMember(ctx, group, op)
	}
	op.Kind = store.Join
	answer, err := DoOnce(ctx, o.Coordinator, o.call, op)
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

// lastingMembers reads one page of the users who are members of a group until they leave.
func (o *Ops) lastingMembers(ctx context.Context, group wire.Topic, q admin.GroupQuery) (admin.GroupMembers, error) {
	out := admin.GroupMembers{Group: group.Name, Tenant: group.Tenant}
	r, err := o.askHistory(ctx, store.MembersQuery{Tenant: group.Tenant, Group: store.AddressOf(wire.ToGroup, group.Name)})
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

// ForgetUser recalls the user's messages in groups, deletes the user's direct conversations, and
// ends the lasting memberships, the user's blocks and stored sessions. It takes the user's name from
// lists and marks, and the user's messages from all queues. A repeated call finds what is left.
func (o ordered) ForgetUser(ctx context.Context, user wire.ClientID) (admin.UserForgotten, error) {
	out := admin.UserForgotten{User: user.ID, Tenant: user.Tenant}
	r, err := o.askHistory(ctx, store.WrittenQuery{Tenant: user.Tenant, User: user.ID})
	if err != nil {
		return out, err
	}
	if r.At == 0 { // nothing was ever stored, and an op would found the store
		return o.forgetUser(ctx, user, r.Members)
	}
	deletion := Deletion{Coordinator: o.Coordinator, Table: o.Table, Call: o.call, Op: store.DeletionOfUser(user)}
	err = deletion.Run(ctx, func() (err error) {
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
	if o.Stored != nil {
		if err := o.Stored.Discard(ctx, user); err != nil {
			return out, unfinished(err)
		}
	}
	for _, group := range written {
		n, err := o.recallAll(ctx, store.Op{Tenant: user.Tenant, From: user.ID, To: store.Address{Kind: wire.ToGroup, Name: group}})
		if err != nil {
			return out, unfinished(err)
		}
		out.Recalled += n
	}
	r, err := o.askHistory(ctx, store.TopsQuery{Tenant: user.Tenant, User: user.ID})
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
			last, err := o.askHistory(ctx, store.PageQuery{Tenant: user.Tenant, User: user.ID, With: h.To, Limit: 1})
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
		r, err := o.askHistory(ctx, q)
		if err != nil || len(r.Changes) == 0 {
			return n, err
		}
		var own []store.Op
		for _, c := range r.Changes {
			op.Seq = c.Seq
			own = append(own, op)
		}
		if err := o.store(ctx, own...); err != nil {
			return n, err
		}
		n += uint32(len(own))
		q.Before = r.Changes[0].Seq
	}
}
