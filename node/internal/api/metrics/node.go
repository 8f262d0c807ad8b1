package metrics

import (
	"fmt"

	"github.com/prometheus/client_golang/prometheus"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/api"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/hooks"
	"imroute/node/internal/hooks/admission"
	"imroute/node/internal/routing/leader"
	"imroute/node/internal/routing/presence"
	"imroute/node/internal/routing/replay"
	"imroute/node/internal/transport"
)

// Parts are what is observed. Every field but Hooks is required.
type Parts struct {
	*api.Service
	Presence *presence.Presence
	Backends *hooks.Backends
	Hooks    *admission.Hooks // nil: the node has none
	Lead     *leader.Leader

	Registrations *wire.CodeCounts
	Replays       *replay.Stats
	Figures       Figures
	Program       prometheus.Collector // of the handlers in the program around the node
}

// Figures are those that the node gathers itself.
type Figures interface {
	// AdminRefused counts the refused calls of the HTTP API.
	AdminRefused() uint64
	Upkeep() Upkeep
}

// ForNode makes the values of a node readable for Prometheus.
func ForNode(p Parts) (*Metrics, error) {
	m := New(func(v *Values) {
		p.clients(v)
		p.refusals(v)
		p.messages(v)
		p.replays(v)
		p.hooks(v)
		p.cluster(v)
		p.quorum(v)
		p.upkeep(v)
		p.history(v)
		p.stored(v)
		p.kinds(v)
	})
	m.collectors = append(m.collectors, p.Program)
	return m, m.Register()
}

func (p *Parts) clients(v *Values) {
	GaugeBy(v, "imroute_build_info", "1 for the version of this program.", "version", map[string]int{p.Build.Version: 1})
	sessions, table, owner, watch := p.Gateway.Stats(), p.Table.Stats(), p.Owner.Stats(), p.Presence.Stats()
	transports, holders := p.transports()
	Gauge(v, "imroute_sessions", "Open client sessions of this node.", p.Gateway.Count())
	GaugeBy(v, "imroute_transport_sessions",
		"Open client sessions of this node, by transport: tcp, ws, mqtt, mqtt-ws, program or slot.", "transport", transports)
	Gauge(v, "imroute_slot_holders", "Connections of this node that have logged in with slots.", holders)
	CounterBy(v, "imroute_registrations_total", "Answered registrations of this node, by result.", "result", p.Registrations.Read())
	CounterBy(v, "imroute_logins_total", "Logins at this node, by result.", "result", sessions.Logins.Read())
	CounterBy(v, "imroute_closes_total", "Sessions of this node that ended, by reason.", "reason", sessions.Closes.Read())
	CounterBy(v, "imroute_drops_total",
		"Messages, answers and connections of clients that this node did not take or did not write, by reason.", "reason", sessions.Drops())
	Counter(v, "imroute_held_up_total", "How often the node stopped reading from a client until the client had read its answers.", sessions.HeldUp.Load())
	Counter(v, "imroute_paced_total", "How often the node delayed new clients because the processor was busy.", sessions.Paced.Load())
	shedding := 0
	if p.Gateway.Shedding() {
		shedding = 1
	}
	Gauge(v, "imroute_shedding", "1 while this node keeps clients waiting or turns them away, because it has more work than it can do.", shedding)
	Counter(v, "imroute_admin_refused_total", "Calls of the admin API without a valid token, or without the right.", p.Figures.AdminRefused())
	Counter(v, "imroute_login_webhook_failures_total", "Logins that were refused because the login webhook gave no usable answer.", p.Backends.LoginFailures())
	Gauge(v, "imroute_routes", "Live routes in this node's table.", table.Routes)
	Gauge(v, "imroute_routes_void", "Void routes in this node's table that are not reclaimed yet.", table.Void)
	Gauge(v, "imroute_table_bytes", "Memory of this node's table.", table.Bytes)
	Counter(v, "imroute_takeovers_total", "Logins that took a client over from another node.", owner.Takeovers.Load())
	Counter(v, "imroute_takeovers_refused_total", "Logins refused because their client id had been taken over too often.", owner.RefusedTakeovers.Load())
	Counter(v, "imroute_route_checks_total", "Comparisons of this node's sessions with its rows in the table.", owner.Checks.Load())
	CounterBy(v, "imroute_route_repairs_total", "Differences between sessions and rows that were repaired.", "kind",
		map[string]uint64{admin.RowWithoutSession: owner.RepairedRows.Load(), admin.SessionWithoutRow: owner.RepairedHolders.Load()})
	Gauge(v, "imroute_presence_watched", "Client ids that sessions of this node watch.", watch.Watched.Load())
	Counter(v, "imroute_presence_states_total", "Presence states sent to watchers on this node.", watch.Told.Load())
	Counter(v, "imroute_presence_late_total", "Presence states that had to wait because their watcher did not keep up.", watch.Delayed.Load())
}

