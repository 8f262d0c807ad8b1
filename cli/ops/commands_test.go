package ops

import (
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"imroute/cli/clitest"
	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/testdata/kit/wait"
)

var update = flag.Bool("update", false, "rewrite the golden files")

// golden compares got with testdata/golden/NAME.
func golden(t *testing.T, name, got string) {
	t.Helper()
	path := filepath.Join("testdata", "golden", name)
	if *update {
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(strings.ReplaceAll(string(want), "\r\n", "\n"), got); d != "" {
		t.Errorf("%s (-want +got):\n%s", name, d)
	}
}

var (
	node1 = admin.Node{
		Name: "n1", ID: 0xa1, Role: admin.RoleLeader, State: admin.StateUp, Incarnation: 3, Voter: true, Leader: true, AppliedIndex: 120, Clients: 7, Version: "v1",
		Mesh: "10.0.0.1:7900", ClientTCP: "10.0.0.1:7901", ClientWS: "10.0.0.1:7902", Admin: "10.0.0.1:7903",
	}
	node2 = admin.Node{Name: "node-two", ID: 0xa2, Role: admin.RoleVoter, State: admin.StateDown, Incarnation: 4, Voter: true, AppliedIndex: 99}
	bob   = admin.Route{
		Client: "bob", Found: true, Node: "n1", Incarnation: 3, NodeState: admin.StateUp, Session: "00000000000000aa.2", Epoch: wire.MakeEpoch(1, 17),
		Consistency: admin.Linearizable, Index: 121, Leader: "n1", OwnerCheck: admin.OwnerConfirmed,
		Nodes: []admin.RouteView{{Name: "n1", Found: true, Node: "n1", Incarnation: 3, Epoch: wire.MakeEpoch(1, 17), Index: 121}, {Name: "node-two", Error: "no answer"}},
	}
	status = admin.ClusterStatus{
		ClusterID: "00000000000000c1", Node: "n1", Leader: "n1", Term: 2, AppliedIndex: 121, Voters: 2, Quorum: 2, NodesUp: 1, NodesDown: 1, Routes: 1,
		FeatureLevel: 1, PossibleLevel: 1, HeldBackBy: []string{}, Settings: admin.Settings{DuplicateLogin: "replace", TargetVoters: 3}, Health: admin.HealthDegraded, Problems: []string{"node-two is down: start it"},
	}
)

func answers() map[string]any {
	expires := time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)
	demoted := node1
	demoted.Role, demoted.Voter, demoted.Leader = admin.RoleNonVoter, false, false
	detail := &admin.Detail{
		RaftState: "leader", Term: 2, CommitIndex: 121, LastLogIndex: 122, SnapshotIndex: 100, LeaseLeftMS: 3500, UptimeSeconds: 90, Boot: 9, Clients: 7,
		PeersUp: []string{}, PeersDown: []string{"node-two"}, StoreBytes: 3 << 20, FsyncP99US: 850, FreeDiskBytes: 5 << 30,
		Routes: 8, Logins: 11, Sends: 400, Goroutines: 60, HeapBytes: 20 << 20, Links: []admin.Link{}, Problems: []string{},
	}
	return map[string]any{
		"GET /v1/nodes":             []admin.Node{node1, node2},
		"GET /v1/nodes/n1":          admin.NodeDetail{Node: node1, Reachable: true, Detail: detail},
		"GET /v1/nodes/node-two":    admin.NodeDetail{Node: node2},
		"POST /v1/nodes/n1/drain":   node1,
		"POST /v1/nodes/n1/promote": node1,
		"POST /v1/nodes/n1/demote":  demoted,
		"GET /v1/cluster":           status,
		"GET /v1/cluster/settings":  status.Settings,
		"PUT /v1/cluster/settings":  status.Settings,
		"POST /v1/tokens":           admin.JoinToken{ID: "t1", Token: "imj1-abc", Expires: expires},
		"GET /v1/tokens": []admin.JoinTokenInfo{
			{ID: "t1", Expires: expires, Uses: 2, Name: "n4", NonVoter: true},
			{ID: "t2", Expires: expires, Uses: 1, Expired: true},
			{ID: "t3", Expires: expires},
		},
		"DELETE /v1/tokens/t1": map[string]string{},
		"GET /v1/raft/peers": admin.RaftPeers{
			Leader: "n1", Term: 2, CommitIndex: 121, ConfigIndex: 5,
			Peers: []admin.RaftPeer{{Name: "n1", ID: 0xa1, Mesh: "10.0.0.1:7900", Voter: true, Leader: true, State: "up", AppliedIndex: 121}},
		},
		"POST /v1/raft/transfer": admin.TransferResult{From: "n1", Leader: "node-two", Term: 3},
		"POST /v1/raft/verify":   admin.VerifyResult{Index: 121, Agree: true, Nodes: []admin.VerifyNode{{Name: "n1", Index: 121, Hash: "ff00"}}},
		"POST /v1/raft/snapshot": admin.SnapshotResult{Node: "n1", ID: "2-121", Index: 121, Bytes: 2048},
		"POST /v1/routes/check": admin.CheckResult{Clean: true, Nodes: []admin.NodeCheck{
			{Name: "n1", Index: 121, Rows: 7, Sessions: 7, Differences: []admin.Difference{}},
			{Name: "n3", Index: 121, Rows: 2, Sessions: 2, Repaired: 2, Differences: []admin.Difference{
				{Kind: admin.RowWithoutSession, Client: "bob", Epoch: 17, Repaired: true}, {Kind: admin.SessionWithoutRow, Client: "x", Tenant: "acme", Epoch: 18, Repaired: true},
			}},
		}},
		"POST /v1/cluster/upgrade": admin.UpgradeResult{From: 1, Level: 2, HeldBackBy: []string{"n1"}},
		"GET /v1/routes/bob":       bob,
		"GET /v1/routes":           admin.RoutePage{Routes: []admin.RouteRow{{Client: "bob", Node: "n1", Incarnation: 3, Session: "aa.2", Epoch: 17}, {Client: "x", Tenant: "acme", Node: "n1"}}, Index: 121},
		"GET /v1/routes/stats":     admin.RouteStats{Routes: 2, Void: 1, ByNode: map[string]uint32{"n1": 2}, Pages: 1, Bytes: 65536, Index: 121},
		"POST /v1/routes/bob/kick": admin.KickResult{Client: "bob", Node: "n1", Epoch: 17},
		"PUT /v1/bans/bob":         admin.Ban{Client: "bob", Ends: &expires, Reason: "spam", Ended: []string{"bob/phone"}, Connected: []string{"bob/tv"}},
		"DELETE /v1/bans/bob":      map[string]string{},
		"GET /v1/bans":             []admin.Ban{{Client: "bob", Ends: &expires, Reason: "spam"}, {Client: "x/tv", Tenant: "acme"}},
		"POST /v1/client-tokens":   admin.ClientToken{Client: "bob", Token: "ey.J.x", Expires: expires},
		"GET /v1/services":         admin.ServicePage{Services: []admin.ServiceRow{{Service: "clock", Nodes: []string{"n1", "n3"}, Instances: 3, Open: 1}}, Errors: []admin.NodeError{{Node: "n2", Error: "no answer"}}},
		"GET /v1/filters": admin.FilterPage{Filters: []admin.FilterRow{
			{Filter: "devices/+/state", Nodes: []string{"n1", "n3"}, Subscribers: 3},
			{Filter: "$share/workers/jobs/#", Nodes: []string{"n1"}, Subscribers: 2, Persistent: true},
		}},
		"GET /v1/mqtt/sessions": admin.MQTTSessionPage{Sessions: []admin.MQTTSession{
			{Client: "lamp", Node: "n1", Stored: admin.StoredSession{Subscriptions: 3, Queued: 1, Bytes: 90}},
			{Client: "pump", Left: &expires, Stored: admin.StoredSession{Subscriptions: 1, Queued: 512, Bytes: 65536, Dropped: 7}},
		}},
		"GET /v1/mqtt/retained":         admin.RetainedPage{Messages: []admin.RetainedMessage{{Topic: "lamp/state", From: "lamp", QoS: 1, Size: 2, Expires: &expires}}},
		"DELETE /v1/mqtt/sessions/pump": struct{}{},
		"DELETE /v1/mqtt/retained":      struct{}{},
		"GET /v1/routes/lamp": admin.Route{
			Client: "lamp", Found: true, Node: "n1", Incarnation: 3, NodeState: admin.StateUp, Session: "00000000000000bb.1", Epoch: 18,
			Consistency: admin.Linearizable, Index: 121, Leader: "n1", OwnerCheck: admin.OwnerConfirmed,
			Transport: "mqtt", Subscriptions: []string{"devices/lamp/#"}, Subscribed: 3, Stored: &admin.StoredSession{Subscriptions: 3, Queued: 1, Bytes: 90},
			MQTT: &admin.MQTTConnection{
				UserName: "plant", Version: "5.0", KeepAliveSeconds: 60,
				Will: &admin.MQTTWill{Topic: "lamp/state", QoS: 1, Retain: true, Size: 4, DelaySeconds: 30},
			},
		},
		"GET /v1/presence/count": admin.PresenceCount{Clients: 3, Users: 2, Nodes: []admin.PresenceNode{{Node: "n1", Clients: 1, Users: 1}, {Node: "n2", Clients: 2, Users: 1}}, Index: 121},
		"GET /v1/users/bob/conversations": admin.ConversationList{User: "bob", At: 9, Conversations: []admin.Conversation{
			{Kind: wire.ToUser, With: "alice", Last: 3, Read: 1, Seen: 2, Unread: 2}, {Kind: wire.ToGroup, With: "lobby", Last: 412, Read: 412},
		}},
		"GET /v1/users/bob/conversations/user/alice": admin.MessagePage{User: "bob", Kind: wire.ToUser, With: "alice", Messages: []admin.StoredMessage{
			{Seq: 1, At: 4, Time: expires, From: "alice/phone", Recalled: true},
			{Seq: 2, At: 6, Time: expires, From: "bob", Payload: new("hi\n")},
			{Seq: 3, At: 8, Time: expires, From: "alice", PayloadB64: new("AP8=")},
		}},
		"PUT /v1/users/bob/conversations/user/alice/7/read": map[string]string{},
		"DELETE /v1/users/bob/conversations/group/lobby/7":  map[string]string{},
		"GET /v1/users/bob/conversations/group/lobby":       admin.MessagePage{},
		"GET /v1/users/bob/conversations/user/nobody":       admin.MessagePage{},
		"DELETE /v1/users/bob/history":                      admin.UserForgotten{User: "bob", Direct: 1, Groups: 2, Recalled: 30},
		"GET /v1/store": admin.StoreStatus{Writer: "n1", Nodes: []admin.StoreNode{
			{Name: "n1", Copy: true, Changes: 412, Bytes: 3 << 20, FsyncP99US: 850, Waiting: 2},
			{Name: "node-two", Copy: true, Changes: 400, Lag: 12, BehindMS: 20000, Bytes: 3 << 20, FsyncP99US: 12000, Full: true},
			{Name: "n3"},
			{Name: "n4", Error: "no answer"},
			{Name: "n5", Copy: true, Lag: 412, Transfer: &admin.StoreTransfer{ReceivedBytes: 1 << 20, TotalBytes: 3 << 20}},
		}},
		"POST /v1/store/verify":               admin.StoreCheck{Agree: true, Nodes: []admin.StoreCheckNode{{Name: "n1", Rows: 1200, Checksum: "ff00"}}},
		"GET /v1/store/rules":                 []admin.StoreRule{{AgeSeconds: 30 * 86400}, {Tenant: "acme", Group: "lobby", AgeSeconds: 5400, Count: 100, Bytes: 4096}, {Group: "archive"}},
		"PUT /v1/store/rules":                 map[string]string{},
		"DELETE /v1/store/rules":              map[string]string{},
		"PUT /v1/groups/lobby/members/bob":    map[string]string{},
		"DELETE /v1/groups/lobby/members/bob": map[string]string{},
		"GET /v1/version":                     admin.VersionInfo{Version: "v1", Node: "n1", Go: "go1", OS: "linux", Arch: "amd64", ProtocolVersion: 1},
		"DELETE /v1/nodes/ignored":            map[string]string{},
		"POST /v1/nodes/never/leave":          node1,
	}
}

