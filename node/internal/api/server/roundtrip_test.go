package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/auth"
	"imroute/node/internal/api"
)

// fill gives every field of v a value other than zero, different from its neighbours. 64-bit
// numbers get values that a float could not hold.
func fill(v reflect.Value, n *uint64) {
	*n++
	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), n)
	case reflect.Struct:
		if v.Type() == reflect.TypeFor[time.Time]() {
			v.Set(reflect.ValueOf(time.Unix(1_800_000_000+int64(*n), 0).UTC()))
			return
		}
		for i := range v.NumField() {
			fill(v.Field(i), n)
		}
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		for i := range 2 {
			fill(v.Index(i), n)
		}
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		for range 2 {
			k, e := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
			fill(k, n)
			fill(e, n)
			v.SetMapIndex(k, e)
		}
	case reflect.String:
		v.SetString(fmt.Sprintf("text-%d <é/%%>", *n))
		if v.Type() == reflect.TypeFor[admin.JSON]() {
			v.SetString(fmt.Sprintf(`{"n":%d}`, *n))
		}
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Uint64:
		v.SetUint(1<<63 + *n)
	case reflect.Uint16, reflect.Uint32:
		v.SetUint(*n)
	case reflect.Int32:
		v.SetInt(-int64(*n))
	case reflect.Uint8:
		v.Set(reflect.ValueOf(wire.ToGroup))
	default:
		panic("fill: " + v.Type().String())
	}
}

func filled(b *fake) *fake {
	n := uint64(0)
	for _, p := range []any{
		&b.ready, &b.version, &b.nodes, &b.node, &b.status, &b.overview, &b.settings, &b.token, &b.tokens, &b.peers, &b.transfer, &b.verify, &b.check, &b.upgrade,
		&b.snapshot, &b.route, &b.page, &b.stats, &b.kicked, &b.sent, &b.ctoken, &b.services, &b.online,
		&b.assigned, &b.present, &b.moving, &b.key, &b.keys, &b.revoked, &b.members, &b.talks, &b.said, &b.forgot, &b.store, &b.checked, &b.rules,
	} {
		fill(reflect.ValueOf(p).Elem(), &n)
	}
	return b
}

func ptr[T any](v T) *T { return &v }

