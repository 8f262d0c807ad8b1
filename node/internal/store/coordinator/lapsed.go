package coordinator

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/node/webhook"
)

// A self-made membership has lapsed while its user has no grant for the group. This file leaves such memberships out of
// what is done on a user's behalf. access.Policy.MayActFor decides, and self_made.go does the same for sessions.

// membership names a user's membership in a group.
type membership struct {
	user  wire.ClientID
	group string
}

// askGrants returns the refusals of MayActFor. Those with another code than Forbidden leave the question open.
func (k *Coordinator) askGrants(ctx context.Context, memberships []membership) map[membership]*wire.Error {
	answers := make([]*wire.Error, len(memberships))
	var asking errgroup.Group
	asking.SetLimit(consentsAtOnce)
	for i, m := range memberships {
		asking.Go(func() error {
			ctx, cancel := context.WithTimeout(ctx, defaultTimeout)
			defer cancel()
			answers[i] = k.clients.MayActFor(ctx, m.user, m.group)
			return nil
		})
	}
	_ = asking.Wait() // the failures are in answers
	refusals := map[membership]*wire.Error{}
	for i, why := range answers {
		if why != nil {
			refusals[memberships[i]] = why
		}
	}
	return refusals
}

// Lapsed has the reason for each group in which a user's membership has lapsed.
type Lapsed map[string]*wire.Error

// Has reports whether a conversation is such a group.
func (l Lapsed) Has(with store.Address) bool { return with.Kind == wire.ToGroup && l[with.Name] != nil }

// Lapsed checks a user's self-made memberships in some groups. It fails if it cannot decide about one of them.
func (k *Coordinator) Lapsed(ctx context.Context, user wire.ClientID, selfMade []string) (Lapsed, error) {
	if len(selfMade) == 0 {
		return nil, nil
	}
	refreshing, cancel := context.WithTimeout(ctx, defaultTimeout)
	defer cancel()
	if err := k.cfg.Quorum.Refresh(refreshing); err != nil { // a device may have connected a moment ago
		return nil, wire.Errorf(wire.Unavailable, "the user's access to groups cannot be checked without a quorum: %v", err)
	}
	memberships := make([]membership, len(selfMade))
	for i, group := range selfMade {
		memberships[i] = membership{user, group}
	}
	lapsed := Lapsed{}
	for m, why := range k.askGrants(ctx, memberships) {
		if why.Code != wire.Forbidden {
			return nil, why
		}
		lapsed[m.group] = why
	}
	return lapsed, nil
}

// Unread returns the number for a user's badge.
func (k *Coordinator) Unread(ctx context.Context, user wire.ClientID) (int, error) {
	r, err := k.read(ctx, badgeQuery(user))
	if err != nil {
		return 0, err
	}
	lapsed, err := k.Lapsed(ctx, user, selfMadeWithUnread(&r))
	return store.Badge(slices.DeleteFunc(r.Heads, func(h store.Head) bool { return lapsed.Has(h.To) })), err
}

func badgeQuery(user wire.ClientID) store.Query {
	q := store.BadgeQuery(user.Tenant, user.ID)
	q.SelfMade = true
	return q
}

// selfMadeWithUnread returns the groups of self-made memberships that add to the badge.
func selfMadeWithUnread(badge *store.Reply) (groups []string) {
	for _, h := range badge.Heads {
		if h.Unread > 0 && !h.Muted && h.To.Kind == wire.ToGroup && slices.Contains(badge.SelfMade, h.To.Name) {
			groups = append(groups, h.To.Name)
		}
	}
	return groups
}

// withoutLapsedPushes drops the events of memberships that have lapsed after the change last, and takes these groups out
// of the badges. It fails if it cannot decide about the group of an event. A group that only adds to a badge is left
// out in that case, so that a direct message does not wait for the join hook.
func (k *Coordinator) withoutLapsedPushes(ctx context.Context, events []webhook.Event, last store.At) (due []webhook.Event, _ error) {
	badges, toCheck, err := k.readSelfMade(ctx, events, last)
	if err != nil {
		return nil, err
	}
	refusals := k.askGrants(ctx, toCheck)
	for _, e := range events {
		user := recipientOf(&e)
		switch why := refusals[membership{user, e.Group}]; {
		case why != nil && why.Code == wire.Forbidden:
			continue
		case why != nil:
			return nil, why
		}
		heads := badges[user]
		counted := slices.DeleteFunc(slices.Clone(heads), func(h store.Head) bool {
			return h.To.Kind == wire.ToGroup && refusals[membership{user, h.To.Name}] != nil
		})
		if len(counted) < len(heads) {
			e.Unread = store.Badge(counted)
		}
		due = append(due, e)
	}
	return due, nil
}

func recipientOf(e *webhook.Event) wire.ClientID {
	return wire.ClientID{Tenant: e.Tenant, ID: e.Client}
}

// readSelfMade returns the self-made memberships on which events or their badges depend, and the heads for the badges
// of the users who have any.
func (k *Coordinator) readSelfMade(ctx context.Context, events []webhook.Event, last store.At) (map[wire.ClientID][]store.Head, []membership, error) {
	var users []wire.ClientID
	announced := map[membership]bool{}
	for i := range events {
		user := recipientOf(&events[i])
		if user.ID != "" && !slices.Contains(users, user) { // the event of a large group names no user
			users = append(users, user)
		}
		announced[membership{user, events[i].Group}] = true
	}
	ask := k.askingAfter(ctx, last)
	selfMade, err := store.SelfMadeGroupsOfEach(ask, users)
	if err != nil {
		return nil, nil, err
	}
	badges := map[wire.ClientID][]store.Head{}
	var toCheck []membership
	for i, user := range users {
		if len(selfMade[i]) == 0 {
			continue
		}
		badge, err := ask(badgeQuery(user))
		if err != nil {
			return nil, nil, err
		}
		badges[user] = badge.Heads
		withUnread := selfMadeWithUnread(&badge)
		for _, group := range selfMade[i] {
			if m := (membership{user, group}); announced[m] || slices.Contains(withUnread, group) {
				toCheck = append(toCheck, m)
			}
		}
	}
	return badges, toCheck, nil
}