// TestStaleRoutes: a node without a lease reports the possible age of its table.
func TestStaleRoutes(t *testing.T) {
	a := answers()
	page, stats := a["GET /v1/routes"].(admin.RoutePage), a["GET /v1/routes/stats"].(admin.RouteStats)
	page.Stale, stats.Stale = &admin.Stale{Node: "n1", LeaderHeardMS: 7300}, &admin.Stale{Node: "n1", LeaderHeardMS: -1}
	a["GET /v1/routes"], a["GET /v1/routes/stats"] = page, stats
	api := clitest.NewAPI(t, a)
	for args, want := range map[string][2]string{ // value: expected output and notes
		"route list":                {"bob ", "not current: n1 has no lease and last had contact with a leader 7.3s ago"},
		"route list --output json":  {`"stale": true`, "not current: n1 has no lease"},
		"route stats":               {"not current:  n1 has no lease and has had no contact with a leader since it started", ""},
		"route stats --output json": {`"leader_heard_ms": -1`, ""},
	} {
		code, out, errs := newWorld(t).Run(append(strings.Fields(args), "--addr", api.Addr())...)
		if code != 0 || !strings.Contains(out, want[0]) || !strings.Contains(errs, want[1]) || want[1] == "" && errs != "" {
			t.Errorf("%s: %d\n%s\n%s\nwant %q", args, code, out, errs, want)
		}
	}
}

