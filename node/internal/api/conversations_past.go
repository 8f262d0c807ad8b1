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

// spans returns the memberships of a user that have ended.
func (s *Service) spans(ctx context.Context, tenant, user string) ([]store.Span, error) {
	r, err := s.read(ctx, store.PastQuery{Tenant: tenant, User: user, Since: math.MaxInt64})
	return r.Spans, err
}

// addPast adds the deletions and leaves after since to a list.
func (s *Service) addPast(ctx context.Context, list *admin.ConversationList, since store.At) error {
	r, err := s.read(ctx, store.PastQuery{Tenant: list.Tenant, User: list.User, Since: since})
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
	for _, span := range r.Spans {
		group := store.AddressOf(wire.ToGroup, span.Group)
		if covered(span.Left) {
			entry(group, true)
		}
		if covered(span.Cleared) {
			c := entry(group, true)
			c.Deleted = max(c.Deleted, uint64(span.Until))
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
func (s *Service) addFormer(ctx context.Context, page *admin.MessagePage, q admin.MessageQuery) error {
	spans, err := s.spans(ctx, page.Tenant, page.User)
	if err == nil {
		err = s.checkFormerGrant(ctx, admin.ConversationRef{Tenant: page.Tenant, User: page.User, Kind: wire.ToGroup, With: page.With})
	}
	if err != nil {
		return err
	}
	spans = slices.DeleteFunc(spans, func(span store.Span) bool { return span.Group != page.With || span.Cleared != 0 })
	slices.SortFunc(spans, func(a, b store.Span) int { return cmp.Compare(a.Joined, b.Joined) })
	var reached store.Seq
	spans = slices.DeleteFunc(spans, func(span store.Span) bool { // a membership with all history covers the earlier ones
		covered := span.Until <= reached
		reached = max(reached, span.Until)
		return covered
	})
	forward := q.Forward || q.After != 0
	if !forward {
		slices.Reverse(spans)
	}
	for _, span := range spans {
		after := max(span.Joined, store.Seq(q.After))
		before := min(span.Until+1, store.Seq(cmp.Or(q.Before, math.MaxUint64)))
		if after >= before-1 {
			continue
		}
		r, err := s.read(ctx, store.FormerQuery{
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
