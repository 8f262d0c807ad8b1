package embedded

import (
	"cmp"
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// Roster implements store.Answerer.
func (a answerer) Roster(q store.RosterQuery) (store.Reply, error) {
	r, conv := a.begin(), conversation(q.Tenant, "", store.AddressOf(wire.ToGroup, q.Group))
	users, total, err := a.s.memberNames(conv).After(q.After)
	if err != nil {
		return r, err
	}
	if q.Count {
		r.Total = total
	}
	a.s.rosters.weigh(conv, total)
	for _, user := range users {
		if len(r.Roster) == q.Limit {
			break
		}
		m, err := a.s.membership(hashOfUser(q.Tenant, user), conv)
		if err != nil {
			return r, err
		}
		if m != nil {
			r.Roster = append(r.Roster, store.RosterRow{User: user, Joined: m.Joined, Read: m.Read})
		}
	}
	return r, nil
}

// Rooms implements store.Answerer.
func (a answerer) Rooms(q store.RoomsQuery) (store.Reply, error) {
	r := a.begin()
	built, err := a.s.indexesBuilt()
	if built {
		r.Rooms, err = a.s.indexedRooms(q, r.At)
	}
	if built || err != nil {
		return r, err
	}
	groups, err := a.s.groupsAfter(q.Tenant, q.After)
	if err != nil {
		return r, err
	}
	slices.SortFunc(groups, func(x, y *store.RoomRow) int { return cmp.Compare(x.Group, y.Group) })
	for _, g := range groups {
		if len(r.Rooms) == q.Limit {
			break
		}
		if g.Members == 0 {
			conv := conversation(q.Tenant, "", store.AddressOf(wire.ToGroup, g.Group))
			last, err := a.s.lastMessage(hash{}, conv, &store.Membership{}, r.At)
			if err != nil {
				return r, err
			}
			if last == 0 {
				continue
			}
		}
		r.Rooms = append(r.Rooms, *g)
	}
	return r, nil
}

// groupsAfter returns a tenant's groups after a name that have members or have had messages. It is for a
// state without indexes, so it reads those of all users. The hash tells whose group a name is.
func (s *State) groupsAfter(tenant, name string) (groups []*store.RoomRow, err error) {
	seen := map[hash]*store.RoomRow{} // nil: of another tenant
	add := func(k, group []byte, members int) {
		if string(group) <= name {
			return
		}
		conv := hash(k[17:33])
		row, known := seen[conv]
		if !known && conv == conversation(tenant, "", store.AddressOf(wire.ToGroup, string(group))) {
			row = &store.RoomRow{Group: string(group)}
			groups = append(groups, row)
		}
		if seen[conv] = row; row != nil {
			row.Members += members
		}
	}
	for k, v := range s.rows([]byte{rowMembership}, []byte{rowMembership + 1}, false, &err) {
		if wire.Kind(v[32]) == wire.ToGroup {
			add(k, v[33:], 1)
		}
	}
	for k, v := range s.rows([]byte{rowWritten}, []byte{rowWritten + 1}, false, &err) {
		add(k, v, 0)
	}
	return groups, err
}
