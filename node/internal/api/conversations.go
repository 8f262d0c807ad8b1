package api

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/routing/purge"
	"imroute/node/internal/store"
)

// Conversations lists what changed after since. It includes everything that was stored before the call.
func (s *Service) Conversations(ctx context.Context, user wire.ClientID, since uint64) (admin.ConversationList, error) {
	out := admin.ConversationList{User: user.ID, Tenant: user.Tenant}
	r, err := s.read(ctx, store.SyncQuery{Tenant: user.Tenant, User: user.ID, Since: store.At(since), Groups: since > 0, SelfMade: true})
	if err == nil && uint64(r.At) < since { // a caller that ignores Reset must not skip what is there
		out, err = s.Conversations(ctx, user, 0)
		out.Reset = true
		return out, err
	}
	if err == nil {
		err = s.describeHeads(ctx, user, store.At(since), &r)
	}
	if err == nil {
		err = s.dropLapsed(ctx, user, &r)
	}
	out.At, out.Reset = uint64(r.At), r.Void
	for _, h := range r.Heads {
		out.Conversations = append(out.Conversations, ConversationOf(h))
	}
	if err != nil || since == 0 {
		return out, err
	}
	err = s.addPast(ctx, &out, store.At(since))
	return out, err
}

// Messages includes everything that was stored before the call.
func (s *Service) Messages(ctx context.Context, of admin.ConversationRef, q admin.MessageQuery) (admin.MessagePage, error) {
	out := admin.MessagePage{User: of.User, Tenant: of.Tenant, Kind: of.Kind, With: of.With}
	if q.Former {
		err := s.addFormer(ctx, &out, q)
		return out, err
	}
	if err := s.checkGrant(ctx, of); err != nil {
		return out, err
	}
	r, err := s.read(ctx, queryOf(of, q))
	if err == nil && len(r.Heads) == 0 && of.Kind == wire.ToGroup {
		err = admin.Errorf(admin.StatusNotFound, "%s is no persistent member of %s", of.User, of.With).
			WithHint("`imctl group add %s %s` makes a persistent member, who can read later messages", admin.ShellWord(of.With), admin.ShellWord(of.User))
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

// Recall deletes the payload of a message that of.User has sent. The call may be repeated.
func (s *Service) Recall(ctx context.Context, of admin.ConversationRef, seq uint64) error {
	op := store.Op{Kind: store.Recall, Tenant: of.Tenant, From: of.User, To: store.AddressOf(of.Kind, of.With), Seq: store.Seq(seq)}
	answer, err := s.Coordinator.Recall(ctx, storeWait, op)
	if err == nil {
		err = refusalOf(answer)
	}
	if err == nil {
		s.withdrawRecalled(ctx, purge.Notice{Tenant: of.Tenant, User: of.User, With: of.With, Group: of.Kind == wire.ToGroup, Seq: seq})
	}
	return err
}

// MarkRead notes that of.User has read everything up to a message. The call may be repeated.
func (s *Service) MarkRead(ctx context.Context, of admin.ConversationRef, seq uint64) error {
	if err := s.checkGrant(ctx, of); err != nil {
		return err
	}
	return s.doAll(ctx, store.Op{Kind: store.Read, Tenant: of.Tenant, From: of.User, To: store.AddressOf(of.Kind, of.With), Seq: store.Seq(seq)})
}

// describeHeads adds what attributes say to the reply with a user's conversations. After since, a conversation also
// counts as changed if only its room's data or the user's preferences have.
func (s *Service) describeHeads(ctx context.Context, user wire.ClientID, since store.At, r *store.Reply) error {
	ask := s.asking(ctx)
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