// transports counts the sessions of each transport, and the connections with slots.
func (p *Parts) transports() (counts map[string]int, holders int) {
	counts = map[string]int{transport.TCP: 0, transport.WS: 0}
	for s := range p.Gateway.Sessions {
		counts[s.Transport()]++
		if _, ok := s.Slots(); ok {
			holders++
		}
	}
	return counts, holders
}

func (p *Parts) messages(v *Values) {
	router, topics, events := p.Router.Stats(), p.Host.Topics().Stats(), p.Backends.Events()
	CounterBy(v, "imroute_sends_total", "Messages sent by clients and API of this node, by result.", "result", router.Outcomes.Read())
	HistogramBy(v, "imroute_delivery_seconds",
		"Time from a message to one client to its outcome, by result. Only messages whose sender wants the outcome count.", "result", router.Took.Read())
	CounterBy(v, "imroute_nacks_total", "Messages of peers that this node refused, by reason.", "reason", router.Refusals.Read())
	Gauge(v, "imroute_topics", "Groups, services, filters and shared subscriptions with members on this node.", topics.Topics)
	Gauge(v, "imroute_memberships", "Memberships of this node's sessions in groups and services, and their subscriptions.", topics.Memberships)
	Gauge(v, "imroute_fanout_queue_bytes", "Broadcasts that wait to be handed to sessions of this node.", p.Router.FanoutBytes())
	Counter(v, "imroute_fanout_messages_total", "Broadcasts that this node took.", router.FanoutArrived.Load())
	Counter(v, "imroute_fanout_deliveries_total", "Broadcasts that sessions of this node took, counted for each session.", router.FanoutReached.Load())
	Counter(v, "imroute_fanout_refused_total", "Broadcasts that this node refused because too many were waiting.", router.FanoutRefused.Load())
	Counter(v, "imroute_service_requests_total", "Requests that an instance of a service on this node took.", router.RequestsTaken.Load())
	Counter(v, "imroute_service_refused_total", "Requests that no instance of a service on this node could take.", router.RequestsRefused.Load())
	Counter(v, "imroute_mqtt_published_total", "Messages that this node published for MQTT clients, wills included.", router.Published.Load())
	CounterBy(v, "imroute_mqtt_shared_total", "Messages from this node to shared subscriptions with connected members, by whether a member took them.", "result",
		map[string]uint64{"taken": router.SharedTaken.Load(), "refused": router.SharedRefused.Load()})
	Gauge(v, "imroute_webhook_queue", "Events that wait for the webhook.", events.Queued)
	Counter(v, "imroute_webhook_delivered_total", "Events that the webhook took.", events.Delivered)
	Counter(v, "imroute_webhook_failures_total", "Requests to the webhook that failed and are retried.", events.Failures)
	CounterBy(v, "imroute_webhook_dropped_total", "Events that never reached the webhook, by reason.", "reason",
		map[string]uint64{"overflow": events.Overflow, "refused": events.Refused})
}

func (p *Parts) replays(v *Values) {
	st := p.Replays
	Counter(v, "imroute_replays_total", "Sessions of this node that have fetched the replay list of their client's former session.", st.Replays.Load())
	Counter(v, "imroute_replayed_messages_total", "Broadcasts, live or stored, in those replay lists.", st.Messages.Load())
	Counter(v, "imroute_gaps_total", "How often this node has reported to a resuming client that messages may be missing.", st.Gaps.Load())
	Gauge(v, "imroute_replay_lists", "Ended sessions for which this node collects live broadcasts.", st.Absent.Load())
	Gauge(v, "imroute_replay_bytes",
		"Memory of replay lists, their live and stored messages, and replays in progress, which --resume-memory limits.", st.Bytes.Load())
}