// TestEveryCall calls every method of Client over real HTTP. Arguments and results arrive
// unchanged.
func TestEveryCall(t *testing.T) {
	b := filled(&fake{})
	_, c := pair(t, b)
	ctx := t.Context()
	alice := wire.ClientID{Tenant: "acme", ID: "alice/phone 100%"}
	none := func(err error) (any, error) { return nil, err }
	msg := admin.SendRequest{From: "ops", Tenant: "acme", To: "bob/é", Payload: ptr("hi <&>\n"), Ack: admin.AckClient, TimeoutMS: 1500, ID: "00000000000000ff.7"}
	change := admin.SettingsChange{DuplicateLogin: ptr(admin.DuplicateReject)}
	eve := wire.ClientID{Tenant: "acme", ID: "eve"}
	lobby := admin.ConversationRef{Tenant: "acme", User: "eve", Kind: wire.ToGroup, With: "lobby/1"}
	group := wire.Topic{Tenant: "acme", Kind: wire.TopicGroup, Name: "lobby/1"}
	keep := admin.StoreRule{Tenant: "acme", Group: "lobby/1", AgeSeconds: 60, Count: 7, Bytes: 8}
	large := strings.Repeat("backup", 1<<20) // more than any JSON body
	list := admin.RouteListQuery{Node: "n1", Tenant: ptr(""), Prefix: "a/b&c", Cursor: "x=/+", Limit: 7, Since: true}

	for _, tt := range []struct {
		name string
		do   func() (any, error)
		want any
		args []any
	}{
		{"Nodes", func() (any, error) { return c.Nodes(ctx) }, b.nodes, nil},
		{"Node", func() (any, error) { return c.Node(ctx, "n1/..") }, b.node, []any{"n1/.."}},
		{"DrainNode", func() (any, error) { return c.Drain(ctx, "n1", true) }, b.node.Node, []any{"n1", admin.DrainRequest{Cancel: true}}},
		{"DrainNode", func() (any, error) { return c.DrainWithin(ctx, "n1", time.Minute) }, b.node.Node, []any{"n1", admin.DrainRequest{WithinMS: 60_000}}},
		{"LeaveNode", func() (any, error) { return c.Leave(ctx, "n1") }, b.node.Node, []any{"n1", false}},
		{"RestartNode", func() (any, error) { return c.Restart(ctx, "n1") }, b.node.Node, []any{"n1", false}},
		{"PromoteNode", func() (any, error) { return c.Promote(ctx, "n1") }, b.node.Node, []any{"n1"}},
		{"DemoteNode", func() (any, error) { return c.Demote(ctx, "n1") }, b.node.Node, []any{"n1", false}},
		{"RemoveNode", func() (any, error) { return none(c.Remove(ctx, "n1", true)) }, nil, []any{"n1", true}},
		{"RemoveNode", func() (any, error) { return none(c.Remove(ctx, "n1", false)) }, nil, []any{"n1", false}},
		{"Overview", func() (any, error) { return c.Overview(ctx) }, b.overview, nil},
		{"ClusterStatus", func() (any, error) { return c.ClusterStatus(ctx) }, b.status, nil},
		{"Settings", func() (any, error) { return c.Settings(ctx) }, b.settings, nil},
		{"ChangeSettings", func() (any, error) { return c.ChangeSettings(ctx, change) }, b.settings, []any{change}},
		{"CreateToken", func() (any, error) { return c.CreateToken(ctx, admin.JoinTokenRequest{}) }, b.token, []any{api.NewJoinToken{TTL: admin.DefaultTokenTTL, Uses: 1}}},
		{"CreateToken", func() (any, error) {
			return c.CreateToken(ctx, admin.JoinTokenRequest{TTLSeconds: 90, Uses: 3, Name: "n2", NonVoter: true})
		}, b.token, []any{api.NewJoinToken{TTL: 90 * time.Second, Uses: 3, Name: "n2", NonVoter: true}}},
		{"Tokens", func() (any, error) { return c.Tokens(ctx) }, b.tokens, nil},
		{"RevokeToken", func() (any, error) { return none(c.RevokeToken(ctx, "t1")) }, nil, []any{"t1"}},
		{"RaftPeers", func() (any, error) { return c.RaftPeers(ctx) }, b.peers, nil},
		{"TransferLeadership", func() (any, error) { return c.TransferLeadership(ctx, "n2") }, b.transfer, []any{"n2"}},
		{"VerifyTables", func() (any, error) { return c.VerifyTables(ctx) }, b.verify, nil},
		{"CheckRoutes", func() (any, error) { return c.CheckRoutes(ctx, true) }, b.check, []any{true}},
		{"Rotate", func() (any, error) { return none(c.Rotate(ctx, admin.SecretClientKey)) }, nil, []any{admin.SecretClientKey}},
		{"RaiseFeatureLevel", func() (any, error) { return c.RaiseFeatureLevel(ctx) }, b.upgrade, nil},
		{"TakeSnapshot", func() (any, error) { return c.TakeSnapshot(ctx) }, b.snapshot, nil},
		{"Route", func() (any, error) { return c.Route(ctx, alice, "", false) }, b.route, []any{api.RouteQuery{Client: alice, Consistency: admin.Linearizable, AllNodes: false}}},
		{"Route", func() (any, error) { return c.Route(ctx, alice, admin.Local, true) }, b.route, []any{api.RouteQuery{Client: alice, Consistency: admin.Local, AllNodes: true}}},
		{"Routes", func() (any, error) { return c.Routes(ctx, list) }, b.page, []any{list}},
		{"Routes", func() (any, error) { return c.Routes(ctx, admin.RouteListQuery{}) }, b.page, []any{admin.RouteListQuery{Limit: admin.DefaultPage}}},
		{"RouteStats", func() (any, error) { return c.RouteStats(ctx) }, b.stats, nil},
		{"Services", func() (any, error) { return c.Services(ctx, admin.GroupQuery{Tenant: "acme", Cursor: "a/b", Limit: 7}) }, b.services, []any{admin.GroupQuery{Tenant: "acme", Cursor: "a/b", Limit: 7}}},
		{"PresenceCount", func() (any, error) { return c.PresenceCount(ctx, nil) }, b.online, []any{(*string)(nil)}},
		{"PresenceCount", func() (any, error) { return c.PresenceCount(ctx, new("a b")) }, b.online, []any{new("a b")}},
		{"Kick", func() (any, error) { return c.Kick(ctx, alice, "bye") }, b.kicked, []any{alice, "bye"}},
		{"Ban", func() (any, error) { return c.Ban(ctx, alice, time.Hour, "spam") }, b.banned, []any{alice, time.Hour, "spam"}},
		{"Unban", func() (any, error) { return none(c.Unban(ctx, alice)) }, nil, []any{alice}},
		{"Bans", func() (any, error) { return c.Bans(ctx, nil) }, []admin.Ban{b.banned}, []any{(*string)(nil)}},
		{"Bans", func() (any, error) { return c.Bans(ctx, new("")) }, []admin.Ban{b.banned}, []any{new("")}},
		{"Send", func() (any, error) { return c.Send(ctx, msg) }, b.sent, []any{api.Message{
			From: "ops", To: wire.ClientID{Tenant: "acme", ID: "bob/é"}, Payload: []byte("hi <&>\n"), Ack: wire.AckClient,
			Timeout: 1500 * time.Millisecond, ID: wire.MessageID{Instance: 255, Counter: 7},
		}}},
		{"Assign", func() (any, error) { return c.Assign(ctx, alice, "ws") }, b.assigned, []any{api.AssignQuery{Client: alice, Transport: "ws"}}},
		{"Assign", func() (any, error) { return c.Assign(ctx, alice, "") }, b.assigned, []any{api.AssignQuery{Client: alice, Transport: "tcp"}}},
		{"Presence", func() (any, error) { return c.Presence(ctx, alice) }, b.present[0], []any{[]wire.ClientID{alice}}},
		{"Presence", func() (any, error) { return c.PresenceOf(ctx, "acme", []string{"a", "b"}) }, b.present, []any{[]wire.ClientID{
			{Tenant: "acme", ID: "a"}, {Tenant: "acme", ID: "b"},
		}}},
		{"Rebalance", func() (any, error) { return c.Rebalance(ctx, 0) }, b.moving, []any{uint32(admin.DefaultRebalanceRate)}},
		{"Rebalance", func() (any, error) { return c.RebalanceState(ctx) }, b.moving, []any{uint32(0)}},
		{"CreateAPIKey", func() (any, error) {
			return c.CreateAPIKey(ctx, admin.APIKeyRequest{Name: "shop", Scopes: []string{"send", "kick"}, Tenant: ptr(""), TTLSeconds: 60})
		}, b.key, []any{api.Key{Name: "shop", Scopes: wire.ScopeSend | wire.ScopeKick, OneTenant: true}, time.Minute}},
		{"GroupMembers", func() (any, error) {
			return c.GroupMembers(ctx, "lobby/1", admin.GroupQuery{Tenant: "acme", Lasting: true})
		}, b.members, []any{group, admin.GroupQuery{Tenant: "acme", Limit: admin.DefaultPage, Lasting: true}}},
		{"SetMember", func() (any, error) { return none(c.AddMember(ctx, "lobby/1", eve)) }, nil, []any{group, "eve", true}},
		{"SetMember", func() (any, error) { return none(c.RemoveMember(ctx, "lobby/1", eve)) }, nil, []any{group, "eve", false}},
		{"Conversations", func() (any, error) { return c.Conversations(ctx, eve, 1<<63) }, b.talks, []any{eve, uint64(1 << 63)}},
		{"Messages", func() (any, error) { return c.Messages(ctx, lobby, admin.MessageQuery{Before: 9, Limit: 7}) }, b.said, []any{lobby, admin.MessageQuery{Before: 9, Limit: 7}}},
		{"Messages", func() (any, error) { return c.Messages(ctx, lobby, admin.MessageQuery{After: 9, Forward: true}) }, b.said, []any{lobby, admin.MessageQuery{After: 9, Forward: true, Limit: admin.DefaultPage}}},
		{"DeleteGroup", func() (any, error) { return none(c.DeleteGroup(ctx, "acme", "a/b")) }, nil, []any{wire.Topic{Tenant: "acme", Kind: wire.TopicGroup, Name: "a/b"}}},
		{"Recall", func() (any, error) { return none(c.Recall(ctx, lobby, 1<<63)) }, nil, []any{lobby, uint64(1 << 63)}},
		{"Edit", func() (any, error) { return none(c.Edit(ctx, lobby, 7, []byte("\xff"))) }, nil, []any{lobby, uint64(7), "\xff"}},
		{"SetReaction", func() (any, error) { return none(c.React(ctx, lobby, 7, "a/👍 +?")) }, nil, []any{lobby, uint64(7), "a/👍 +?", true}},
		{"SetReaction", func() (any, error) { return none(c.Unreact(ctx, lobby, 7, "..")) }, nil, []any{lobby, uint64(7), "..", false}},
		{"SetPreferences", func() (any, error) {
			return none(c.SetPreferences(ctx, lobby, admin.PreferenceChange{Muted: new(false)}))
		}, nil, []any{lobby, admin.PreferenceChange{Muted: new(false)}}},
		{"Unread", func() (any, error) { return c.Unread(ctx, wire.ClientID{ID: "bob"}) }, someUnread, []any{wire.ClientID{ID: "bob"}}},
		{"Import", func() (any, error) { return c.Import(ctx, anImport) }, someImported, []any{"", 1}},
		{"Reactions", func() (any, error) {
			return c.Reactions(ctx, lobby, 7, admin.ReactionQuery{Key: "+1", Cursor: "c", Limit: 3})
		}, someReactions, []any{lobby, uint64(7), admin.ReactionQuery{Key: "+1", Cursor: "c", Limit: 3}}},
		{"Append", func() (any, error) {
			return none(c.Append(ctx, lobby, 7, admin.Piece{Offset: 3, Payload: []byte("\xc3"), End: true}))
		}, nil, []any{lobby, uint64(7), admin.Piece{Offset: 3, Payload: []byte("\xc3"), End: true}}},
		{"MarkRead", func() (any, error) { return none(c.MarkRead(ctx, lobby, 7)) }, nil, []any{lobby, uint64(7)}},
		{"ForgetUser", func() (any, error) { return c.ForgetUser(ctx, eve) }, b.forgot, []any{eve}},
		{"StoreStatus", func() (any, error) { return c.StoreStatus(ctx) }, b.store, nil},
		{"VerifyStore", func() (any, error) { return c.VerifyStore(ctx) }, b.checked, nil},
		{"Backup", func() (any, error) {
			r, size, err := c.Backup(ctx)
			if err != nil {
				return nil, err
			}
			raw, err := io.ReadAll(r)
			if err == nil && size != int64(len(raw)) {
				err = fmt.Errorf("%d bytes, not %d", len(raw), size)
			}
			return string(raw), errors.Join(err, r.Close())
		}, testBackup, nil},
		{"Restore", func() (any, error) { return none(c.Restore(ctx, strings.NewReader(large), int64(len(large)), true)) }, nil, []any{large, true}},
		{"StoreRules", func() (any, error) { return c.StoreRules(ctx) }, b.rules, nil},
		{"SetStoreRule", func() (any, error) { return none(c.SetStoreRule(ctx, keep)) }, nil, []any{keep}},
		{"RemoveStoreRule", func() (any, error) { return none(c.RemoveStoreRule(ctx, "acme", "lobby/1")) }, nil, []any{"acme", "lobby/1"}},
		{"APIKeys", func() (any, error) { return c.APIKeys(ctx) }, b.keys, nil},
		{"RevokeAPIKey", func() (any, error) { return c.RevokeAPIKey(ctx, "k1") }, b.revoked, []any{"k1"}},
		{"ClientToken", func() (any, error) { return c.ClientToken(ctx, alice, time.Minute, auth.Lists{}) }, b.ctoken, []any{alice, time.Minute, auth.Lists{}}},
		{"ClientToken", func() (any, error) {
			return c.ClientToken(ctx, alice, time.Minute, auth.Lists{Send: &[]string{"user:*"}, Join: &[]string{}, Watch: &[]string{"client:bob"}})
		}, b.ctoken, []any{alice, time.Minute, auth.Lists{Send: &[]string{"user:*"}, Join: &[]string{}, Watch: &[]string{"client:bob"}}}},
	} {
		got, err := tt.do()
		if err != nil {
			t.Errorf("%s: %v", tt.name, err)
			continue
		}
		if tt.want != nil && !reflect.DeepEqual(got, tt.want) {
			t.Errorf("%s:\n got %+v\nwant %+v", tt.name, got, tt.want)
		}
		name, args := b.last()
		if name != tt.name || (len(args) > 0 || len(tt.args) > 0) && !reflect.DeepEqual(args, tt.args) {
			t.Errorf("%s: the backend saw %s %+v, want %+v", tt.name, name, args, tt.args)
		}
	}

	if v, err := c.Version(ctx); err != nil || v != b.version {
		t.Errorf("Version = %+v, %v", v, err)
	}
	if err := c.Healthy(ctx); err != nil {
		t.Errorf("Healthy = %v", err)
	}
}

