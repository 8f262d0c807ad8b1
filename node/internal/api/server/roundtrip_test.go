package server

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/auth"
	"imroute/node/internal/api"
)

// TestResultsArriveUnchanged calls methods of Client over real HTTP. Each reaches its route with its body,
// and returns every field of the result.
func TestResultsArriveUnchanged(t *testing.T) {
	b := filled(&stub{})
	s, c := pair(t, b)
	ctx := t.Context()
	alice := wire.ClientID{Tenant: "acme", ID: "alice/phone 100%"}
	eve := wire.ClientID{Tenant: "acme", ID: "eve"}
	lobby := admin.ConversationRef{Tenant: "acme", User: "eve", Kind: wire.ToGroup, With: "lobby/1"}
	change := admin.SettingsChange{DuplicateLogin: new(admin.DuplicateReject)}
	token := admin.JoinTokenRequest{TTLSeconds: 90, Uses: 3, Name: "n2", NonVoter: true}
	key := admin.APIKeyRequest{Name: "shop", Scopes: []string{"send", "kick"}, Tenant: new(""), TTLSeconds: 60}
	group := admin.GroupChange{Tenant: "acme", Access: admin.AccessMembers, Announcements: new(false)}

	// reached checks the last call. With a nil body it checks only the route and the result.
	reached := func(id string, body any) func(any, error) {
		return func(got any, err error) {
			t.Helper()
			if gotID, in := b.last(); err != nil || gotID != id || body != nil && !reflect.DeepEqual(in, body) {
				t.Fatalf("%s: the call reached %s with %+v: %v", id, gotID, in, err)
			}
			rt := &s.routes[slices.IndexFunc(s.routes, func(rt route) bool { return rt.id == id })]
			if want := b.resultOf(rt); !reflect.DeepEqual(got, want) {
				t.Errorf("%s:\n got %+v\nwant %+v", id, got, want)
			}
		}
	}
	reached("getVersion", nil)(c.Version(ctx))
	reached("listNodes", nil)(c.Nodes(ctx))
	reached("getNode", nil)(c.Node(ctx, "n1/.."))
	reached("drainNode", admin.DrainRequest{Cancel: true})(c.Drain(ctx, "n1", true))
	reached("drainNode", admin.DrainRequest{WithinMS: 60_000})(c.DrainWithin(ctx, "n1", time.Minute))
	reached("leaveCluster", nil)(c.Leave(ctx, "n1"))
	reached("restartNode", nil)(c.Restart(ctx, "n1"))
	reached("promoteNode", nil)(c.Promote(ctx, "n1"))
	reached("demoteNode", nil)(c.Demote(ctx, "n1"))
	reached("getOverview", nil)(c.Overview(ctx))
	reached("getRecent", nil)(c.Recent(ctx))
	reached("getCluster", nil)(c.ClusterStatus(ctx))
	reached("getSettings", nil)(c.Settings(ctx))
	reached("changeSettings", change)(c.ChangeSettings(ctx, change))
	reached("createJoinToken", token)(c.CreateToken(ctx, token))
	reached("listJoinTokens", nil)(c.Tokens(ctx))
	reached("listRaftPeers", nil)(c.RaftPeers(ctx))
	reached("transferLeadership", admin.TransferRequest{To: "n2"})(c.TransferLeadership(ctx, "n2"))
	reached("verifyTables", nil)(c.VerifyTables(ctx))
	reached("checkRoutes", admin.CheckRequest{Fix: true})(c.CheckRoutes(ctx, true))
	reached("upgradeCluster", nil)(c.RaiseFeatureLevel(ctx))
	reached("takeSnapshot", nil)(c.TakeSnapshot(ctx))
	reached("startRebalance", admin.RebalanceRequest{Rate: 7})(c.Rebalance(ctx, 7))
	reached("getRebalance", nil)(c.RebalanceState(ctx))
	reached("createApiKey", key)(c.CreateAPIKey(ctx, key))
	reached("listApiKeys", nil)(c.APIKeys(ctx))
	reached("revokeApiKey", nil)(c.RevokeAPIKey(ctx, "k1"))

	reached("getRoute", nil)(c.Route(ctx, alice, admin.Local, true))
	reached("listRoutes", nil)(c.Routes(ctx, admin.RouteListQuery{}))
	reached("getRouteStats", nil)(c.RouteStats(ctx))
	reached("listServices", nil)(c.Services(ctx, admin.GroupQuery{}))
	reached("countPresence", nil)(c.PresenceCount(ctx, nil))
	reached("getPresence", nil)(c.Presence(ctx, alice))
	reached("kickClient", admin.KickRequest{Tenant: "acme", Reason: "bye"})(c.Kick(ctx, alice, "bye"))
	reached("banClient", admin.BanRequest{Tenant: "acme", TTLSeconds: 3600, Reason: "spam"})(c.Ban(ctx, alice, time.Hour, "spam"))
	reached("listBans", nil)(c.Bans(ctx, nil))
	reached("sendMessage", aMessage)(c.Send(ctx, aMessage))
	reached("assignClient", nil)(c.Assign(ctx, alice, "ws"))
	reached("createClientToken", nil)(c.ClientToken(ctx, alice, time.Minute, auth.Lists{}))
	reached("listMembers", nil)(c.GroupMembers(ctx, "lobby/1", admin.GroupQuery{}))
	reached("changeGroup", group)(c.SetGroup(ctx, "lobby/1", group))

	reached("listConversations", nil)(c.Conversations(ctx, eve, 1<<63))
	reached("listMessages", nil)(c.Messages(ctx, lobby, admin.MessageQuery{}))
	reached("listReactions", nil)(c.Reactions(ctx, lobby, 7, admin.ReactionQuery{}))
	reached("listChanges", nil)(c.Changes(ctx, admin.ChangeQuery{}))
	reached("listBlocks", nil)(c.Blocked(ctx, eve))
	reached("getUnread", nil)(c.Unread(ctx, eve))
	reached("importMessages", anImport)(c.Import(ctx, anImport))
	reached("deleteUserData", nil)(c.ForgetUser(ctx, eve))
	reached("getStore", nil)(c.StoreStatus(ctx))
	reached("verifyStore", nil)(c.VerifyStore(ctx))
	reached("listStoreRules", nil)(c.StoreRules(ctx))
	reached("listQuotas", nil)(c.StoreQuotas(ctx))
	if err := c.Healthy(ctx); err != nil {
		t.Errorf("Healthy = %v", err)
	}
}

