package doortest

import (
	"imroute/mesh/wire"
	"imroute/node/auth"
)

// queueOfDeletedRoom: the group is open, so only the deletion keeps the message from the session.
func queueOfDeletedRoom(s *scene) {
	s.mqtt(persistent("rita"), room, lobby).leave()
	s.keep("group", room, secret)
	s.check(s.Admin.DeleteGroup(s.ctx(), s.tenant, room))
	s.keep("group", lobby, mark)
	if s.mqtt(persistent("rita")).gets(secret, mark) {
		s.t.Error("a session that was away gets a message of a deleted room")
	}
}

func rosterNeedsTheWatch(s *scene) {
	s.addMembers("sam", "rita")
	s.grants = auth.Lists{Watch: &[]string{}}
	if members, err := s.sdk("sam", nil).Roster(s.ctx(), room, ""); err == nil || wire.ErrorOf(err, wire.None).Code != wire.Forbidden {
		s.t.Errorf("a token that may watch nothing lists %v: %v", members, err)
	}
	if members, err := s.sdk("rita", nil).Roster(s.ctx(), room, ""); err != nil || len(members) != 2 {
		s.t.Errorf("a token without permissions lists %v: %v", members, err)
	}
}
