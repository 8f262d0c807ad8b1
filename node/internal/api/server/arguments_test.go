package server

import (
	"encoding/base64"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/auth"
)

// These tests give admin.Client's arguments to a real node, and read back what they did.

// checker ends a test at the first error.
type checker struct{ t *testing.T }

func (c checker) ok(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c checker) get[T any](v T, err error) T {
	c.t.Helper()
	c.ok(err)
	return v
}

func (c checker) equal[T any](got, want T) {
	c.t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		c.t.Errorf("-want +got:\n%s", diff)
	}
}

// endsAfter wants the end of something that began since began, and lasts for ttl. Ends are whole seconds.
func (c checker) endsAfter(end, began time.Time, ttl time.Duration) {
	c.t.Helper()
	if end.Before(began.Add(ttl-time.Second)) || time.Until(end) > ttl+time.Second {
		c.t.Errorf("it ends after %v, want %v", end.Sub(began), ttl)
	}
}

func TestArgumentsOfOperators(t *testing.T) {
	_, c := pair(t, withService(t))
	ctx, must, began := t.Context(), checker{t}, time.Now()

	must.equal(must.get(c.Node(ctx, "n1")).Name, "n1")
	if _, err := c.Node(ctx, "n1/.."); !admin.IsNotFound(err) || !strings.Contains(err.Error(), `"n1/.."`) {
		t.Errorf("an unknown node: %v", err)
	}
	must.equal(must.get(c.ChangeSettings(ctx, admin.SettingsChange{DuplicateLogin: new(admin.DuplicateReject)})).DuplicateLogin, admin.DuplicateReject)

	for _, tt := range []struct {
		q    admin.JoinTokenRequest
		ttl  time.Duration
		uses uint32
	}{
		{admin.JoinTokenRequest{}, admin.DefaultTokenTTL, 1},
		{admin.JoinTokenRequest{TTLSeconds: 900, Uses: 3, Name: "n2", NonVoter: true}, 900 * time.Second, 3},
	} {
		token := must.get(c.CreateToken(ctx, tt.q))
		must.endsAfter(token.Expires, began, tt.ttl)
		want := admin.JoinTokenInfo{ID: token.ID, Expires: token.Expires, Uses: tt.uses, Name: tt.q.Name, NonVoter: tt.q.NonVoter}
		must.equal(must.get(c.Tokens(ctx)), []admin.JoinTokenInfo{want})
		must.ok(c.RevokeToken(ctx, token.ID))
	}

	key := must.get(c.CreateAPIKey(ctx, admin.APIKeyRequest{Name: "shop", Scopes: []string{"send", "kick"}, Tenant: new(""), TTLSeconds: 600}))
	must.endsAfter(*key.Expires, began, 600*time.Second)
	want := admin.APIKeyInfo{ID: key.ID, Name: "shop", Scopes: []string{"send", "kick"}, Tenant: new(""), Expires: key.Expires}
	must.equal(must.get(c.APIKeys(ctx)), []admin.APIKeyInfo{want})
	must.get(c.RevokeAPIKey(ctx, key.ID))
	must.equal(len(must.get(c.APIKeys(ctx))), 0)

	rule := admin.StoreRule{Tenant: "acme", Group: "lobby/1", AgeSeconds: 60, Count: 7, Bytes: 8}
	must.ok(c.SetStoreRule(ctx, rule))
	must.equal(must.get(c.StoreRules(ctx)), []admin.StoreRule{rule})
	must.ok(c.RemoveStoreRule(ctx, "acme", "lobby/1"))
	must.equal(len(must.get(c.StoreRules(ctx))), 0)

	quotas := map[string]uint64{"acme": 1 << 60, "": 1 << 50, admin.EveryTenant: 1 << 40}
	stored := func() map[string]uint64 {
		all := must.get(c.StoreQuotas(ctx))
		got := map[string]uint64{admin.EveryTenant: all.MaxBytes}
		for _, usage := range all.Tenants {
			got[usage.Tenant] = usage.MaxBytes
		}
		return got
	}
	for tenant, most := range quotas {
		must.ok(c.SetStoreQuota(ctx, tenant, most))
	}
	must.equal(stored(), quotas)
	for tenant := range quotas {
		must.ok(c.RemoveStoreQuota(ctx, tenant))
		must.equal(stored()[tenant] == quotas[tenant], false)
	}

	must.equal(must.get(c.Drain(ctx, "n1", false)).State, admin.StateDraining)
	must.equal(must.get(c.Drain(ctx, "n1", true)).State, admin.StateUp)
}