// TestOutput checks the output of every command, as a table and as JSON.
func TestOutput(t *testing.T) {
	draining := node1
	draining.State = admin.StateDraining
	api := clitest.NewAPI(t, answers())
	for _, c := range []struct {
		name string
		args string
		code int
	}{
		{"node_list", "node list", 0},
		{"node_show", "node show n1", 0},
		{"node_show_unreachable", "node show node-two", 0},
		{"node_drain", "node drain n1", 0},
		{"node_drain_cancel", "node drain n1 --cancel", 0},
		{"node_promote", "node promote n1", 0},
		{"node_demote", "node demote n1 --yes", 0},
		{"cluster_status", "cluster status", kit.ExitDegraded},
		{"cluster_health", "cluster health", kit.ExitDegraded},
		{"cluster_settings", "cluster settings", 0},
		{"cluster_token_create", "cluster token create", 0},
		{"cluster_token_list", "cluster token list", 0},
		{"cluster_token_revoke", "cluster token revoke t1", 0},
		{"raft_peers", "raft peers", 0},
		{"raft_transfer", "raft transfer", 0},
		{"raft_verify", "raft verify", 0},
		{"raft_snapshot", "raft snapshot", 0},
		{"route_check", "route check --fix", 0},
		{"cluster_upgrade", "cluster upgrade", 0},
		{"route_get", "route get bob", 0},
		{"route_list", "route list", 0},
		{"route_stats", "route stats", 0},
		{"route_kick", "route kick bob", 0},
		{"route_unban", "route unban bob", 0},
		{"route_bans", "route bans", 0},
		{"route_get_mqtt", "route get lamp", 0},
		{"group_filters", "group filters", 0},
		{"mqtt_sessions", "mqtt sessions", 0},
		{"mqtt_delete_session", "mqtt delete-session pump", 0},
		{"mqtt_retained", "mqtt retained --filter lamp/#", 0},
		{"mqtt_delete_retained", "mqtt delete-retained lamp/state", 0},
		{"service_list", "service list", 0},
		{"presence_count", "presence count", 0},
		{"history", "history bob", 0},
		{"history_with", "history bob --with alice", 0},
		{"history_forget", "history forget bob --yes", 0},
		{"store_status", "store status", 0},
		{"store_verify", "store verify", 0},
		{"store_rules", "store keep", 0},
		{"store_keep", "store keep --age 30d --count 7 --yes", 0},
		{"store_unset", "store keep --group lobby --unset", 0},
		{"group_add", "group add lobby bob", 0},
		{"group_remove", "group remove lobby bob", 0},
	} {
		for _, format := range []string{"table", "json"} {
			t.Run(c.name+"_"+format, func(t *testing.T) {
				api := api
				if c.name == "node_drain" { // --cancel has the same route
					api = clitest.NewAPI(t, answers())
					api.Set("POST /v1/nodes/n1/drain", http.StatusOK, draining)
				}
				args := append(strings.Fields(c.args), "--addr", api.Addr(), "--output", format)
				code, out, errs := newWorld(t).Run(args...)
				if code != c.code || errs != "" {
					t.Errorf("exit code %d, want %d; errors %q", code, c.code, errs)
				}
				if format == "json" && !json.Valid([]byte(out)) {
					t.Errorf("not JSON: %s", out)
				}
				golden(t, c.name+"."+format, out)
			})
		}
	}
}

