package deploy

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
	{"Lease", "Time until a node must stop to deliver. It stays above 0 while the cluster has a quorum.", "s", `imroute_lease_left_seconds`, "{{instance}}"},

	{
		"Leader", "1: the node leads. Frequent changes point to a slow disk or network.",
		"none", `imroute_raft_state{state="leader"}`, "{{instance}}",
	},
	{
		"Quorum", "Voters that each node is connected to, itself included, and how many are needed.",
		"none", `imroute_voters_connected or label_replace(max(imroute_quorum), "instance", "needed", "", "")`, "{{instance}}",
	},
	{
		"Certificates", "Time until the first certificate of each flag or purpose expires.",
		"s", `min by (source) (imroute_certificate_expiry_timestamp_seconds) - time()`, "{{source}}",
	},

	{"Messages by result", "Messages a second of clients and of the HTTP API.", "ops", `sum by (result) (rate(imroute_sends_total[$__rate_interval]))`, "{{result}}"},
	{"Time to the outcome, median", "From a message to one client until its sender hears the outcome.", "s", `histogram_quantile(0.5, sum by (result, le) (rate(imroute_delivery_seconds_bucket[$__rate_interval])))`, "{{result}}"},
	{"Time to the outcome, slowest 1%", "If only this rises, look for single slow clients or nodes.", "s", `histogram_quantile(0.99, sum by (result, le) (rate(imroute_delivery_seconds_bucket[$__rate_interval])))`, "{{result}}"},

	{"Logins by result", "Logins a second.", "ops", `sum by (result) (rate(imroute_logins_total[$__rate_interval]))`, "{{result}}"},
	{"Ends of sessions by reason", "Many slow_reader or idle_timeout: look at the network of the clients.", "ops", `sum by (reason) (rate(imroute_closes_total[$__rate_interval]))`, "{{reason}}"},
	{"Messages that clients did not get", "By reason. queue_full: the client reads too slowly.", "ops", `sum by (reason) (rate(imroute_drops_total[$__rate_interval]))`, "{{reason}}"},

	{"Traffic between nodes", "Bytes a second that each node sends.", "Bps", `sum by (instance) (rate(imroute_mesh_sent_bytes_total[$__rate_interval]))`, "{{instance}}"},
	{"Waiting between nodes", "Bytes that a node has not confirmed. A line that stays up means a broken connection.", "bytes", `imroute_lane_queue_bytes`, "{{instance}} to {{peer}}"},
	{"Writes to disk, slowest 1%", "Logins wait for these writes on a majority of the voters.", "s", `histogram_quantile(0.99, sum by (instance, le) (rate(imroute_fsync_seconds_bucket[$__rate_interval])))`, "{{instance}}"},

	{"Processor", "1: one core is busy.", "none", `rate(process_cpu_seconds_total{job="imroute"}[$__rate_interval])`, "{{instance}}"},
	{"Memory", "Resident memory.", "bytes", `process_resident_memory_bytes{job="imroute"}`, "{{instance}}"},
	{"Free disk space", "On the disk of the data folder.", "bytes", `imroute_free_disk_bytes`, "{{instance}}"},

	{"Stored conversations", "Size of each copy.", "bytes", `imroute_history_bytes`, "{{instance}}"},
	{"Events that wait for the back end", "A line that rises means that the webhook fails.", "none", `imroute_webhook_queue`, "{{instance}}"},
	{"Problems", "Number of problems that a node reports. \"imctl cluster health\" names them.", "none", `imroute_problems`, "{{instance}}"},

	{"Clients by transport", "Open sessions of all nodes.", "none", `sum by (transport) (imroute_transport_sessions)`, "{{transport}}"},
	{"MQTT messages", "Messages per second that MQTT clients publish.", "ops", `rate(imroute_mqtt_published_total[$__rate_interval])`, "{{instance}}"},
	{"Shared subscriptions", "Messages per second. refused: all members read too slowly.", "ops", `sum by (result) (rate(imroute_mqtt_shared_total[$__rate_interval]))`, "{{result}}"},

	{
		"Age of the last backup", "Of automatic backups. 0: there is none.",
		"s", `time() - max(imroute_backup_last_timestamp_seconds > 0) or vector(0)`, "age",
	},
}

// Three charts stand side by side.
func (panel) X(i int) int { return i % 3 * 8 }
func (panel) Y(i int) int { return i / 3 * 7 }