func TestArgumentsAboutClients(t *testing.T) {
	b := withService(t)
	_, c := pair(t, b)
	ctx, must, began := t.Context(), checker{t}, time.Now()
	alice := wire.ClientID{Tenant: "acme", ID: "alice/phone 100%"}
	for _, client := range []wire.ClientID{alice, {Tenant: "acme", ID: "a/b&c"}, {ID: "a/b&c"}} {
		b.connect(client)
	}

	route := must.get(c.Route(ctx, alice, "", false))
	must.equal([]any{route.Found, route.Consistency, len(route.Nodes)}, []any{true, admin.Linearizable, 0})
	route = must.get(c.Route(ctx, alice, admin.Local, true))
	must.equal([]any{route.Found, route.Consistency, len(route.Nodes)}, []any{true, admin.Local, 1})

	rows := func(q admin.RouteListQuery) []admin.RouteRow { return must.get(c.Routes(ctx, q)).Routes }
	must.equal(len(rows(admin.RouteListQuery{})), 3)
	must.equal(len(rows(admin.RouteListQuery{Prefix: "a/b&"})), 2)
	inDefault := rows(admin.RouteListQuery{Node: "n1", Tenant: new(""), Since: true})
	must.equal(len(inDefault) == 1 && inDefault[0].Since != nil, true)
	first := must.get(c.Routes(ctx, admin.RouteListQuery{Limit: 1}))
	must.equal(len(rows(admin.RouteListQuery{Cursor: first.Next})), 2)

	must.equal(must.get(c.PresenceCount(ctx, nil)).Clients, 3)
	must.equal(must.get(c.PresenceCount(ctx, new("a b"))).Tenant, new("a b"))
	must.equal(must.get(c.Presence(ctx, alice)).Online, true)
	both := must.get(c.PresenceOf(ctx, "acme", []string{"nobody", alice.ID}))
	must.equal([]bool{both[0].Online, both[1].Online}, []bool{false, true})
	must.equal(must.get(c.Assign(ctx, alice, "ws")).Transport, "ws")
	must.equal(must.get(c.Assign(ctx, alice, "")).Transport, "tcp")

	token := must.get(c.ClientToken(ctx, alice, time.Minute, auth.Lists{Send: &[]string{"user:*"}, Join: &[]string{}, Watch: &[]string{"client:bob"}}))
	must.endsAfter(token.Expires, began, time.Minute)
	claims := string(must.get(base64.RawURLEncoding.DecodeString(strings.Split(token.Token, ".")[1])))
	for _, want := range []string{alice.ID, `"acme"`, `send":["user:*"]`, `join":[]`, `watch":["client:bob"]`} {
		if !strings.Contains(claims, want) {
			t.Errorf("the token has %s, without %s", claims, want)
		}
	}

	must.equal(must.get(c.Kick(ctx, alice, "bye")).Client, alice.ID)
	ban := must.get(c.Ban(ctx, alice, time.Hour, "spam"))
	must.endsAfter(*ban.Ends, began, time.Hour)
	must.equal([]string{ban.Tenant, ban.Client, ban.Reason}, []string{"acme", alice.ID, "spam"})
	must.equal(len(must.get(c.Bans(ctx, nil))), 1)
	must.equal(len(must.get(c.Bans(ctx, new("")))), 0)
	must.ok(c.Unban(ctx, alice))
	must.equal(len(must.get(c.Bans(ctx, nil))), 0)

	ann := wire.ClientID{Tenant: "acme", ID: "ann"}
	must.ok(c.Block(ctx, ann, "a b?"))
	must.equal(must.get(c.Blocked(ctx, ann)), admin.BlockList{User: "ann", Tenant: "acme", Blocked: []string{"a b?"}})
	must.ok(c.Unblock(ctx, ann, "a b?"))
	must.equal(len(must.get(c.Blocked(ctx, ann)).Blocked), 0)
}