// TestClientIDsInPaths: every valid id reaches the backend unchanged, also the names of endpoints
// and dots.
func TestClientIDsInPaths(t *testing.T) {
	b := &fake{route: admin.Route{Found: true}}
	s, c := pair(t, b)
	for _, id := range []string{
		"alice", "stats", "watch", "kick", ".", "..", "...", "a/b", "../x", "a%2Fb", "%", "%%", "a b", "a+b", "?x=1", "#", "é/日本", ":",
		"a;b", "\\", "a//"[:2] + "c", strings.Repeat("日", 85), strings.Repeat("%", 255),
	} {
		if _, err := c.Route(t.Context(), wire.ClientID{ID: id}, admin.Local, false); err != nil {
			t.Errorf("Route(%q): %v", id, err)
		}
		if name, args := b.last(); name != "Route" || args[0].(api.RouteQuery).Client.ID != id {
			t.Errorf("Route(%q): the backend saw %s %+v", id, name, args)
		}
		if _, err := c.Kick(t.Context(), wire.ClientID{ID: id}, ""); err != nil {
			t.Errorf("Kick(%q): %v", id, err)
		}
		if name, args := b.last(); name != "Kick" || args[0].(wire.ClientID).ID != id {
			t.Errorf("Kick(%q): the backend saw %s %+v", id, name, args)
		}
	}
	// The path that a person would type.
	if code, body, _ := raw(t, s, "GET", "/v1/routes/alice%2Fphone", ""); code != 200 {
		t.Errorf("%d %s", code, body)
	}
	if _, args := b.last(); args[0].(api.RouteQuery).Client.ID != "alice/phone" {
		t.Errorf("the backend saw %+v", args)
	}
}