// TestExitCodes checks exit codes and error texts, as text and as JSON.
func TestExitCodes(t *testing.T) {
	api := clitest.NewAPI(t, answers())
	api.Refuse("GET /v1/routes/lost", 503, admin.StatusUnavailable, "no quorum", "start enough voters: see imctl cluster status")
	api.Refuse("DELETE /v1/nodes/n9", 404, admin.StatusNotFound, "there is no such node", "")
	api.Set("DELETE /v1/nodes/gone", 200, nil)
	api.Refuse("POST /v1/client-tokens", 401, admin.StatusUnauthorized, "the token is wrong", "")
	api.Set("PUT /v1/groups/plant/b/#", 200, admin.GroupSettings{Group: "plant/b/#", Access: admin.AccessMembers})
	api.Set("GET /v1/nodes", 200, []admin.Node{node1, node2})
	api.Refuse("GET /v1/nodes/n9", 404, admin.StatusNotFound, "no node n9", "see imctl node list")
	api.Refuse("GET /v1/nodes/secret", 401, admin.StatusUnauthorized, "the token is wrong", "")
	api.Set("GET /v1/routes/nobody", http.StatusNotFound, admin.Route{Client: "nobody", Consistency: admin.Linearizable, Index: 7, Leader: "n1"})
	for _, c := range []struct {
		args     string
		code     int
		out, err string // expected parts of the output
	}{
		{"route get lost", kit.ExitNoQuorum, "", "imctl: unavailable: no quorum\nhint: start enough voters: see imctl cluster status\n"},
		{"route ban bob --for 1h", kit.ExitOK, "bob is banned until 2030-01-02T03:04:05Z", "bob/tv is still connected"},
		{"route ban bob", kit.ExitOK, "bob is banned", "disconnected: bob/phone"},
		{"route ban bob --for 1ms", kit.ExitError, "", "--for must be at least 1s"},
		{"route get lost -o json", kit.ExitNoQuorum, "", `{"error":{"code":"unavailable","message":"unavailable: no quorum","hint":"start enough voters: see imctl cluster status","exit":4}}`},
		{"node show n9", kit.ExitNotFound, "", "imctl: no node n9\n"},
		{"node show secret", kit.ExitError, "", "pass the cluster's admin token with --token"},
		{"route get nobody", kit.ExitNotFound, "", "nobody has no route (linearizable read at index 7, confirmed by leader n1)"},
		{"route get nobody -o json", kit.ExitNotFound, `"found": false`, `"code":"not_found"`},
		{"route get a*b", kit.ExitError, "", "'*' is not allowed"},
		{"route get", kit.ExitError, "", "CLIENT is missing\nhint: usage: imctl route get CLIENT"},
		{"route get bob carol", kit.ExitError, "", `"carol" is one argument too many`},
		{"route get bob --consistency fast", kit.ExitError, "", "want linearizable or local"},
		{"rout get bob", kit.ExitError, "", `unknown command "rout" for "imctl"` + "\nhint: did you mean \"imctl route\"?"},
		{"route gte bob", kit.ExitError, "", `did you mean "imctl route get"?`},
		{"frobnicate -o json", kit.ExitError, "", `{"error":{"code":"usage","message":"unknown command \"frobnicate\" for \"imctl\"`},
		{"route get bob --consistancy local", kit.ExitError, "", "did you mean --consistency?"},
		{"node list --output xml", kit.ExitError, "", `--output "xml": want table or json`},
		{"node list --timeout 0s", kit.ExitError, "", "--timeout must be more than 0"},
		{"presence count --tenant a:b", kit.ExitError, "", "tenant: must not contain"},
		{"history", kit.ExitError, "", "USER is missing"},
		{"history bob/phone", kit.ExitError, "", `user "bob/phone": names a device`},
		{"history bob --with alice --group lobby", kit.ExitError, "", "name the conversation with one of --with and --group"},
		{"history bob --before 3", kit.ExitError, "", "name the conversation"},
		{"history bob --with nobody", kit.ExitOK, "", "there are no messages"},
		{"history read bob 7 --with alice", kit.ExitOK, "bob has read everything up to message 7", ""},
		{"history recall bob 7 --group lobby", kit.ExitOK, "bob has recalled message 7", ""},
		{"history recall bob 7", kit.ExitError, "", "name the conversation"},
		{"history recall bob last --with alice", kit.ExitError, "", "want the number of a message"},
		{"history forget bob", kit.ExitError, "", "add --yes"},
		{"store keep --age 30d", kit.ExitError, "", "beyond an age of 30 days in each conversation"},
		{"store keep --age 6min", kit.ExitError, "", "beyond an age of 6 minutes in each conversation"},
		{"store keep --age 6m --yes", kit.ExitError, "", "write 6min, or 180d for months"},
		{"mqtt publish lamp on --retain --expiry 6m", kit.ExitError, "", "write 6min, or 180d for months"},
		{"store keep --age soon", kit.ExitError, "", "want a time such as 12h, 30d or 1y"},
		{"store keep --age 300y", kit.ExitError, "", "want a time such as 12h, 30d or 1y"},
		{"store keep --count 0", kit.ExitError, "", "use --forever to keep everything"},
		{"store keep --group lobby", kit.ExitError, "", "specify how long"},
		{"store keep --group= --count 1 --yes", kit.ExitError, "", "--group is empty"},
		{"store keep --tenant= --forever", kit.ExitError, "", "--tenant is empty"},
		{"store keep --forever --unset", kit.ExitError, "", "use only one of"},
		{"store keep --group archive --forever", kit.ExitOK, "group archive: messages are kept for ever", ""},
		{"cluster backup", kit.ExitError, "", "FILE is missing"},
		{"cluster backup no/such/folder/file", kit.ExitError, "", "name a file in a folder that exists"},
		{"cluster restore no-such-file", kit.ExitError, "", "cannot read the backup"},
		{"cluster restore testdata", kit.ExitError, "", "testdata is a folder"},
		{"cluster restore commands_test.go --replace", kit.ExitError, "", "had 412 changes, will be permanently lost"},
		{"historie bob", kit.ExitError, "", `did you mean "imctl history"?`},
		{"group send board hi --keep --ack none", kit.ExitError, "", "--ack and --keep cannot be used together"},
		{"history bob --with alice --before 3 --after 1", kit.ExitError, "", "--after and --before cannot be used together"},
		{"group send board hi --key=", kit.ExitError, "", "--key is empty"},
		{"group add lobby", kit.ExitError, "", "USER is missing"},
		{"group add lobby bob/phone", kit.ExitError, "", "names a device"},
		{"node remove n1 --yes", kit.ExitError, "", "n1 is alive (up)\nhint: let the node leave with \"imctl node leave n1\", or add --force"},
		{"node remove n9 --yes", kit.ExitNotFound, "", "there is no node n9"},
		{"node remove gone", kit.ExitNotFound, "", "a former node, add --yes"},
		{"node remove gone --yes", kit.ExitOK, "login tokens are now revoked", ""},
		{"node remove node-two", kit.ExitError, "", "the input is no terminal"},
		{"node demote n1", kit.ExitError, "", "add --yes to continue"},
		{"version", kit.ExitOK, "imctl v0.11.0-dev (", ""},
		{"version --server", kit.ExitOK, "node n1: v1", ""},
		{"__complete node show ", kit.ExitOK, "n1\tleader, up", ""},
		{"__complete route get b", kit.ExitOK, "bob\ton n1", ""},
	} {
		t.Run(c.args, func(t *testing.T) {
			w := newWorld(t)
			w.Env["IMCTL_ADDR"] = api.Addr()
			args := strings.Split(c.args, " ")
			if args[0] == "__complete" { // completion gives up after half a second
				wait.Until(t, c.out, func() bool { _, out, _ := w.Run(args...); return strings.Contains(out, c.out) })
				return
			}
			code, out, errs := w.Run(args...)
			if code != c.code || !strings.Contains(out, c.out) || !strings.Contains(errs, c.err) {
				t.Errorf("exit code %d, want %d\nstdout:\n%s\nstderr:\n%s\nwant %q and %q in them", code, c.code, out, errs, c.out, c.err)
			}
			if c.err != "" && strings.Contains(c.args, "json") && !json.Valid([]byte(errs)) {
				t.Errorf("the error is not JSON: %s", errs)
			}
		})
	}
}

