package api

import (
	"cmp"
	"context"
	"math"
	"slices"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/store"
)

// erase is the last part of ForgetUser. ends are the ops that delete the user's direct messages and
// end the memberships. written are the groups in which the user has written.
func (o *Ops) erase(ctx context.Context, user wire.ClientID, ends []store.Op, written []string) error {
	for i := range ends {
		if ends[i].Kind == store.Forget {
			ends[i].Kind = store.Erase
		}
	}
	if err := o.doAll(ctx, ends...); err != nil {
		return err
	}
	spans, err := o.spans(ctx, user.Tenant, user.ID)
	if err != nil {
		return err
	}
	groups := slices.Clone(written)
	for _, s := range spans {
		if s.Left != 0 { // otherwise an earlier call has erased it
			groups = append(groups, s.Group)
		}
	}
	slices.Sort(groups)
	var erases []store.Op
	for _, group := range slices.Compact(groups) {
		erases = append(erases, store.Op{Kind: store.Erase, Tenant: user.Tenant, From: user.ID, To: store.AddressOf(wire.ToGroup, group)})
	}
	for _, op := range erases {
		if err := o.retractReactions(ctx, store.NamespaceOf(&op)); err != nil {
			return err
		}
	}
	// Before the erases, which make the spans useless to a repeated call.
	if err := o.forgetInGroups(ctx, user, erases); err != nil {
		return err
	}
	return o.doAll(ctx, erases...)
}

// retractReactions deletes the reactions of a user in a group that the user has left.
func (o *Ops) retractReactions(ctx context.Context, in store.Namespace) error {
	ask := func(q store.Query) (store.Reply, error) { return o.read(ctx, q) }
	for from := []byte(nil); ; {
		ops, next, err := store.Retractions(ask, in, from)
		if err == nil {
			err = o.doAll(ctx, ops...)
		}
		if from = next; err != nil || next == nil {
			return err
		}
	}
}

// forgetLastSeen deletes when a user was last seen. It asks first, because the op would found a store
// or raise its format.
func (o *Ops) forgetLastSeen(ctx context.Context, user wire.ClientID) error {
	times, err := store.LastSeen(func(q store.Query) (store.Reply, error) { return o.read(ctx, q) }, user)
	if err != nil || times[0] == 0 {
		return err
	}
	return o.doAll(ctx, store.DeleteLastSeenOf(user))
}

// spans returns the memberships of a user that have ended.
func (o *Ops) spans(ctx context.Context, tenant, user string) ([]store.Span, error) {
	r, err := o.read(ctx, store.PastQuery{Tenant: tenant, User: user, Since: math.MaxInt64})
	return r.Spans, err
}

// addPast adds the deletions and leaves after since to a list.
func (o *Ops) addPast(ctx context.Context, list *admin.ConversationList, since store.At) error {
	r, err := o.read(ctx, store.PastQuery{Tenant: list.Tenant, User: list.User, Since: since})
	if err != nil {
		return err
	}
	index := map[store.Address]int{}
	for i, c := range list.Conversations {
		index[store.AddressOf(c.Kind, c.With)] = i
	}
	// The list has every present conversation that changed, so a group that it lacks was left.
	entry := func(to store.Address, left bool) *admin.Conversation {
		if _, listed := index[to]; !listed {
			index[to] = len(list.Conversations)
			list.Conversations = append(list.Conversations, admin.Conversation{Kind: KindOf(to.Kind), With: to.Name, Left: left})
		}
		return &list.Conversations[index[to]]
	}
	covered := func(at store.At) bool { return at > since && at <= store.At(list.At) }
	for _, s := range r.Spans {
		group := store.AddressOf(wire.ToGroup, s.Group)
		if covered(s.Left) {
			entry(group, true)
		}
		if covered(s.Cleared) {
			c := entry(group, true)
			c.Deleted = max(c.Deleted, uint64(s.Until))
		}
	}
	for _, d := range r.Deletions {
		if covered(d.At) {
			c := entry(d.To, d.To.Kind == wire.ToGroup)
			c.Deleted, c.Erased = max(c.Deleted, uint64(d.Seq)), d.Erased
		}
	}
	return nil
}

// addFormer adds a page from the nearest ended membership that has messages for q.
func (o *Ops) addFormer(ctx context.Context, page *admin.MessagePage, q admin.MessageQuery) error {
	spans, err := o.spans(ctx, page.Tenant, page.User)
	if err != nil {
		return err
	}
	spans = slices.DeleteFunc(spans, func(s store.Span) bool { return s.Group != page.With || s.Cleared != 0 })
	slices.SortFunc(spans, func(a, b store.Span) int { return cmp.Compare(a.Joined, b.Joined) })
	var reached store.Seq
	spans = slices.DeleteFunc(spans, func(s store.Span) bool { // a membership with all history covers the earlier ones
		covered := s.Until <= reached
		reached = max(reached, s.Until)
		return covered
	})
	forward := q.Forward || q.After != 0
	if !forward {
		slices.Reverse(spans)
	}
	for _, s := range spans {
		after := max(s.Joined, store.Seq(q.After))
		before := min(s.Until+1, store.Seq(cmp.Or(q.Before, math.MaxUint64)))
		if after >= before-1 {
			continue
		}
		r, err := o.read(ctx, store.FormerQuery{
			Tenant: page.Tenant, User: page.User, With: store.AddressOf(wire.ToGroup, page.With),
			After: after, Before: before, Forward: forward, Limit: q.Limit,
		})
		for i := range r.Changes {
			page.Messages = append(page.Messages, MessageOf(&r.Changes[i]))
		}
		if err != nil || len(page.Messages) > 0 {
			return err
		}
	}
	return nil
}
