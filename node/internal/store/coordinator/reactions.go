package coordinator

import (
	"cmp"
	"errors"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// maxReactors is the size of a page of the users who have reacted.
const maxReactors = 100

// reactors gives the client such a page.
func (r *Reader) reactors(f *wire.Frame) {
	if err := r.passReactors(f); !errors.Is(err, errEnded) {
		r.result(f.ID, 0, err)
	}
}

func (r *Reader) passReactors(f *wire.Frame) error {
	id, with := r.s.Client(), store.AddressOf(f.Kind, f.To)
	switch {
	case f.Limit > maxReactors:
		return wire.Errorf(wire.BadRequest, "limit is %d: a page has at most %d users", f.Limit, maxReactors)
	case !r.may(with):
		return wire.Errorf(wire.Forbidden, "this client may not join group %q, so it may not read it", f.To)
	}
	ctx, done, err := r.k.admit(r.k.admission.queries)
	if err != nil {
		return err
	}
	q := store.ReactorsQuery{
		Namespace: store.Namespace{Tenant: id.Tenant, User: id.User(), With: with}, Seq: store.Seq(f.Seq),
		Key: f.Key, After: store.Reactor{Key: f.Key, User: f.Client}, Limit: cmp.Or(int(f.Limit), maxReactors),
	}
	page, found, err := q.Ask(func(q store.Query) (store.Reply, error) { return r.k.read(ctx, q) })
	done()
	if err != nil {
		return err
	}
	if !found {
		return wire.Errorf(wire.Gone, "%s", store.WhyNot(store.React, store.Answer{Code: wire.Gone}))
	}
	users := make([]string, len(page))
	for i := range page {
		users[i] = page[i].User
	}
	for len(users) > 0 {
		n := wire.WatchIDs(users)
		if r.queue(&wire.Frame{Type: wire.TypeReactions, ID: f.ID, Kind: with.Kind, To: f.To, Seq: f.Seq, Key: f.Key, IDs: users[:n]}) != wire.None {
			return errEnded
		}
		users = users[n:]
	}
	return nil
}
