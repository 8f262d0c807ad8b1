package accesstest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/auth"
	"imroute/node/client"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/node/webhook"
)

// team is a cluster in production, in which eve joins the group team by herself. The back end uses another node than she.
type team struct {
	*testcluster.Cluster
	hers       *node.Node
	api        *admin.Client
	pushes     *testcluster.Hook
	hookAnswer atomic.Pointer[error]
	said       int
}

var (
	eve      = wire.ClientID{ID: "eve"}
	evesTeam = admin.ConversationRef{User: "eve", Kind: wire.ToGroup, With: "team"}

	notInTeam error = node.Refusal("not in this team")
)

func newTeam(c *testcluster.Cluster, store func(*node.Config), withJoinHook bool) *team {
	s := &team{Cluster: c, pushes: c.NewHook()}
	s.hookAnswer.Store(new(error))
	nodes := c.Start(2, store, func(cfg *node.Config) {
		cfg.Dev = false
		cfg.Webhook.URL, cfg.Webhook.Secret, cfg.Webhook.Events = s.pushes.URL, testcluster.HookSecret, []string{webhook.Kept}
		if withJoinHook {
			cfg.Hooks.BeforeJoin = func(context.Context, node.PendingJoin) error { return *s.hookAnswer.Load() }
		}
	})
	s.api, s.hers = c.API(nodes[0]), nodes[1]
	return s
}

// login connects eve in the background, so that she causes pushes.
func (s *team) login(grants auth.Lists) *testcluster.User {
	token, err := s.api.ClientToken(s.Ctx, eve, time.Hour, grants)
	s.Must(err)
	cfg, u := testcluster.DialConfig("eve", s.hers)
	cfg.Token = token.Token
	s.Must(s.TryDial(cfg, u))
	u.SetInBackground(true)
	return u
}

func (s *team) store(kind, to, text string) uint64 {
	r, err := s.api.Send(s.Ctx, admin.SendRequest{From: "ann", Kind: kind, To: to, Payload: &text, Keep: true, TimeoutMS: 30_000})
	s.Must(err)
	return r.Seq
}

// pushFor waits for the push of a direct message. The pushes of one user keep their order.
func (s *team) pushFor(text string) (push webhook.Event) {
	seq := s.store("client", "eve", text)
	s.Until("the push of a direct message", func() error {
		found := s.pushes.Find(func(e webhook.Event) bool { return e.Text == text })
		if len(found) == 0 {
			return errors.New("it has not come")
		}
		push = found[0]
		return nil
	})
	s.Must(s.api.MarkRead(s.Ctx, admin.ConversationRef{User: "eve", Kind: wire.ToUser, With: "ann"}, seq))
	return push
}

func (s *team) export() string {
	var all bytes.Buffer
	s.Must(s.api.ExportUser(s.Ctx, eve, &all))
	return all.String()
}

// wantShown stores a message in the group, and checks everything that the back end can get on eve's behalf.
func (s *team) wantShown(when string, want bool) {
	s.T.Helper()
	s.said++
	text := fmt.Sprint("secret ", s.said)
	seq := s.store("group", "team", text)
	push := s.pushFor(fmt.Sprint("direct ", s.said))
	allowed := func(err error) bool {
		if err != nil {
			s.Must(testcluster.IsError(err, "imctl group add team eve"))
		}
		return err == nil
	}
	list, err := s.api.Conversations(s.Ctx, eve, 0)
	s.Must(err)
	badge, err := s.api.Unread(s.Ctx, eve)
	s.Must(err)
	_, errHistory := s.api.Messages(s.Ctx, evesTeam, admin.MessageQuery{})
	_, errReactions := s.api.Reactions(s.Ctx, evesTeam, seq, admin.ReactionQuery{})
	_, errForward := s.api.Send(s.Ctx, admin.SendRequest{
		From: "eve", To: "bob", Payload: new(""), Keep: true, Refs: []admin.MessageRef{{Kind: wire.ToGroup, With: "team", Seq: seq}},
	})
	for what, got := range map[string]bool{
		"push":          len(s.pushes.Find(func(e webhook.Event) bool { return e.Group == "team" && e.Seq == seq })) > 0,
		"text of push":  len(s.pushes.Find(func(e webhook.Event) bool { return e.Text == text })) > 0,
		"badge of push": push.Unread > 1,
		"badge":         badge.Unread > 0,
		"list":          slices.ContainsFunc(list.Conversations, func(c admin.Conversation) bool { return c.With == "team" }),
		"export":        strings.Contains(s.export(), text),
		"history":       allowed(errHistory),
		"reactions":     allowed(errReactions),
		"forwarding":    allowed(errForward),
		"reacting":      allowed(s.api.React(s.Ctx, evesTeam, seq, "+1")),
	} {
		if got != want {
			s.T.Errorf("%s, the %s has the group: %t", when, what, got)
		}
	}
}

