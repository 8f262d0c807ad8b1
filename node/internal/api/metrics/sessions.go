package metrics

import (
	"context"
	"time"

	"imroute/node/internal/mqtt/persist"
	"imroute/node/internal/store/mqttstate"
)

// storedWait limits what a scrape waits for the store.
const storedWait = time.Second

// stored has what the store keeps for MQTT. The numbers are those of the cluster, so only the writer
// reports them, and their sum over all nodes is right.
func (p *Parts) stored(v *Values) {
	var st mqttstate.Stats
	if p.Stored != nil && p.Coordinator.Status().Writes {
		ctx, cancel := context.WithTimeout(context.Background(), storedWait)
		defer cancel()
		st, _ = p.Stored.Stats(ctx) // the store's own metrics show a failure
	}
	Gauge(v, "imroute_mqtt_stored_sessions", "MQTT sessions of the cluster that are persistent or have a will; 0 except on the writer.", st.Sessions)
	Gauge(v, "imroute_mqtt_stored_messages", "MQTT messages of the cluster that are queued or retained; 0 except on the writer.", st.Messages)
	Gauge(v, "imroute_mqtt_retained_messages", "Retained MQTT messages of the cluster; 0 except on the writer.", st.Retained)
	Gauge(v, "imroute_mqtt_queue_drops", "Messages that the full queues of persistent MQTT sessions have ever dropped; 0 except on the writer.", st.Dropped)

	var taps persist.WebhookQueueStats
	if p.Stored != nil {
		taps = p.Stored.WebhookQueueStats()
	}
	Gauge(v, "imroute_webhook_publish_lag",
		"MQTT messages that wait in the store for the webhook; 0 except on the node that posts them.", taps.Queued)
	Gauge(v, "imroute_webhook_publish_drops",
		"MQTT messages that the webhook's full queue has ever dropped; 0 except on the node that posts them.", taps.Dropped)
	Counter(v, "imroute_webhook_publish_lost_total",
		"MQTT messages with QoS 0 that this node could not bring to the webhook's queue.", taps.Lost)
}