func (p *Parts) cluster(v *Values) {
	GaugeBy(v, "imroute_cluster_info", "1 for the id of this node's cluster.", "raft_cluster",
		map[string]int{fmt.Sprintf("%016x", p.Secrets.Identity().Cluster): 1})
	queued, sent, received, up := map[string]int{}, map[string]uint64{}, map[string]uint64{}, 0
	for _, peer := range p.Mesh.Peers() {
		name := p.Table.NameOf(peer.ID)
		for _, l := range peer.Lanes {
			queued[name] += l.QueuedBytes
		}
		sent[name], received[name] = peer.Traffic.Sent, peer.Traffic.Received
		if peer.DataUp {
			up++
		}
	}
	GaugeBy(v, "imroute_lane_queue_bytes", "Bytes waiting to be sent to a peer or to be acknowledged by it.", "peer", queued)
	CounterBy(v, "imroute_mesh_sent_bytes_total", "Bytes of packets sent to a peer.", "peer", sent)
	CounterBy(v, "imroute_mesh_received_bytes_total", "Bytes of packets received from a peer.", "peer", received)
	Gauge(v, "imroute_peers_up", "Peers with a data connection to this node.", up)
	Gauge(v, "imroute_problems", "Problems of this node that `imctl cluster health` lists with their remedies.", len(p.Host.Problems()))
	raft := p.Store.Stats()
	states := map[string]int{"follower": 0, "candidate": 0, "leader": 0, "shutdown": 0}
	states[api.RaftState(raft)] = 1
	GaugeBy(v, "imroute_raft_state", "1 for the present Raft state of this node.", "state", states)
	applied := p.Table.Applied() // before the commit index, which is never lower
	committed := p.Store.CommitIndex()
	Gauge(v, "imroute_raft_term", "Raft's term as this node knows it.", p.Store.Term())
	Gauge(v, "imroute_raft_commit_index", "The commit index as this node knows it.", committed)
	Gauge(v, "imroute_raft_applied_index", "The last entry that this node's table has applied.", applied)
	Gauge(v, "imroute_apply_lag", "Entries committed but not applied yet.", committed-min(applied, committed))
	Gauge(v, "imroute_lease_left_seconds", "Time left of this node's lease; negative once it is over.", p.Lease.Left(clock.Now()).Seconds())
	Counter(v, "imroute_quiet_seconds_total", "Time this node has spent without a lease.", p.Owner.Stats().Quiet().Seconds())
	Counter(v, "imroute_refused_grants_total", "Lease renewals that this node refused as leader.", p.Lead.Stats().RefusedGrants.Load())
	Counter(v, "imroute_expiries_total", "Incarnations that this node proposed to end as leader.", p.Lead.Stats().Expiries.Load())
	CounterBy(v, "imroute_discovery_rejected_total", "Announcements on the LAN that were ignored.", "reason", p.Secrets.RejectedAnnouncements())
	foreign := map[uint64]bool{} // clusters on the LAN that have this one's name and secret
	for _, other := range p.Secrets.Foreign() {
		foreign[other.Cluster] = true
	}
	Gauge(v, "imroute_discovery_foreign_clusters", "Other clusters that announce themselves under this one's name and secret; "+
		"more than 0 means that the network was split when they were bootstrapped.", len(foreign))
	free, _ := p.Host.FreeDisk()
	Gauge(v, "imroute_free_disk_bytes", "Free space on the disk of the data folder.", free)
	Gauge(v, "imroute_store_bytes", "Size of the Raft store.", raft.StoreBytes)
	Histogram(v, "imroute_fsync_seconds", "Time of each write to the Raft store, its fsync included.", raft.Fsync)
}

// history has the stored conversations. All values are 0 on a node without a copy.
func (p *Parts) history(v *Values) {
	st := p.Coordinator.Status()
	Gauge(v, "imroute_history_votes", "1 if this node's replica counts for the majority that must store each message.", map[bool]float64{true: 1}[st.Votes])
	Gauge(v, "imroute_history_writes", "1 if this node is the writer of the stored conversations.", map[bool]float64{true: 1}[st.Writes])
	Gauge(v, "imroute_history_changes", "Changes in this node's replica of the stored conversations.", st.Changes)
	Gauge(v, "imroute_history_lag", "Changes that the sessions of this node have received and its replica has not.", st.Lag)
	Gauge(v, "imroute_history_bytes", "Size of this node's replica of the stored conversations.", st.Bytes)
	Gauge(v, "imroute_history_fsync_p99_seconds",
		"99th percentile of the time that a durable write to the log of stored conversations took, since the start.", st.Fsync.Seconds())
	Gauge(v, "imroute_history_waiting", "Messages of this node's clients that wait until they are stored.", st.Waiting)
	Gauge(v, "imroute_history_set_aside",
		"Stored messages that have failed too often and wait for an operator, up to 10,000. Only the writer counts them.", st.SetAside)
}
