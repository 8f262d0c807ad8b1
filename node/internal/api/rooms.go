package api

import (
	"cmp"
	"context"
	"slices"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/store"
)

// AddRoom sets History and Data.
func (s *Service) AddRoom(ctx context.Context, group wire.Topic, to *admin.GroupSettings) error {
	room, err := store.AskRoom(s.asking(ctx), group.Tenant, group.Name)
	if err != nil {
		return err
	}
	to.History, to.Data = admin.HistoryJoined, admin.JSON(room.Data)
	if room.AllHistory {
		to.History = admin.HistoryAll
	}
	return nil
}

// SetRoom takes History and Data of a change, which are valid.
func (s *Service) SetRoom(ctx context.Context, group wire.Topic, change admin.GroupChange) error {
	var setting store.RoomSetting
	switch change.Data {
	case "":
	case admin.Null:
		setting.Data = new("")
	default:
		setting.Data = new(string(change.Data))
	}
	if change.History != "" {
		setting.AllHistory = new(change.History == admin.HistoryAll)
	}
	if _, err := s.doOnce(ctx, setting.Op(group.Tenant, group.Name)); err != nil || change.History != admin.HistoryAll {
		return err
	}
	return s.reveal(ctx, group)
}

// reveal opens the earlier messages to the members who have joined before the setting.
func (s *Service) reveal(ctx context.Context, group wire.Topic) error {
	return store.EachMember(s.asking(ctx), group.Tenant, group.Name, func(members []store.RosterRow) error {
		var ops []store.Op
		for _, m := range members {
			if m.Joined > 0 {
				ops = append(ops, memberOp(store.Reveal, group, m.User))
			}
		}
		if len(ops) == 0 {
			return nil
		}
		announce := store.RoomSetting{Announce: true}.Op(group.Tenant, group.Name)
		answers, err := s.Coordinator.DoAll(ctx, storeWait, append(ops, announce)...)
		if err != nil {
			return err
		}
		return fullError(answers[len(ops)])
	})
}

// AddStoredGroups makes a page of the groups with connected members one of all groups.
func (s *Service) AddStoredGroups(ctx context.Context, q admin.GroupQuery, to *admin.GroupPage) error {
	r, err := s.read(ctx, store.RoomsQuery{Tenant: q.Tenant, After: q.Cursor, Limit: q.Limit})
	if err != nil {
		return err
	}
	byName := func(row admin.GroupRow, name string) int { return cmp.Compare(row.Group, name) }
	stored := map[string]bool{}
	for _, room := range r.Rooms {
		stored[room.Group] = true
		i, online := slices.BinarySearchFunc(to.Groups, room.Group, byName)
		if !online {
			to.Groups = slices.Insert(to.Groups, i, admin.GroupRow{Group: room.Group, Tenant: q.Tenant})
		}
		to.Groups[i].Lasting = uint32(room.Members)
	}
	if to.Next != "" || len(r.Rooms) == q.Limit || len(to.Groups) > q.Limit {
		to.Groups = to.Groups[:q.Limit]
		to.Next = to.Groups[q.Limit-1].Group
	}
	if len(to.Errors) == 0 { // the table keeps a group for a while after its last session has left, or it was deleted
		to.Groups = slices.DeleteFunc(to.Groups, func(row admin.GroupRow) bool { return row.Members == 0 && !stored[row.Group] })
	}
	return nil
}