var aMessage = admin.SendRequest{
	From: "ops", Tenant: "acme", To: "bob/é", Payload: new("hi <&>\n"), Ack: admin.AckClient, TimeoutMS: 1500, ID: "00000000000000ff.7",
}

var anImport = admin.ImportRequest{Messages: []admin.ImportedMessage{
	{Key: "1", From: "ann", Kind: wire.ToUser, To: "bob", Time: time.Unix(1e9, 0).UTC(), Payload: new("hi")},
}}

func TestBackupArrivesUnchanged(t *testing.T) {
	b := &stub{}
	_, c := pair(t, b)
	r, size, err := c.Backup(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if got, err := io.ReadAll(r); err != nil || string(got) != testBackup || size != int64(len(got)) {
		t.Errorf("%q of %d bytes: %v", got, size, err)
	}
	large := strings.Repeat("backup", 1<<20) // more than any JSON body
	err = c.Restore(t.Context(), strings.NewReader(large), int64(len(large)), true)
	if _, got := b.last(); err != nil || !reflect.DeepEqual(got, []any{large, true}) {
		t.Errorf("the service got another backup: %v", err)
	}
}

func TestForceArrives(t *testing.T) {
	leave := func(_ *api.Service, _ context.Context, ref string, force bool) (admin.Node, error) {
		return admin.Node{ID: 1, Name: fmt.Sprint(ref, " ", force)}, nil
	}
	_, c := pair(t, &stub{handlers: map[string]handler{"leaveCluster": forcible(leave)}})
	must := checker{t}
	must.equal(must.get(c.Leave(t.Context(), "n1")).Name, "n1 false")
	must.equal(must.get(c.ForceLeave(t.Context(), "n1")).Name, "n1 true")
}

// TestClientIDsInPaths: every valid id reaches the service unchanged, also the names of endpoints
// and dots.
func TestClientIDsInPaths(t *testing.T) {
	s, c := pair(t, withService(t))
	for _, id := range []string{
		"alice", "stats", "watch", "kick", ".", "..", "...", "a/b", "../x", "a%2Fb", "%", "%%", "a b", "a+b", "?x=1", "#", "é/日本", ":",
		"a;b", "\\", "a//"[:2] + "c", strings.Repeat("日", 85), strings.Repeat("%", 255),
	} {
		client := wire.ClientID{ID: id}
		if got, err := c.Route(t.Context(), client, admin.Local, false); err != nil || got.Client != id {
			t.Errorf("Route(%q) = %+v, %v", id, got, err)
		}
		if _, err := c.Kick(t.Context(), client, ""); !admin.IsNotFound(err) || !strings.HasPrefix(err.Error(), client.String()+" is not") {
			t.Errorf("Kick(%q): %v", id, err)
		}
	}
	// A parameter reaches a client with the name of an endpoint, and the path reaches the endpoint.
	for path, want := range map[string]string{
		"/v1/routes/alice%2Fphone":              `"client":"alice/phone"`,
		"/v1/presence?client=count&tenant=acme": `"client":"count","tenant":"acme"`,
		"/v1/route?client=stats":                `"client":"stats"`,
		"/v1/route?client=a%2Fb":                `"client":"a/b"`,
		"/v1/presence/count":                    `"users":0`,
		"/v1/routes/stats":                      `"routes":0`,
	} {
		if code, body, _ := raw(t, s, "GET", path, ""); !strings.Contains(body, want) {
			t.Errorf("%s: %d %s, want %s", path, code, body, want)
		}
	}
}

func TestRouteNotFoundIsAnAnswer(t *testing.T) {
	s, c := pair(t, withService(t))
	ghost := wire.ClientID{ID: "ghost"}
	if got, err := c.Route(t.Context(), ghost, "", false); err != nil || got.Found || got.Client != "ghost" || got.Leader != "n1" {
		t.Errorf("Route = %+v, %v", got, err)
	}
	if code, body, _ := raw(t, s, "GET", "/v1/routes/ghost", ""); code != http.StatusNotFound || !strings.Contains(body, `"found":false`) {
		t.Errorf("%d %s", code, body)
	}
	_, c = pair(t, &stub{err: admin.Errorf(admin.StatusNotFound, "no such tenant")})
	if _, err := c.Route(t.Context(), ghost, "", false); !admin.IsNotFound(err) {
		t.Errorf("an error with status 404 came back as %v", err)
	}
}

func TestReadyz(t *testing.T) {
	b := &stub{ready: admin.Readiness{Reasons: []string{"no quorum", "lease over"}}}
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
	s, _ := pair(t, withService(t))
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

func TestCheckedMessage(t *testing.T) {
	check := func(q admin.SendRequest) api.Message {
		r := &request{Request: new(http.Request), s: unopened(t, &stub{}, nil), in: q.Tenant}
		return checker{t}.get(checkMessage(r, &q))
	}
	checker{t}.equal(check(aMessage), api.Message{
		From: "ops", To: wire.ClientID{Tenant: "acme", ID: "bob/é"}, Payload: []byte("hi <&>\n"), Ack: wire.AckClient,
		Timeout: 1500 * time.Millisecond, ID: wire.MessageID{Instance: 255, Counter: 7}, ChosenID: true,
	})
	m := check(admin.SendRequest{To: "bob", PayloadB64: new("AP8=")})
	if m.ID.Instance == 0 || m.ID.Counter == 0 || string(m.Payload) != "\x00\xff" || m.Ack != wire.AckOwner || m.Timeout != admin.DefaultSendTimeout {
		t.Errorf("%+v", m)
	}
	if second := check(admin.SendRequest{To: "bob", Payload: new("")}).ID; second == m.ID || second.Instance == 0 {
		t.Errorf("the second message has id %v, the first one %v", second, m.ID)
	}
}

// TestSendMayOutlastCallTimeout: only the message's own time-out applies to a send, not
// CallTimeout.
func TestSendMayOutlastCallTimeout(t *testing.T) {
	s := start(t, withService(t), func(c *config) { c.CallTimeout = time.Nanosecond })
	sent, err := dial(t, s.Addr()).Send(t.Context(), admin.SendRequest{Kind: "user", To: "bob", Payload: new(""), Keep: true, TimeoutMS: 60_000})
	if err != nil || sent.Code != wire.Stored {
		t.Errorf("%+v, %v", sent, err)
	}
}

func TestReadyzForRollout(t *testing.T) {
	s := start(t, &stub{ready: admin.Readiness{Ready: true}, rollout: admin.Readiness{Reasons: []string{"a voter lags"}}}, nil)
	for path, want := range map[string]int{"/readyz": http.StatusOK, "/readyz?rollout": http.StatusServiceUnavailable} {
		if code, _, _ := raw(t, s, "GET", path, "", "Authorization", ""); code != want {
			t.Errorf("%s: %d, want %d", path, code, want)
		}
	}
}