func TestRefusalOfTheJoinHookEndsAMembershipEverywhere(t *testing.T) {
	testcluster.EachStore(t, func(t *testing.T, c *testcluster.Cluster, store func(*node.Config)) {
		s := newTeam(c, store, true)
		u := s.login(auth.Lists{})
		c.Must(u.JoinForGood(c.Ctx, "team"))
		u.Stores(client.ToGroup("team"), "her own words")
		u.HangUp()
		s.wantShown("while the hook agrees", true)

		s.hookAnswer.Store(&notInTeam)
		s.wantShown("after the hook's refusal", false)
		if !strings.Contains(s.export(), "her own words") {
			t.Error("her export lacks what she has written")
		}

		s.hookAnswer.Store(new(errors.New("the back end is down")))
		if page, err := s.api.Messages(c.Ctx, evesTeam, admin.MessageQuery{}); err == nil {
			t.Errorf("while the hook fails, her history is %+v", page)
		}
		if push := s.pushFor("while the hook fails"); push.Unread != 1 {
			t.Errorf("while the hook fails, the badge is %d", push.Unread)
		}

		s.hookAnswer.Store(&notInTeam)
		c.Must(s.api.AddMember(c.Ctx, "team", eve))
		s.wantShown("as the back end's member", true)
	})
}

func TestGrantOfATokenCountsWhileItsDeviceIsConnected(t *testing.T) {
	testcluster.EachStore(t, func(_ *testing.T, c *testcluster.Cluster, store func(*node.Config)) {
		s := newTeam(c, store, false)
		u := s.login(auth.Lists{Join: &[]string{"group:team"}})
		c.Must(u.JoinForGood(c.Ctx, "team"))
		s.wantShown("while she is connected", true)
		u.HangUp()
		s.wantShown("after she has left", false)
		s.login(auth.Lists{})
		s.wantShown("with a token that lacks the group", false)
		c.SetAccess(s.hers, wire.Topic{Kind: wire.TopicGroup, Name: "team"}, admin.AccessOpen)
		s.wantShown("in an open group", true)
		c.SetAccess(s.hers, wire.Topic{Kind: wire.TopicGroup, Name: "team"}, admin.AccessMembers)
		s.wantShown("in a group for members", false)
	})
}

// A membership that has ended covers the messages up to its end, also those from after the grant.
func TestRemovalOpensNothingOfALapsedMembership(t *testing.T) {
	testcluster.EachStore(t, func(t *testing.T, c *testcluster.Cluster, store func(*node.Config)) {
		s := newTeam(c, store, true)
		u := s.login(auth.Lists{})
		c.Must(u.JoinForGood(c.Ctx, "team"))
		u.HangUp()
		s.store("group", "team", "secret")
		c.Must(s.api.RemoveMember(c.Ctx, "team", eve))
		wantFormer := func(when string, want bool) {
			page, _ := s.api.Messages(c.Ctx, evesTeam, admin.MessageQuery{Former: true})
			if inHistory, inExport := len(page.Messages) > 0, strings.Contains(s.export(), "secret"); inHistory != want || inExport != want {
				t.Errorf("%s, the message is in her history: %t; in her export: %t", when, inHistory, inExport)
			}
		}
		wantFormer("while the hook agrees", true)
		s.hookAnswer.Store(&notInTeam)
		wantFormer("after the hook's refusal", false)

		_, err := s.api.ForgetUser(c.Ctx, eve)
		c.Must(err, s.api.AddMember(c.Ctx, "team", eve))
		s.store("group", "team", "secret")
		c.Must(s.api.RemoveMember(c.Ctx, "team", eve))
		wantFormer("for a new user of that name, whom the back end had added", true)
	})
}

func TestJoinHookIsAskedAgainWhenAMessageIsDue(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		s := newTeam(c, func(*node.Config) {}, true)
		c.Must(s.api.AddMember(c.Ctx, "team", wire.ClientID{ID: "ann"}))
		now := time.Now()
		schedule := func(u *testcluster.User, text string, after time.Duration) {
			_, err := u.SendTo(c.Ctx, client.ToGroup("team"), []byte(text), client.Schedule(text, now.Add(after)))
			c.Must(err)
		}
		u := s.login(auth.Lists{})
		schedule(u, "granted", time.Minute)
		schedule(u, "refused", 3*time.Minute)
		u.HangUp()
		schedule(s.login(auth.Lists{Send: &[]string{"group:team"}}), "by the send list", 4*time.Minute)
		time.Sleep(time.Until(now.Add(2 * time.Minute)))
		s.hookAnswer.Store(&notInTeam)
		time.Sleep(time.Until(now.Add(5 * time.Minute)))

		page, err := s.api.Messages(c.Ctx, admin.ConversationRef{User: "ann", Kind: wire.ToGroup, With: "team"}, admin.MessageQuery{})
		c.Must(err)
		var texts []string
		for _, m := range page.Messages {
			texts = append(texts, *m.Payload)
		}
		if want := []string{"granted", "by the send list"}; !slices.Equal(texts, want) {
			t.Errorf("the group has %q, want %q", texts, want)
		}
	})
}
