package chattest

import (
	"context"
	"fmt"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/auth"
	"imroute/node/client"
	"imroute/testdata/kit/wait"
)

func TestUsers(t *testing.T) {
	var got pushes
	server := httptest.NewServer(&got)
	defer server.Close()
	change := func(cfg *node.Config) {
		cfg.Webhook = node.Webhook{URL: server.URL, Secret: "0123456789abcdef", Events: []string{"kept"}}
	}
	inEachStore(t, 2, change, stories{
		"a badge equals the total": func(w *world) { badgeEqualsTheTotal(w, &got) }, // first, so the pushes are its own
		"devices agree":            devicesAgreeOnPreferences,
		"preferences end":          preferencesEnd,
		"preference refusals":      preferenceRefusals,
		"total of a narrow token":  totalOfANarrowToken,
		"import":                   importKeepsTimes,
		"import refusals":          importRefusals,
	})
}

// settings is a device that keeps its user's preferences, also while it is away.
type settings struct {
	*client.Client
	w    *world
	name string

	mu  sync.Mutex
	at  uint64
	got []string
}

func (w *world) settings(name string) *settings { return (&settings{w: w, name: name}).connect() }

func (s *settings) connect() *settings {
	s.Client = s.w.dial(s.name, &client.Sync{Since: s.at, OnPreferences: func(p client.Preferences) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.at, s.got = p.At, append(s.got, showPreferences(p))
	}})
	_, err := s.Unread(s.w.ctx()) // it follows the sync
	s.w.check(err)
	return s
}

// dial connects a client to the next node.
func (w *world) dial(name string, follow *client.Sync) *client.Client {
	w.t.Helper()
	w.next++
	c, err := client.Dial(w.ctx(), client.Config{
		Addrs: []string{w.Nodes[w.next%len(w.Nodes)].Addrs().ClientTCP}, Tenant: w.tenant, Client: name,
		Timeout: wire.MaxTimeout, Sync: follow, OnMessage: func(client.Message) {},
	})
	w.check(err)
	w.t.Cleanup(func() { _ = c.Close(context.Background()) })
	return c
}

func showPreferences(p client.Preferences) string {
	return fmt.Sprintf("%s:%t:%s", p.With.Name(), p.Muted, p.OwnData)
}

func (s *settings) hears(want string) {
	s.w.t.Helper()
	wait.For(s.w.t, s.name+" hears "+want, func() error {
		s.mu.Lock()
		defer s.mu.Unlock()
		if got := strings.Join(s.got, " "); got != want {
			return fmt.Errorf("it has %q", got)
		}
		return nil
	})
}

func (w *world) listedPreferences(c *client.Client) (all []string) {
	w.t.Helper()
	list, err := c.Conversations(w.ctx(), client.ListPage{})
	w.check(err)
	for _, s := range list.Conversations {
		all = append(all, showPreferences(s.Preferences))
	}
	return all
}

func devicesAgreeOnPreferences(w *world) {
	w.addMembers("room", "ann", "bob")
	ann := w.device("ann")
	ann.say("bob", "hello")
	other, phone, away := w.settings("ann/tablet"), w.settings("bob/phone"), w.settings("bob/laptop")
	w.check(phone.SetMuted(w.ctx(), address("#room"), true))
	away.hears("room:true:")
	w.check(away.Close(w.ctx()))

	w.check(phone.SetOwnData(w.ctx(), address("ann"), "pinned"))
	w.check(w.Admin.SetPreferences(w.ctx(), w.ref("bob", "ann"), admin.PreferenceChange{Muted: new(true)}))
	w.check(phone.SetMuted(w.ctx(), address("ann"), true)) // a repeat
	w.check(phone.SetMuted(w.ctx(), address("#room"), false))
	phone.hears("room:true: ann:false:pinned ann:true:pinned room:false:")
	away.connect().hears("room:true: ann:true:pinned room:false:")
	w.settings("bob/new").hears("ann:true:pinned room:false:")
	w.same("the list", w.listedPreferences(phone.Client), "[ann:true:pinned room:false:]")

	before, err := w.Admin.Conversations(w.ctx(), w.id("ann"), 0)
	w.check(err)
	w.check(ann.SetOwnData(w.ctx(), address("bob"), "hers"))
	other.hears("bob:false:hers")
	list, err := w.Admin.Conversations(w.ctx(), w.id("ann"), before.At)
	w.check(err)
	if all := list.Conversations; len(all) != 1 || all[0].Muted || all[0].OwnData != "hers" {
		w.t.Errorf("the HTTP API has these changes: %+v", all)
	}
	w.same("the feed", w.feed(), "message:hello prefer prefer prefer")
}

