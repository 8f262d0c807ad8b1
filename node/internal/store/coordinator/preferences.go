package coordinator

import (
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// addPreferences adds those of a head to its frame.
func addPreferences(f *wire.Frame, h *store.Head) {
	f.OwnData, f.OwnAt = h.OwnData, uint64(h.OwnAt)
	if h.Muted {
		f.Muted = 1
	}
}

// unread gives the client its user's total of unread messages, without the groups that its token hides.
func (r *Reader) unread(f *wire.Frame) {
	ctx, done, err := r.k.admit(r.k.admission.queries)
	if err != nil {
		r.result(f.ID, 0, err)
		return
	}
	reply, err := r.k.read(ctx, store.BadgeQuery(r.s.Client().Tenant, r.s.Client().User()))
	done()
	if err != nil {
		r.result(f.ID, 0, err)
		return
	}
	heads := slices.DeleteFunc(reply.Heads, func(h store.Head) bool { return !r.may(h.To) })
	r.busy.Store(false) // first, because the client may ask again as soon as it has the result
	r.queue(&wire.Frame{Type: wire.TypeResult, ID: f.ID, Code: wire.OK, At: uint64(reply.At), Count: uint32(store.Badge(heads))})
}
