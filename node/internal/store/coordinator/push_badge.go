package coordinator

import (
	"context"

	"imroute/mesh/wire"
	history "imroute/node/internal/store"
)

// fewHeads is how many heads cost less one by one than store.BadgeHeads do at once.
const fewHeads = 8

// badge is what the events of one user need from the store.
type badge struct {
	store   history.Reading
	user    wire.ClientID
	unread  int
	heads   map[history.Address]history.Head
	summed  bool // unread also covers the conversations that heads lacks
	partial bool // heads may lack some
	asked   int  // for single heads
}

func readBadge(ctx context.Context, store history.Reading, user wire.ClientID) (*badge, error) {
	b := &badge{store: store, user: user, heads: map[history.Address]history.Head{}}
	heads, err := b.read(ctx, history.BadgeQuery(user.Tenant, user.ID))
	_, b.summed = b.heads[history.Address{}]
	b.unread, b.partial = history.Badge(heads), b.summed || len(heads) == history.BadgeHeads
	return b, err
}

func (b *badge) read(ctx context.Context, q history.Query) ([]history.Head, error) {
	r, err := b.store.Ask(ctx, q, 0)
	for _, h := range r.Heads {
		b.heads[h.To] = h
	}
	return r.Heads, err
}

// head returns that of a conversation, which counts for unread from then on.
func (b *badge) head(ctx context.Context, with history.Address) (history.Head, error) {
	if h, known := b.heads[with]; known || !b.partial {
		return h, nil
	}
	one, err := b.read(ctx, history.ListQuery{Tenant: b.user.Tenant, User: b.user.ID, With: with, Most: 1})
	b.asked++
	switch {
	case !b.summed:
		b.unread += history.Badge(one)
	case b.asked == fewHeads && err == nil:
		many := history.BadgeQuery(b.user.Tenant, b.user.ID)
		many.Summed = false
		_, err = b.read(ctx, many)
	}
	return b.heads[with], err
}