func TestRouteNotFoundIsAnAnswer(t *testing.T) {
	b := &fake{route: admin.Route{Client: "ghost", Consistency: admin.Linearizable, Index: 1 << 60, Leader: "n1", OwnerCheck: admin.OwnerSkipped}}
	s, c := pair(t, b)
	got, err := c.Route(t.Context(), wire.ClientID{ID: "ghost"}, "", false)
	if err != nil || !reflect.DeepEqual(got, b.route) {
		t.Fatalf("Route = %+v, %v", got, err)
	}
	code, body, _ := raw(t, s, "GET", "/v1/routes/ghost", "")
	if code != http.StatusNotFound || !strings.Contains(body, `"found":false`) || !strings.Contains(body, `"index":"1152921504606846976"`) {
		t.Fatalf("%d %s", code, body)
	}
	b.err = admin.Errorf(admin.StatusNotFound, "no such tenant")
	if _, err := c.Route(t.Context(), wire.ClientID{ID: "ghost"}, "", false); !admin.IsNotFound(err) {
		t.Fatalf("an error with status 404 came back as %v", err)
	}
}

func TestReadyz(t *testing.T) {
	b := &fake{ready: admin.Readiness{Reasons: []string{"no quorum", "lease over"}}}
	s, c := pair(t, b)
	r, err := c.Ready(t.Context())
	if err != nil || r.Ready || len(r.Reasons) != 2 {
		t.Fatalf("Ready = %+v, %v", r, err)
	}
	for _, m := range []string{"GET", "HEAD"} {
		if code, _, _ := raw(t, s, m, "/readyz", "", "Authorization", ""); code != http.StatusServiceUnavailable {
			t.Errorf("%s: %d", m, code)
		}
	}
	b.ready = admin.Readiness{Ready: true}
	if code, body, _ := raw(t, s, "GET", "/readyz", "", "Authorization", ""); code != 200 || body != `{"ready":true,"reasons":[]}`+"\n" {
		t.Errorf("%d %s", code, body)
	}
}