// TestWithoutLeader: without a leader, the output warns of old data. A node that may be dead is
// not shown as alive.
func TestWithoutLeader(t *testing.T) {
	api := clitest.NewAPI(t, nil)
	alone := node1
	alone.Leader, alone.Role = false, admin.RoleVoter
	api.Set("GET /v1/nodes", 200, []admin.Node{alone, node2})
	lost := status
	lost.Health, lost.Leader = admin.HealthNoQuorum, ""
	api.Set("GET /v1/cluster", 200, lost)
	for _, c := range []struct {
		args     string
		code     int
		out, err string
	}{
		{"node list", kit.ExitOK, "n1 ", "no leader is known: "},
		{"node remove n1 --yes", kit.ExitNoQuorum, "", "imctl: unavailable: no leader is known"},
		{"cluster status", kit.ExitNoQuorum, "1 up, 1 down", ""},
	} {
		code, out, errs := newWorld(t).Run(append(strings.Fields(c.args), "--addr", api.Addr())...)
		if code != c.code || !strings.Contains(out, c.out) || !strings.Contains(errs, c.err) || c.err == "" && errs != "" {
			t.Errorf("%s: exit code %d, want %d\nstdout:\n%s\nstderr:\n%s\nwant %q and %q", c.args, code, c.code, out, errs, c.out, c.err)
		}
	}
}

