package deploy

import (
	"fmt"
	"strings"
)

// withCluster adds the label raft_cluster to the series of a query, so that an aggregation can keep clusters
// apart. own are the labels that the series have beside those of their target. The series of nodes that do
// not name their cluster stay as they are.
func withCluster(query string, own ...string) string {
	// A rate outlasts its node by some minutes. In that time, the target may also have joined another cluster.
	const info = "topk without (raft_cluster) (1, max_over_time(imroute_cluster_info[5m]))"
	return fmt.Sprintf("(%[1]s * ignoring (%[2]s) group_left (raft_cluster) %[3]s or ignoring (raft_cluster) %[1]s)",
		query, strings.Join(append(own, "raft_cluster"), ", "), info)
}

// perCluster aggregates a query over the nodes of each cluster, and keeps the series' own labels.
func perCluster(operator, query string, own ...string) string {
	return fmt.Sprintf("%s by (%s) %s", operator, strings.Join(append(own, "raft_cluster"), ", "), withCluster(query, own...))
}

// panel is a chart of the dashboard for Grafana.
type panel struct {
	Title  string
	About  string // what the chart means, and what to look for
	Unit   string // as Grafana names it
	Query  string
	Legend string
}

var panels = []panel{
	{"Nodes", "1: Prometheus reaches the node.", "none", `up{job="imroute"}`, "{{instance}}"},
	{"Clients", "Open sessions. After a node fails, its clients appear on the others.", "none", `imroute_sessions`, "{{instance}}"},
	{"Lease", "Time until a node must stop delivering. It stays above 0 while the cluster has a quorum.", "s", `imroute_lease_left_seconds`, "{{instance}}"},

	{
		"Leader", "1: the node leads. Frequent changes point to a slow disk or network.",
		"none", `imroute_raft_state{state="leader"}`, "{{instance}}",
	},
	{
		"Quorum", "Voters that each node is connected to, itself included, and how many are needed.",
		"none", `imroute_voters_connected or label_replace(` + perCluster("max", "imroute_quorum") + `, "instance", "needed", "", "")`, "{{instance}} {{raft_cluster}}",
	},
	{
		"Certificates", "Time until the first certificate of each flag or purpose expires.",
		"s", perCluster("min", "imroute_certificate_expiry_timestamp_seconds", "source") + " - time()", "{{source}} {{raft_cluster}}",
	},

	{
		"Messages by result", "Messages per second of clients and of the HTTP API.",
		"ops", perCluster("sum", "rate(imroute_sends_total[$__rate_interval])", "result"), "{{result}} {{raft_cluster}}",
	},
	{
		"Time to the outcome, median", "Time from sending a message to one client until its sender receives the outcome.",
		"s", "histogram_quantile(0.5, " + perCluster("sum", "rate(imroute_delivery_seconds_bucket[$__rate_interval])", "result", "le") + ")",
		"{{result}} {{raft_cluster}}",
	},
	{
		"Time to the outcome, slowest 1%", "If only this rises, look for single slow clients or nodes.",
		"s", "histogram_quantile(0.99, " + perCluster("sum", "rate(imroute_delivery_seconds_bucket[$__rate_interval])", "result", "le") + ")",
		"{{result}} {{raft_cluster}}",
	},

	{
		"Logins by result", "Logins per second.",
		"ops", perCluster("sum", "rate(imroute_logins_total[$__rate_interval])", "result"), "{{result}} {{raft_cluster}}",
	},
	{
		"Ends of sessions by reason", "Many slow_reader or idle_timeout: look at the network of the clients.",
		"ops", perCluster("sum", "rate(imroute_closes_total[$__rate_interval])", "reason"), "{{reason}} {{raft_cluster}}",
	},
	{
		"Messages that clients did not get", "By reason. queue_full: the client reads too slowly.",
		"ops", perCluster("sum", "rate(imroute_drops_total[$__rate_interval])", "reason"), "{{reason}} {{raft_cluster}}",
	},

	{
		"Traffic between nodes", "Bytes per second that each node sends.", "Bps",
		`sum without (peer) (rate(imroute_mesh_sent_bytes_total[$__rate_interval]))`, "{{instance}}",
	},
	{"Waiting between nodes", "Bytes that a node has not confirmed. A line that stays up means a broken connection.", "bytes", `imroute_lane_queue_bytes`, "{{instance}} to {{peer}}"},
	{"Writes to disk, slowest 1%", "Logins wait for these writes on a majority of the voters.", "s", `histogram_quantile(0.99, rate(imroute_fsync_seconds_bucket[$__rate_interval]))`, "{{instance}}"},

	{"Processor", "1: one core is busy.", "none", `rate(process_cpu_seconds_total{job="imroute"}[$__rate_interval])`, "{{instance}}"},
	{"Memory", "Resident memory.", "bytes", `process_resident_memory_bytes{job="imroute"}`, "{{instance}}"},
	{"Free disk space", "On the disk of the data folder.", "bytes", `imroute_free_disk_bytes`, "{{instance}}"},

	{"Stored conversations", "Size of each replica.", "bytes", `imroute_history_bytes`, "{{instance}}"},
	{"Events that wait for the back end", "A line that rises means that the webhook fails.", "none", `imroute_webhook_queue`, "{{instance}}"},
	{"Problems", "Number of problems that a node reports. \"imctl cluster health\" names them.", "none", `imroute_problems`, "{{instance}}"},

	{
		"Clients by transport", "Open sessions of all nodes.",
		"none", perCluster("sum", "imroute_transport_sessions", "transport"), "{{transport}} {{raft_cluster}}",
	},
	{"MQTT messages", "Messages per second that MQTT clients publish.", "ops", `rate(imroute_mqtt_published_total[$__rate_interval])`, "{{instance}}"},
	{
		"Shared subscriptions", "Messages per second. refused: all members read too slowly.",
		"ops", perCluster("sum", "rate(imroute_mqtt_shared_total[$__rate_interval])", "result"), "{{result}} {{raft_cluster}}",
	},

	{
		"Age of the last backup", "Of automatic backups. 0: there is none.",
		"s", fmt.Sprintf("time() - (%[1]s > 0) or 0 * %[1]s or on () vector(0)", perCluster("max", "imroute_backup_last_timestamp_seconds")),
		"age {{raft_cluster}}",
	},
	{"Clusters", "The id of each node's cluster, which the other legends use.", "none", `imroute_cluster_info`, "{{instance}} {{raft_cluster}}"},

	{
		"Waiting jobs", "Jobs in the queues of each kind. A line that rises means that its instances do not keep up.",
		"none", perCluster("max", "imroute_kind_waiting_jobs", "kind"), "{{kind}} {{raft_cluster}}",
	},
	{
		"Age of the oldest job", "If this rises while few jobs wait, one of them keeps failing. \"imctl job list\" shows its error.",
		"s", perCluster("max", "imroute_kind_oldest_job_seconds", "kind"), "{{kind}} {{raft_cluster}}",
	},
}

// Three charts stand side by side.
func (panel) X(i int) int { return i % 3 * 8 }
func (panel) Y(i int) int { return i / 3 * 7 }