// TestListsAreNeverNull: scripts iterate over lists.
func TestListsAreNeverNull(t *testing.T) {
	s, _ := pair(t, &fake{node: admin.NodeDetail{Detail: &admin.Detail{}}, route: admin.Route{Found: true}})
	for _, path := range []string{
		"/readyz", "/v1/nodes", "/v1/nodes/n1", "/v1/cluster", "/v1/tokens", "/v1/raft/peers", "/v1/routes", "/v1/routes/stats",
		"/v1/routes/alice?all_nodes=true",
	} {
		if _, body, _ := raw(t, s, "GET", path, ""); strings.Contains(body, "null") {
			t.Errorf("%s: %s", path, body)
		}
	}
	if _, body, _ := raw(t, s, "POST", "/v1/raft/verify", ""); strings.Contains(body, "null") {
		t.Errorf("verify: %s", body)
	}
}

func TestSendNamesMessage(t *testing.T) {
	b := &fake{}
	s, c := pair(t, b)
	id := func() wire.MessageID { _, args := b.last(); return args[0].(api.Message).ID }
	if _, err := c.Send(t.Context(), admin.SendRequest{To: "bob", PayloadB64: ptr("AP8=")}); err != nil {
		t.Fatal(err)
	}
	first := id()
	_, args := b.last()
	if m := args[0].(api.Message); first.Instance == 0 || first.Counter == 0 || string(m.Payload) != "\x00\xff" || m.Ack != wire.AckOwner || m.Timeout != admin.DefaultSendTimeout {
		t.Errorf("%+v", m)
	}
	if code, body, _ := raw(t, s, "POST", "/v1/messages", `{"to":"bob","payload":""}`); code != 200 {
		t.Fatalf("%d %s", code, body)
	}
	if second := id(); second == first || second.Instance == 0 {
		t.Errorf("the second message has id %v, the first one %v", second, first)
	}
}

