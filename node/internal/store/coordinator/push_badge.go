package coordinator

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// fewHeads is how many heads cost less one by one than store.BadgeHeads do at once.
const fewHeads = 8

// badge is what the events of one user need from the store. withoutLapsedPushes corrects the number later.
type badge struct {
	store   store.Reading
	user    wire.ClientID
	unread  int
	heads   map[store.Address]store.Head
	summed  bool // unread also covers the conversations that heads lacks
	partial bool // heads may lack some
	asked   int  // for single heads
}

func (p *pusher) readBadge(ctx context.Context, user wire.ClientID) (*badge, error) {
	b := &badge{store: p.store, user: user, heads: map[store.Address]store.Head{}}
	heads, err := b.read(ctx, store.BadgeQuery(user.Tenant, user.ID))
	_, b.summed = b.heads[store.Address{}]
	b.unread, b.partial = store.Badge(heads), b.summed || len(heads) == store.BadgeHeads
	return b, err
}

func (b *badge) read(ctx context.Context, q store.Query) ([]store.Head, error) {
	r, err := b.store.Ask(ctx, q, 0)
	for _, h := range r.Heads {
		b.heads[h.To] = h
	}
	return r.Heads, err
}

// head returns that of a conversation, which counts for unread from then on.
func (b *badge) head(ctx context.Context, with store.Address) (store.Head, error) {
	if h, known := b.heads[with]; known || !b.partial {
		return h, nil
	}
	one, err := b.read(ctx, store.ListQuery{Tenant: b.user.Tenant, User: b.user.ID, With: with, Most: 1})
	b.asked++
	switch {
	case !b.summed:
		b.unread += store.Badge(one)
	case b.asked == fewHeads && err == nil:
		many := store.BadgeQuery(b.user.Tenant, b.user.ID)
		many.Summed = false
		_, err = b.read(ctx, many)
	}
	return b.heads[with], err
}
