package deploy

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"imroute/testdata/kit/tier"
)

// scraped is a cluster as Prometheus sees it.
type scraped struct {
	id     string
	nodes  int
	load   int    // scales the values, so that two clusters differ
	sick   bool   // every alert has a cause
	old    bool   // the nodes lack imroute_cluster_info
	target string // the labels of a node, as a format for its number
}

// series returns the input for promtool, with one sample per minute.
func (c scraped) series() (all []map[string]string) {
	pick := func(healthy, sick int) int { return map[bool]int{false: healthy, true: sick}[c.sick] }
	for i := range c.nodes {
		add := func(name, labels string, value int) {
			values := fmt.Sprintf("%d+0x20", value)
			if strings.HasSuffix(name, "_total") || strings.HasSuffix(name, "_bucket") {
				values = fmt.Sprintf("0+%dx20", value*60)
			}
			all = append(all, map[string]string{"series": fmt.Sprintf(`%s{job="imroute",%s,%s}`, name, fmt.Sprintf(c.target, i), labels), "values": values})
		}
		if !c.old {
			add("imroute_cluster_info", `raft_cluster="`+c.id+`"`, 1)
		}
		add("up", "", pick(1, 0))
		add("imroute_build_info", `version="1"`, 1)
		add("imroute_lease_left_seconds", "", pick(3, -1))
		add("imroute_problems", "", pick(0, 1))
		add("imroute_nodes_may_fail", "", pick(2, 0))
		add("imroute_zone_may_fail", "", pick(1, 0))
		add("imroute_peers_up", "", c.nodes-pick(1, 2))
		add("imroute_free_disk_bytes", "", pick(2e9, 1))
		add("imroute_history_lag", "", pick(0, 2000))
		add("imroute_backup_overdue", "", pick(0, 1))
		add("imroute_backup_last_timestamp_seconds", "", pick(c.load, 0))
		add("imroute_certificates_expiring", `source="ca"`, pick(0, 1))
		add("imroute_kind_instances", `kind="order-*"`, pick(1, 0))
		add("imroute_kind_waiting_jobs", `kind="order-*"`, c.load)
		add("imroute_kind_oldest_job_seconds", `kind="order-*"`, pick(1, 1000))
		add("imroute_kind_set_aside_jobs", `kind="order-*"`, pick(0, 1))
		add("imroute_sends_total", `result="timeout"`, pick(0, 1))
		for _, name := range []string{"imroute_fsync_seconds_bucket", "imroute_delivery_seconds_bucket"} {
			own := map[string]string{"imroute_delivery_seconds_bucket": `,result="delivered"`}[name]
			add(name, `le="0.1"`+own, pick(c.load, 0))
			add(name, `le="1"`+own, c.load)
			add(name, `le="+Inf"`+own, c.load)
		}
		for peer := range c.nodes - 1 {
			add("imroute_mesh_sent_bytes_total", fmt.Sprintf(`peer="%d"`, peer), c.load)
		}
		for labels, names := range map[string]string{
			`result="delivered"`: "imroute_sends_total imroute_logins_total imroute_mqtt_shared_total",
			`reason="idle"`:      "imroute_closes_total imroute_drops_total",
			`source="ca"`:        "imroute_certificate_expiry_timestamp_seconds",
			`state="leader"`:     "imroute_raft_state",
			`transport="ws"`:     "imroute_transport_sessions",
			`peer="0"`:           "imroute_lane_queue_bytes",
			"": `imroute_sessions imroute_voters_connected imroute_quorum imroute_history_bytes imroute_webhook_queue
				imroute_mqtt_published_total process_cpu_seconds_total process_resident_memory_bytes`,
		} {
			for name := range strings.FieldsSeq(names) {
				add(name, labels, c.load)
			}
		}
	}
	return all
}

var metricSelector = regexp.MustCompile(`\b(up|imroute_\w+|process_\w+)\b(?:\{([^}]*)\})?`)

// restricted returns the query as if Prometheus had only the targets that match.
func restricted(query, matcher string) string {
	return "(" + metricSelector.ReplaceAllString(query, "${1}{"+matcher+",${2}}") + ")"
}

// TestTwoClustersInOnePrometheus gives each alert and each panel a large healthy cluster beside a small sick one.
func TestTwoClustersInOnePrometheus(t *testing.T) {
	tier.Long(t, "runs promtool")
	if _, err := exec.LookPath("promtool"); err != nil {
		t.Skip("promtool is missing: make tools")
	}
	rules := deployed(t, "alerts")
	var tests []any
	// Each of the queries that a test gets must have no result.
	test := func(name string, a, b scraped, queries ...string) {
		var checks []any
		for _, q := range queries {
			checks = append(checks, map[string]string{"expr": q, "eval_time": "15m"})
		}
		tests = append(tests, map[string]any{"name": name, "interval": "1m", "input_series": slices.Concat(a.series(), b.series()), "promql_expr_test": checks})
	}
	for _, s := range []struct{ name, targetA, targetB, isA, isB string }{
		{"no label", `instance="a%d"`, `instance="b%d"`, `instance=~"a."`, `instance=~"b."`},
		{"equal instances", `namespace="a",instance="n%[1]d",pod="p%[1]d"`, `namespace="b",instance="n%[1]d",pod="p%[1]d"`, `namespace="a"`, `namespace="b"`},
	} {
		a, b := scraped{id: "a", nodes: 5, load: 500, target: s.targetA}, scraped{id: "b", nodes: 3, load: 10, target: s.targetB}
		test(s.name+", healthy", a, b, "ALERTS")

		b.sick = true
		queries := []string{fmt.Sprintf(`ALERTS unless ALERTS{%s} unless ALERTS{raft_cluster="b"}`, s.isB)}
		for _, name := range regexp.MustCompile(`alert: (\w+)`).FindAllStringSubmatch(rules, -1) {
			queries = append(queries, fmt.Sprintf(`absent(ALERTS{alertname=%q,alertstate="firing"})`, name[1]))
		}
		for _, p := range panels { // shows what it would show for each cluster alone
			both := "(" + strings.ReplaceAll(p.Query, "$__rate_interval", "5m") + ")"
			onlyA, onlyB := restricted(both, s.isA), restricted(both, s.isB)
			queries = append(queries, "absent"+onlyA, "absent"+onlyB, fmt.Sprintf("count%s != count%s + count%s", both, onlyA, onlyB),
				fmt.Sprintf("abs(%[1]s - %[2]s) > 1e-9 or abs(%[1]s - %[3]s) > 1e-9", both, onlyA, onlyB))
		}
		test(s.name+", one sick", a, b, queries...)

		a.old, b.old = true, true
		test(s.name+", old nodes, one sick", a, b, fmt.Sprintf(`ALERTS{alertname="ImrouteCutOff",%s}`, s.isA),
			fmt.Sprintf(`absent(ALERTS{alertname="ImrouteCutOff",%s})`, s.isB), `absent(ALERTS{alertname="ImrouteBackupOverdue"})`)
		b.old, b.sick = false, false
		test(s.name+", old and new nodes", a, b, "ALERTS")
	}
	dir := t.TempDir()
	file, err := json.Marshal(map[string]any{"rule_files": []string{"alerts.yaml"}, "tests": tests})
	if err := errors.Join(err,
		os.WriteFile(filepath.Join(dir, "alerts.yaml"), []byte(rules), 0o600), os.WriteFile(filepath.Join(dir, "tests.yaml"), file, 0o600),
	); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("promtool", "test", "rules", filepath.Join(dir, "tests.yaml")).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
