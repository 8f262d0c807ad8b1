package ops

import (
	"encoding/json"
	"net/http"
	"regexp"
	"slices"
	"testing"

	"imroute/cli/clitest"
	"imroute/cli/kit"
	"imroute/node/admin"
)

func TestAdviceChangesNoExitCode(t *testing.T) {
	api := clitest.NewAPI(t, nil)
	cluster := admin.ClusterStatus{Health: admin.HealthOK, Voters: 3}
	advised := func(unset1, unset2 []string) (checks []string) {
		t.Helper()
		node := func(name string, unset []string) admin.NodeDetail {
			return admin.NodeDetail{Name: name, ID: 1, State: admin.StateUp, Reachable: true, Detail: &admin.Detail{UnsetFlags: unset}}
		}
		api.Set("GET /v1/overview", http.StatusOK, admin.Overview{
			Cluster: cluster, Nodes: []admin.NodeDetail{node("n1", unset1), node("n2", unset2)},
		})
		code, out, errs := newWorld(t).Run("doctor", "--clients", "1", "--data", t.TempDir(), "--addr", api.Addr())
		if code != kit.ExitOK {
			t.Fatalf("exit code %d\n%s%s", code, out, errs)
		}
		for _, m := range regexp.MustCompile(`(?m)^(.+?) +advice `).FindAllStringSubmatch(out, -1) {
			checks = append(checks, m[1])
		}
		_, out, _ = newWorld(t).Run("doctor", "--clients", "1", "--data", t.TempDir(), "--addr", api.Addr(), "--output", "json")
		var report struct{ Findings, Advice []finding }
		err := json.Unmarshal([]byte(out), &report)
		if err != nil || len(report.Advice) != len(checks) || slices.ContainsFunc(report.Findings, func(f finding) bool { return f.State == advice }) {
			t.Errorf("want the advice on %q apart from the findings: %v\n%s", checks, err, out)
		}
		return checks
	}
	api.Refuse("GET /v1/nodes", http.StatusUnauthorized, admin.StatusUnauthorized, "no token", "") // as outside development mode
	api.Set("GET /v1/store/rules", http.StatusOK, []admin.StoreRule{})
	all := []string{"backup-to", "client-rate", "max-open-streams", "mqtt-max-session-expiry", "trusted-proxies"}
	want := []string{"backups", "client rates", "open streams", "MQTT sessions", "proxies", "retention", "membership", "zones"}
	if got := advised(all, all[:1]); !slices.Equal(got, want) {
		t.Errorf("advice on %q, want %q", got, want)
	}
	api.Set("GET /v1/store/rules", http.StatusOK, []admin.StoreRule{{}})
	api.Set("GET /v1/group-defaults", http.StatusOK, admin.GroupDefaults{Access: admin.AccessMembers})
	cluster.Settings.RemoveAfterSeconds, cluster.Zones = 900, []admin.Zone{{Name: "a"}}
	if got := advised(all[:1], nil); len(got) > 0 {
		t.Errorf("a cluster that lacks nothing gets advice on %q", got)
	}
}