func TestArgumentsAboutConversations(t *testing.T) {
	_, c := pair(t, withService(t))
	ctx, must := t.Context(), checker{t}
	eve, bob := wire.ClientID{Tenant: "acme", ID: "eve"}, wire.ClientID{Tenant: "acme", ID: "bob"}
	lobby := admin.ConversationRef{Tenant: "acme", User: "eve", Kind: wire.ToGroup, With: "lobby/1"}
	members := func() int {
		return len(must.get(c.GroupMembers(ctx, "lobby/1", admin.GroupQuery{Tenant: "acme", Lasting: true})).Members)
	}
	page := func(q admin.MessageQuery) []admin.StoredMessage { return must.get(c.Messages(ctx, lobby, q)).Messages }

	settings := must.get(c.SetGroup(ctx, "lobby/1", admin.GroupChange{Tenant: "acme", Access: admin.AccessMembers}))
	must.equal([]string{settings.Tenant, settings.Group, settings.Access}, []string{"acme", "lobby/1", admin.AccessMembers})
	must.ok(c.AddMember(ctx, "lobby/1", eve))
	must.ok(c.AddMember(ctx, "lobby/1", bob))
	must.equal(members(), 2)
	var seq [3]uint64
	for i := range seq {
		seq[i] = must.get(c.Send(ctx, admin.SendRequest{Tenant: "acme", From: "eve", Kind: "group", To: "lobby/1", Payload: new("abc"), Keep: true, Open: i == 2})).Seq
	}
	must.equal(page(admin.MessageQuery{Before: seq[2], Limit: 1})[0].Seq, seq[1])
	must.equal(page(admin.MessageQuery{After: seq[0], Forward: true})[0].Seq, seq[1])

	must.ok(c.Recall(ctx, lobby, seq[0]))
	must.ok(c.Edit(ctx, lobby, seq[1], []byte("\xff")))
	must.ok(c.Append(ctx, lobby, seq[2], admin.Piece{Offset: 3, Payload: []byte("\xc3"), End: true}))
	all := page(admin.MessageQuery{})
	must.equal([]any{all[0].Recalled, all[1].PayloadB64, all[2].PayloadB64, all[2].Open}, []any{true, new("/w=="), new("YWJjww=="), false})

	reactions := func(q admin.ReactionQuery) admin.ReactionPage { return must.get(c.Reactions(ctx, lobby, seq[1], q)) }
	must.ok(c.React(ctx, lobby, seq[1], "a/👍 +?"))
	must.ok(c.React(ctx, lobby, seq[1], ".."))
	must.equal(len(reactions(admin.ReactionQuery{Key: ".."}).Reactions), 1)
	must.equal(len(reactions(admin.ReactionQuery{Cursor: reactions(admin.ReactionQuery{Limit: 1}).Next}).Reactions), 1)
	must.ok(c.Unreact(ctx, lobby, seq[1], ".."))
	must.equal(reactions(admin.ReactionQuery{}).Reactions, []admin.UserReaction{{Key: "a/👍 +?", User: "eve"}})

	ofBob := lobby
	ofBob.User = "bob"
	must.ok(c.MarkRead(ctx, ofBob, seq[1]))
	must.equal(must.get(c.Unread(ctx, bob)), admin.UnreadCount{User: "bob", Tenant: "acme", Unread: 1})
	must.ok(c.SetPreferences(ctx, ofBob, admin.PreferenceChange{Muted: new(true)}))
	list := must.get(c.Conversations(ctx, bob, 0))
	must.equal([]any{list.Conversations[0].Read, list.Conversations[0].Muted}, []any{seq[1], true})
	must.equal(len(must.get(c.Conversations(ctx, bob, list.At)).Conversations), 0)

	must.ok(c.RemoveMember(ctx, "lobby/1", bob))
	must.equal(members(), 1)
	must.get(c.ForgetUser(ctx, eve))
	must.equal(members(), 0)
	must.ok(c.AddMember(ctx, "lobby/1", bob))
	must.ok(c.DeleteGroup(ctx, "acme", "lobby/1"))
	must.equal(members(), 0)

	must.get(c.Import(ctx, anImport))
	imported := must.get(c.Messages(ctx, admin.ConversationRef{User: "bob", Kind: wire.ToUser, With: "ann"}, admin.MessageQuery{})).Messages
	must.equal([]any{imported[0].Payload, imported[0].Time}, []any{new("hi"), anImport.Messages[0].Time})
}
