package metrics

import (
	"imroute/node/internal/telemetry/refusal"
)

// refusals has what this node has refused its clients. The gateway counts logins and the ends of sessions.
func (p *Parts) refusals(v *Values) {
	count := p.Gateway.Refusals().Counts
	CounterBy(v, "imroute_refused_connections_total",
		"Connections to the WebSocket port that were refused before their login, by reason.", "reason", count(refusal.Connection))
	CounterBy(v, "imroute_refused_messages_total",
		"Messages of clients and back ends that were refused, by reason.", "reason", count(refusal.Message))
	CounterBy(v, "imroute_refused_wills_total",
		"Wills of MQTT clients that were refused, by reason.", "reason", count(refusal.Will))
	CounterBy(v, "imroute_refused_subscriptions_total",
		"MQTT subscriptions that were refused, and memberships that the node ended, by reason.", "reason", count(refusal.Subscription))
	CounterBy(v, "imroute_refused_requests_total",
		"Other requests of clients that were refused, such as joins, watches and renewals, by reason.", "reason", count(refusal.Request))
	CounterBy(v, "imroute_refused_deliveries_total",
		"Messages that were withheld from a client, by reason.", "reason", count(refusal.Delivery))
}