// TestVerifyExits: different tables are an error; missing answers mean a degraded cluster.
func TestVerifyExits(t *testing.T) {
	api := clitest.NewAPI(t, nil)
	w := newWorld(t)
	for _, c := range []struct {
		nodes []admin.VerifyNode
		code  int
	}{
		{[]admin.VerifyNode{{Name: "a", Hash: "1"}, {Name: "b", Hash: "2"}}, kit.ExitError},
		{[]admin.VerifyNode{{Name: "a", Hash: "1"}, {Name: "b", Error: "down"}, {Name: "c", Hash: "1"}}, kit.ExitDegraded},
		{[]admin.VerifyNode{{Name: "a", Hash: "1"}, {Name: "b", Error: "down"}, {Name: "c", Hash: "3"}}, kit.ExitError},
	} {
		api.Set("POST /v1/raft/verify", 200, admin.VerifyResult{Nodes: c.nodes})
		if code, _, errs := w.Run("raft", "verify", "--addr", api.Addr()); code != c.code {
			t.Errorf("%v: exit code %d, want %d: %s", c.nodes, code, c.code, errs)
		}
	}
}

// TestHealthExits: every health state has an exit code. An unknown state does not count as ok.
func TestHealthExits(t *testing.T) {
	api := clitest.NewAPI(t, nil)
	w := newWorld(t)
	for health, want := range map[string]int{admin.HealthOK: kit.ExitOK, admin.HealthDegraded: kit.ExitDegraded, admin.HealthElecting: kit.ExitDegraded, admin.HealthNoQuorum: kit.ExitNoQuorum, "novel": kit.ExitDegraded} {
		api.Set("GET /v1/cluster", 200, admin.ClusterStatus{Health: health})
		for _, cmd := range []string{"status", "health"} {
			if code, _, errs := w.Run("cluster", cmd, "--addr", api.Addr()); code != want || errs != "" {
				t.Errorf("%s %s: exit code %d, want %d: %s", cmd, health, code, want, errs)
			}
		}
	}
}

