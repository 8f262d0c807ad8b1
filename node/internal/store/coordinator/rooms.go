package coordinator

import (
	"cmp"
	"context"
	"errors"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// maxRoster is the size of a page of a group's members.
const maxRoster = 100

// roster gives the client such a page.
func (r *Reader) roster(f *wire.Frame) {
	if err := r.passRoster(f); !errors.Is(err, errEnded) {
		r.result(f.ID, 0, err)
	}
}

func (r *Reader) passRoster(f *wire.Frame) error {
	switch {
	case f.Limit > maxRoster:
		return wire.Errorf(wire.BadRequest, "limit is %d: a page has at most %d members", f.Limit, maxRoster)
	case !r.mayRead(f.To):
		return wire.Errorf(wire.Forbidden, "this client may not join group %q, so it may not read it", f.To)
	}
	ctx, done, err := r.k.admit(r.k.admission.queries)
	if err != nil {
		return err
	}
	defer done()
	id := r.s.Client()
	own, err := r.k.readMembers(ctx, membershipQuery(r.group(f.To), id.User()))
	if err != nil {
		return err
	}
	if len(own.Heads) == 0 {
		return wire.Errorf(wire.Forbidden, "only members list the members of a group: join it with keep")
	}
	q := store.RosterQuery{Tenant: id.Tenant, Group: f.To, After: f.Client, Limit: cmp.Or(int(f.Limit), maxRoster)}
	page, err := r.k.rosterFor(ctx, id, q)
	done()
	for _, m := range page {
		if r.queue(&wire.Frame{Type: wire.TypeRoster, ID: f.ID, Kind: f.Kind, To: f.To, Client: m.User, Read: uint64(m.Read)}) != wire.None {
			return errEnded
		}
	}
	return err
}

// rosterFor returns a page as a client may see it. Like a watch of the group, it lacks the users who block the
// client. Later members take their places, because clients take a short page for the last one.
func (k *Coordinator) rosterFor(ctx context.Context, client wire.ClientID, q store.RosterQuery) (page []store.RosterRow, _ error) {
	rules, limit := k.rules(), q.Limit
	for {
		reply, err := k.read(ctx, q)
		if err != nil {
			return nil, err
		}
		members, err := k.withoutLapsed(ctx, q, &reply)
		if err != nil {
			return nil, err
		}
		for _, m := range members {
			if rules.Blocks(client, m.User) { // read marks pass in neither direction
				m.Read = 0
			}
			if !rules.Blocks(wire.ClientID{Tenant: client.Tenant, ID: m.User}, client.ID) {
				page = append(page, m)
			}
		}
		if len(page) >= limit || len(reply.Roster) < q.Limit {
			return page[:min(len(page), limit)], nil
		}
		q.After, q.Limit = reply.Roster[q.Limit-1].User, maxRoster
	}
}

// widens reports whether c may have opened earlier messages to a member, so that the store must say again
// where the membership begins.
func (s *visibility) widens(c *store.Change) bool {
	return c.Kind == store.SetRoom && s.joined[c.To.Name] > 0 && store.RoomOf(c).AllHistory
}
