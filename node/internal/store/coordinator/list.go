package coordinator

import (
	"cmp"
	"errors"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// Sizes of a page of conversations.
const (
	usualListed = 50
	maxListed   = 100
)

// list gives the client a page of its user's conversations.
func (r *Reader) list(f *wire.Frame) {
	next, err := r.passList(f)
	switch {
	case err == nil:
		r.busy.Store(false) // first, because the client may ask again as soon as it has the result
		r.queue(&wire.Frame{Type: wire.TypeResult, ID: f.ID, Code: wire.OK, Before: uint64(next)})
	case !errors.Is(err, errEnded):
		r.result(f.ID, 0, err)
	}
}

// passList returns where the next page begins, or 0 after the last one.
func (r *Reader) passList(f *wire.Frame) (next store.At, err error) {
	if f.Limit > maxListed {
		return 0, wire.Errorf(wire.BadRequest, "limit is %d: a page has at most %d conversations", f.Limit, maxListed)
	}
	q := store.ListQuery{
		Tenant: r.s.Client().Tenant, User: r.s.Client().User(),
		Until: store.At(f.Before), Most: cmp.Or(int(f.Limit), usualListed),
	}
	if f.To != "" {
		q.With = store.AddressOf(f.Kind, f.To)
	}
	removed, stop := r.watchRemovals()
	defer stop()
	ctx, done, err := r.k.admit(r.k.admission.queries)
	if err != nil {
		return 0, err
	}
	reply, err := r.k.read(ctx, q)
	done()
	if err != nil {
		return 0, err
	}
	messages := reply.Changes
	for i := range reply.Heads {
		h := &reply.Heads[i]
		var last *store.Change
		if len(messages) > 0 && messages[0].At == h.At {
			last, messages = &messages[0], messages[1:]
		}
		if err := r.passListed(f.ID, h, last, removed); err != nil {
			return 0, err
		}
		if reply.More {
			next = h.At
		}
	}
	return next, nil
}

// passListed queues one conversation of a list, if the client may read it. last may be nil.
func (r *Reader) passListed(id uint64, h *store.Head, last *store.Change, removed *removals) error {
	if !r.may(h.To) {
		return nil
	}
	head := headFrame(h)
	head.ID, head.At = id, uint64(h.At)
	head.RoomAt = uint64(h.Room.At)
	store.PutRoom(head, h.Room)
	addPreferences(head, h)
	if r.queue(head) != wire.None {
		return errEnded
	}
	if last == nil {
		return nil
	}
	return r.queueStored(last, removed, id)
}