// TestConfirm: destructive commands ask for confirmation, and accept only yes.
func TestConfirm(t *testing.T) {
	api := clitest.NewAPI(t, answers())
	api.Set("DELETE /v1/nodes/%30000000000000a2", 200, nil)
	api.Set("DELETE /v1/nodes/00000000000000a2", 200, nil)
	for in, want := range map[string]int{"y\n": kit.ExitOK, "YES\n": kit.ExitOK, "n\n": kit.ExitError, "\n": kit.ExitError, "": kit.ExitError, "yellow\n": kit.ExitError} {
		w := newWorld(t)
		w.In, w.InTTY = in, true
		before := len(api.Requests())
		code, _, errs := w.Run("node", "remove", "node-two", "--addr", api.Addr())
		if code != want || !strings.Contains(errs, "remove node-two (00000000000000a2) permanently? [y/N]") {
			t.Errorf("%q: exit code %d, want %d: %s", in, code, want, errs)
		}
		if deleted := strings.Contains(strings.Join(api.Requests()[before:], "\n"), "DELETE"); deleted != (want == kit.ExitOK) {
			t.Errorf("%q: deleted: %v", in, deleted)
		}
	}
}

// TestLeaveAsksOthers: the other nodes decide whether a node has left, because that node may not
// know yet.
func TestLeaveAsksOthers(t *testing.T) {
	stays := clitest.NewAPI(t, nil)
	there := admin.Node{Name: "n2", ID: 0xa2, State: admin.StateUp, Admin: stays.Addr()}
	stays.Set("GET /v1/nodes", 200, []admin.Node{there})
	leaves := clitest.NewAPI(t, map[string]any{
		"GET /v1/nodes":    []admin.Node{node1, there}, // this node never learns that it has left
		"GET /v1/nodes/n1": admin.NodeDetail{Node: node1}, "GET /v1/version": admin.VersionInfo{Node: "n1"},
		"POST /v1/nodes/00000000000000a1/leave": node1,
	})
	for _, args := range [][]string{{"n1"}, {}} { // without a name, the command uses the node at --addr
		code, out, errs := newWorld(t).Run(append([]string{"node", "leave", "--yes", "--addr", leaves.Addr()}, args...)...)
		if code != kit.ExitOK || out != "n1 has left the cluster\n" {
			t.Errorf("%v: exit code %d, %s%s", args, code, out, errs)
		}
	}
	if code, _, errs := newWorld(t).Run("node", "leave", "--yes"); code != kit.ExitError || !strings.Contains(errs, "which node leaves?") {
		t.Errorf("exit code %d, %s", code, errs)
	}
}

