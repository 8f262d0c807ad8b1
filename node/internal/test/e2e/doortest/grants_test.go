package doortest

import (
	"errors"
	"testing"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/node/webhook"
	"imroute/testdata/kit/pgrig"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

// TestGrants has what the table's doors do not show of a cluster in production.
func TestGrants(t *testing.T) {
	tier.Long(t, "real nodes with both stores")
	run := func(t *testing.T, store string) {
		hook := testcluster.New(t).NewHook()
		w := newWorld(t, 2, store, withJoinHook, func(cfg *node.Config) {
			cfg.Hooks.OnFailure, cfg.MQTTOptions.Anonymous = "allow", true
			cfg.Webhook.URL, cfg.Webhook.Secret, cfg.Webhook.Events = hook.URL, testcluster.HookSecret, []string{webhook.Kept}
		})
		for name, story := range map[string]func(*scene){
			"a lapsed member reads nothing":        lapsedMemberReadsNothing,
			"the back end takes a membership over": backEndTakesOver,
			"a failure of the hook grants nothing": failureGrantsNothing,
			"a lapsed member causes no push":       func(s *scene) { lapsedMemberGetsNoPush(s, hook) },
		} {
			t.Run(name, func(t *testing.T) { story(w.newScene(t, "rita")) })
		}
		t.Run("uninvited", func(t *testing.T) { w.runAll(t, uninvitedCells()) })
		t.Run("sockets", func(t *testing.T) { w.runAll(t, socketCells()) })
		t.Run("ids with a connection", w.connectionsTakeNoUninvited)
		t.Run("device in a room", w.devicesStayOutOfRooms)
	}
	t.Run("embedded", func(t *testing.T) { run(t, "") })
	t.Run("postgres", func(t *testing.T) { run(t, pgrig.Start(t).URL("imroute")) })
}

func (s *scene) wantCode(what string, err error, want wire.Code) {
	s.t.Helper()
	if err == nil && want != wire.OK || err != nil && wire.ErrorOf(err, wire.None).Code != want {
		s.t.Errorf("%s: got %v, want %s", what, err, want)
	}
}

func lapsedMemberReadsNothing(s *scene) {
	joinedByHook(s)
	samHasSaid(s)
	for _, want := range []wire.Code{wire.OK, wire.Forbidden} {
		rita, in := s.sdk("rita", nil), client.ToGroup(room)
		_, err := rita.History(s.ctx(), in, client.Page{})
		s.wantCode("history", err, want)
		_, err = rita.Roster(s.ctx(), room, "")
		s.wantCode("roster", err, want)
		_, err = rita.SendTo(s.ctx(), client.ToClient("ann"), nil, client.Keep(), client.PassOn(wire.Ref{Kind: wire.ToGroup, To: room, Seq: s.said}))
		s.wantCode("forwarding", err, want)
		list, err := rita.Conversations(s.ctx(), client.ListPage{Only: in})
		s.check(err)
		unread, err := rita.Unread(s.ctx())
		s.check(err)
		if shown := want == wire.OK; (len(list.Conversations) > 0) != shown || (unread > 0) != shown {
			s.t.Errorf("her list is %+v, with %d unread: want %s", list, unread, want)
		}
		s.check(rita.Close(s.ctx()))
		veto(isForRoom)(s, true)
	}
}

func (s *scene) isSelfMade(user string) bool {
	page, err := s.Admin.GroupMembers(s.ctx(), room, admin.GroupQuery{Tenant: s.tenant, Lasting: true})
	s.check(err)
	for _, m := range page.Members {
		if m.Client == user {
			return m.SelfMade
		}
	}
	s.t.Fatalf("%s is not among %+v", user, page.Members)
	return false
}

// backEndTakesOver: her connected device then gets the room without a new login.
func backEndTakesOver(s *scene) {
	joinedByHook(s)
	s.setAccess(room, admin.AccessMembers)
	if members, err := s.sdk("ann", nil).Roster(s.ctx(), room, ""); err != nil || len(members) != 1 || !s.isSelfMade("rita") {
		s.t.Errorf("ann sees the members %+v: %v", members, err)
	}
	rita := s.sdk("rita", &client.Sync{})
	s.keep("client", "rita", mark)
	s.sdkGets(rita, mark)
	s.addMembers("rita")
	s.keep("group", room, secret)
	if !s.sdkGets(rita, secret) || s.isSelfMade("rita") {
		s.t.Error("the membership is still her own")
	}
}

func failureGrantsNothing(s *scene) {
	onlyOthersAreMembers(s)
	s.addMembers("sam")
	s.setJoinAnswer(errors.New("the back end is down"))
	rita := s.sdk("rita", nil)
	s.wantCode("an outsider's join", rita.Join(s.ctx(), room), wire.Busy)
	s.wantCode("her persistent join", rita.JoinForGood(s.ctx(), room), wire.Busy)
	s.wantCode("her join of an open group", rita.Join(s.ctx(), lobby), wire.OK)
	s.wantCode("a member's join", s.sdk("sam", nil).Join(s.ctx(), room), wire.OK)
	if d := s.mqtt(clean("rita/filter"), "#"); !d.ended {
		s.t.Error("an outsider subscribes to #")
	}
}

// lapsedMemberGetsNoPush: the events of one user keep their order, so that of the mark comes last.
func lapsedMemberGetsNoPush(s *scene, hook *testcluster.Hook) {
	joinedByHook(s)
	pushes := func(text string) int {
		return len(hook.Find(func(e webhook.Event) bool { return e.Tenant == s.tenant && e.Client == "rita" && e.Text == text }))
	}
	want := func(when string, count int) {
		s.keep("group", room, when)
		s.keep("client", "rita", mark+when)
		wait.Until(s.t, "the push of the mark", func() bool { return pushes(mark+when) > 0 })
		if got := pushes(when); got != count {
			s.t.Errorf("%s: %d pushes", when, got)
		}
	}
	want("granted", 1)
	veto(isForRoom)(s, true)
	want("the hook refuses", 0)
	veto(isForRoom)(s, false)
	s.setAccess(room, admin.AccessMembers)
	want("for members only", 0)
}