// TestSendMayOutlastCallTimeout: only the message's own time-out applies to a send, not
// CallTimeout.
func TestSendMayOutlastCallTimeout(t *testing.T) {
	b := &fake{}
	left := make(chan time.Duration, 2)
	b.onSend = func(ctx context.Context, m api.Message) (admin.SendResult, error) {
		d, _ := ctx.Deadline()
		left <- time.Until(d)
		return admin.SendResult{Result: "timeout", Code: wire.Timeout}, nil
	}
	s := start(t, b, func(c *config) { c.CallTimeout = time.Second })
	if _, err := dial(t, s.Addr()).Send(t.Context(), admin.SendRequest{To: "bob", Payload: ptr(""), TimeoutMS: 60_000}); err != nil {
		t.Fatal(err)
	}
	if d := <-left; d < 59*time.Second {
		t.Errorf("the send had %v", d)
	}
}

func TestReadyzForRollout(t *testing.T) {
	s := start(t, &fake{ready: admin.Readiness{Ready: true}, rollout: admin.Readiness{Reasons: []string{"a voter lags"}}}, nil)
	for path, want := range map[string]int{"/readyz": http.StatusOK, "/readyz?rollout": http.StatusServiceUnavailable} {
		if code, _, _ := raw(t, s, "GET", path, "", "Authorization", ""); code != want {
			t.Errorf("%s: %d, want %d", path, code, want)
		}
	}
}
