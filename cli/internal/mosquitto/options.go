package mosquitto

import (
	"slices"
	"strings"
)

var (
	// listenerOptions belong to the listener above them. Only those that are looked up are here.
	listenerOptions = strings.Fields(`bind_address bind_interface cafile capath certfile crlfile enable_proxy_protocol keyfile
		listener_allow_anonymous max_connections mount_point protocol psk_hint require_certificate socket_domain tls_engine
		use_identity_as_username use_subject_as_username use_username_as_clientid websockets_origin`)

	switches = strings.Fields(`allow_anonymous listener_allow_anonymous per_listener_settings require_certificate
		use_identity_as_username use_subject_as_username use_username_as_clientid`)

	numbers = strings.Fields(`global_max_connections max_connections max_inflight_messages max_keepalive max_packet_size
		max_queued_bytes message_size_limit`)
)

// isLoginOption finds the options that per_listener_settings moves from the broker to a listener.
func isLoginOption(l line) bool {
	return slices.Contains([]string{"acl_file", "allow_anonymous", "password_file", "plugin", "auth_plugin"}, l.name)
}

// obstacles are the options of a listener that a node lacks, and without which the listener would admit
// other clients than before.
var obstacles = []struct{ name, why string }{
	{"mount_point", "a node cannot confine a listener to a prefix; use an ACL file"},
	{"psk_hint", "a node has no TLS with pre-shared keys"},
	{"websockets_origin", "a node has one list of origins for all its ports; set --allowed-origins instead"},
	{"enable_proxy_protocol", "a node takes the PROXY protocol only from --trusted-proxies; set that"},
	{"tls_engine", "a node reads its key from a file"},
}

type remark struct {
	level Level
	names string // a name that ends in * stands for all that begin so
	text  string
}

// remarks explain the lines that the translation has not used. The first match counts.
var remarks = []remark{
	{Action, "connection", "a node opens no bridges. Keep a Mosquitto for this one, and bridge it to the cluster"},
	{Differs, `address addresses bridge_* cleansession clientid idle_timeout keepalive_interval local_* notification* password
		remote_* restart_timeout round_robin start_type threshold topic try_private username`, "belongs to a bridge"},
	{Differs, "plugin_opt_* auth_opt_* auth_plugin_deny_special_chars", "belongs to a plugin"},
	{Differs, "psk_file", "a node has no TLS with pre-shared keys"},
	{Differs, "tls_version", "a node accepts TLS 1.2 and 1.3"},
	{Differs, "ciphers ciphers_tls1.3 dhparamfile", "old devices may need --client-tls-old-ciphers"},
	{Differs, "tls_keyform tls_engine_kpass_sha1", "a node reads its key from a PEM file"},
	{Differs, "disable_client_cert_date_checks", "a node refuses certificates that have expired"},
	{Differs, "accept_protocol_version*", "a node accepts MQTT 3.1, 3.1.1 and 5.0"},
	{Differs, "allow_zero_length_clientid auto_id_prefix listener_auto_id_prefix", "an empty id becomes a random one"},
	{Differs, "allow_duplicate_messages upgrade_outgoing_qos", "a node has no such setting, and follows the standard"},
	{Differs, "check_retain_source", "a retained message stays when its publisher loses the right to the topic"},
	{Differs, "max_qos maximum_qos", "a node always allows QoS 2"},
	{Differs, "retain_available", "a node always allows retained messages"},
	{Differs, "max_topic_alias*", "a connection has 32 topic aliases"},
	{Differs, "max_connections global_max_clients", "--max-sessions limits the connections of a whole node"},
	{Differs, "max_queued_messages", "a session's queue is limited by --mqtt-queue-bytes, 64 MiB by default"},
	{Differs, "max_inflight_bytes", "--mqtt-window limits the messages in flight, by their number"},
	{Differs, "queue_qos0_messages", "messages with QoS 0 do not wait for a client that is away"},
	{Differs, "memory_limit", "a node bounds each queue; set GOMEMLIMIT for the process"},
	{Differs, "sys_interval", "the $SYS topics are updated every 10 seconds"},
	{Differs, "http_dir", "a node serves no files"},
	{Differs, "enable_control_api", "a node has an HTTP API instead"},
	{Differs, "proxy_protocol_v2_require_tls", "a node has no such setting"},
	{
		Unneeded, "persistence* retained_persistence autosave_* retain_expiry_interval",
		"sessions and retained messages are always stored, in --data",
	},
	{Unneeded, "log_* connection_messages websockets_log_level", "a node logs to standard error; see --log-level"},
	{Unneeded, "pid_file user", "that is for the service manager"},
	{Unneeded, "set_tcp_nodelay websockets_headers_size packet_buffer_size", "a node needs no such tuning"},
	{Unneeded, "retry_interval store_clean_interval", "Mosquitto 2 ignores it too"},
	{Unneeded, "include_dir", "Mosquitto ignores it in an included file"},
}

func (r remark) covers(name string) bool {
	return slices.ContainsFunc(strings.Fields(r.names), func(pattern string) bool {
		prefix, open := strings.CutSuffix(pattern, "*")
		return name == pattern || open && strings.HasPrefix(name, prefix)
	})
}

// explain says why a line was not used.
func explain(l line) (Level, string) {
	if i := slices.IndexFunc(remarks, func(r remark) bool { return r.covers(l.name) }); i >= 0 {
		return remarks[i].level, remarks[i].text
	}
	known := slices.Concat(listenerOptions, switches, numbers,
		strings.Fields("port global_plugin plugin_load clientid_prefixes persistent_client_expiration"))
	if isLoginOption(l) || slices.Contains(known, l.name) {
		return Differs, "has no effect on the listeners that are carried over"
	}
	return Action, "this option is unknown: check that it does not restrict access"
}