func TestOneVoterIsTold(t *testing.T) {
	api := clitest.NewAPI(t, map[string]any{"GET /v1/cluster": admin.ClusterStatus{Health: admin.HealthOK, Voters: 1}})
	if code, out, errs := newWorld(t).Run("cluster", "health", "--addr", api.Addr()); code != kit.ExitOK || !strings.HasPrefix(out, "ok\nhint: one voter") {
		t.Errorf("%d %s%s", code, out, errs)
	}
}

// TestPresenceOfStrangers: an id or a node name cannot produce a separate output line.
func TestPresenceOfStrangers(t *testing.T) {
	var out clitest.Buffer
	o := &presenceWatchOptions{App: newWorld(t).App(&out, nil)}
	if err := o.show(client.Presence{Client: "eve\nbob  online", Online: true, Node: "n1\u2028"}); err != nil {
		t.Fatal(err)
	}
	if got := out.String(); strings.Count(got, "\n") != 1 || strings.Contains(got, "\u2028") || !strings.HasPrefix(got, "eve") {
		t.Errorf("%q", got)
	}
}

// TestPages: a list is complete, and never longer than --limit. It ends with an error if a node
// repeats a cursor.
func TestPages(t *testing.T) {
	for limit, want := range map[int]int{0: 3 * admin.MaxPage, 7: 7, admin.MaxPage + 1: admin.MaxPage + 1} {
		have := 0
		if err := eachPage(limit, func(_ string, most int) (int, string, error) {
			have += most
			return most, map[bool]string{true: fmt.Sprint(have)}[have < 3*admin.MaxPage], nil
		}); err != nil || have != want {
			t.Errorf("limit %d: %d rows, %v, want %d", limit, have, err, want)
		}
	}
	if err := eachPage(0, func(string, int) (int, string, error) { return 1, "same", nil }); err == nil {
		t.Error("a list that does not advance caused no error")
	}
}

// TestRemoveOfNoMember: the removal runs whatever the question before it yields.
func TestRemoveOfNoMember(t *testing.T) {
	api := clitest.NewAPI(t, map[string]any{"DELETE /v1/groups/board/members/anne": map[string]string{}})
	for _, c := range []struct {
		status int
		reason admin.Status
		want   string
	}{
		{404, admin.StatusNotFound, "anne was not a member of board"},
		{500, admin.StatusInternal, "anne is no longer a member of board"},
	} {
		api.Refuse("GET /v1/users/anne/conversations/group/board", c.status, c.reason, "no", "")
		code, out, errs := newWorld(t).Run("group", "remove", "board", "anne", "--addr", api.Addr())
		if code != kit.ExitOK || !strings.HasPrefix(out, c.want) {
			t.Errorf("after %d: exit code %d, %q, %q", c.status, code, out, errs)
		}
	}
}
