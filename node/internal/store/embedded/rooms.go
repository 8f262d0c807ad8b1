package embedded

import (
	"cmp"
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// This file keeps and reads the index of the groups that have members or messages.

// anyTenant lists the groups from before the index whose tenant no row names. Each tenant tries those names.
var anyTenant hash

func hashOfTenant(tenant string) hash { return hashOfUser(tenant, "") }

func hashOfGroup(tenant, group string) hash {
	return conversation(tenant, "", store.AddressOf(wire.ToGroup, group))
}

func roomKey(tenant hash, group string) []byte { return append(key(rowRoom, []hash{tenant}), group...) }

// checkRoom follows a change that may have taken the last member or message of a group.
func (x *indexer) checkRoom(conv hash, c *store.Change) error {
	_, exists, err := x.result().room(conv, 1, x.b.Last)
	if k := roomKey(hashOfTenant(c.Tenant), c.To.Name); exists {
		x.b.set(k, nil)
	} else {
		x.b.delete(k)
	}
	return err
}

// addOldRoom indexes a group from before the index. changed is the last change of some member, or 0.
func (x *indexer) addOldRoom(conv hash, group string, changed store.At) error {
	s := x.result()
	last, err := s.lastMessage(hash{}, conv, &store.Membership{}, x.b.Last)
	if err != nil || last == 0 && changed == 0 {
		return err
	}
	if conv == hashOfGroup("", group) {
		x.b.set(roomKey(hashOfTenant(""), group), nil)
		return nil
	}
	tenant := anyTenant
	c, err := s.change(cmp.Or(last, changed))
	if c != nil {
		tenant = hashOfTenant(c.Tenant)
	}
	x.b.set(roomKey(tenant, group), nil)
	return err
}

// room counts the members of a group up to most, and reports whether it has any, or a message. most 0: all.
func (s *State) room(conv hash, most int, last store.At) (members int, exists bool, err error) {
	in := key(rowMember, []hash{conv})
	for range s.rows(in, after(in), false, &err) {
		if members++; members == most {
			break
		}
	}
	if members > 0 || err != nil {
		return members, members > 0, err
	}
	at, err := s.lastMessage(hash{}, conv, &store.Membership{}, last)
	return 0, at != 0, err
}

// indexedRooms answers a store.RoomsQuery from the index.
func (s *State) indexedRooms(q store.RoomsQuery, last store.At) (rooms []store.RoomRow, err error) {
	for _, tenant := range []hash{hashOfTenant(q.Tenant), anyTenant} {
		in, end := roomKey(tenant, ""), len(rooms)+q.Limit
		for k := range s.rows(append(roomKey(tenant, q.After), 0), after(in), false, &err) {
			group := string(k[len(in):])
			members, exists, err := s.room(hashOfGroup(q.Tenant, group), 0, last)
			if err != nil {
				return nil, err
			}
			if exists {
				rooms = append(rooms, store.RoomRow{Group: group, Members: members})
			}
			if len(rooms) == end {
				break
			}
		}
	}
	slices.SortFunc(rooms, func(x, y store.RoomRow) int { return cmp.Compare(x.Group, y.Group) })
	rooms = slices.CompactFunc(rooms, func(x, y store.RoomRow) bool { return x.Group == y.Group })
	return rooms[:min(len(rooms), q.Limit)], err
}