func preferencesEnd(w *world) {
	w.addMembers("room", "bob")
	ann, bob := w.device("ann"), w.device("bob")
	ann.say("bob", "hello")
	w.check(bob.SetOwnData(w.ctx(), address("#room"), "archived"))
	w.check(bob.SetOwnData(w.ctx(), address("ann"), "pinned"))
	w.check(ann.SetMuted(w.ctx(), address("bob"), true))
	w.same("usage", w.usage(), "419")

	w.check(bob.LeaveForGood(w.ctx(), "room"))
	_, err := w.Admin.ForgetUser(w.ctx(), w.id("ann"))
	w.check(err)
	w.same("usage afterwards", w.usage(), "0")
	w.same("the feed", w.feed(), "leave erase")
	w.refused("a deleted user's conversation", bob.SetMuted(w.ctx(), address("ann"), true), wire.Forbidden)
	w.addMembers("room", "bob")
	ann.say("bob", "again")
	w.same("the list", w.listedPreferences(bob.Client), "[ann:false: room:false:]")
}

func preferenceRefusals(w *world) {
	bob := w.device("bob")
	bob.say("ann", "hello")
	long := strings.Repeat("x", wire.MaxOwnData+1)
	w.refused("no member", bob.SetMuted(w.ctx(), address("#room"), true), wire.Forbidden)
	w.refused("too long", bob.SetOwnData(w.ctx(), address("ann"), long), wire.BadRequest)
	set := func(with string, change admin.PreferenceChange) admin.Status {
		return statusOf(w.Admin.SetPreferences(w.ctx(), w.ref("bob", with), change))
	}
	w.same("a stranger, over HTTP", set("eve", admin.PreferenceChange{Muted: new(true)}), string(admin.StatusNotFound))
	w.same("too long, over HTTP", set("ann", admin.PreferenceChange{OwnData: &long}), string(admin.StatusBadRequest))
	w.same("nothing, over HTTP", set("ann", admin.PreferenceChange{}), string(admin.StatusBadRequest))

	w.check(bob.SetOwnData(w.ctx(), address("ann"), long[1:]))
	w.check(w.Admin.SetStoreQuota(w.ctx(), w.tenant, 300))
	w.check(bob.SetOwnData(w.ctx(), address("ann"), "less"))
	w.refused("over the quota", bob.SetOwnData(w.ctx(), address("ann"), long[1:]), wire.Full)
}

func badgeEqualsTheTotal(w *world, got *pushes) {
	got.mu.Lock()
	got.texts = nil
	got.mu.Unlock()
	w.addMembers("room", "bob")
	w.check(w.Admin.SetPreferences(w.ctx(), w.ref("bob", "#room"), admin.PreferenceChange{Muted: new(true)}))
	ann := w.device("ann")
	w.check(ann.JoinForGood(w.ctx(), "room"))
	ann.say("#room", "muted")
	w.imports(imported("1", "eve", "bob", "old"))
	ann.say("bob", "loud")
	w.same("pushes", got.await(w.t, 1), "[loud (1 unread)]")
	w.same("the total", w.unread("bob"), "1")

	w.check(w.Admin.SetPreferences(w.ctx(), w.ref("bob", "#room"), admin.PreferenceChange{Muted: new(false)}))
	ann.say("#room", "heard")
	w.same("pushes", got.await(w.t, 2), "[loud (1 unread) heard (3 unread)]")
	total, err := w.device("bob").Unread(w.ctx())
	w.check(err)
	w.same("the total in the SDK", total, "3")
}

func totalOfANarrowToken(w *world) {
	w.addMembers("room", "ann", "bob")
	w.addMembers("hidden", "ann", "bob")
	ann := w.device("ann")
	for _, with := range []string{"bob", "#room", "#hidden"} {
		ann.say(with, "hello")
	}
	token, err := w.Admin.ClientToken(w.ctx(), w.id("bob"), time.Hour, auth.Lists{Join: &[]string{"group:room"}})
	w.check(err)
	bob, err := client.Dial(w.ctx(), client.Config{
		Addrs: []string{w.Nodes[0].Addrs().ClientTCP}, Tenant: w.tenant, Client: "bob", Token: token.Token, Timeout: wire.MaxTimeout,
	})
	w.check(err)
	defer bob.Close(w.ctx())
	total, err := bob.Unread(w.ctx())
	w.check(err)
	w.same("the total of the session", total, "2")
	w.same("the total of the user", w.unread("bob"), "3")
}

func (w *world) unread(user string) uint32 {
	w.t.Helper()
	n, err := w.Admin.Unread(w.ctx(), w.id(user))
	w.check(err)
	return n.Unread
}
