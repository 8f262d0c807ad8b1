package node

import (
	"cmp"

	"imroute/node/internal/mqtt/backends"
	"imroute/node/internal/mqtt/stored"
)

// newTaps returns the sessions that queue MQTT messages for the webhook.
func newTaps(cfg *Webhook) (*stored.Taps, error) {
	filters, err := backends.ParseTopics(cfg.Topics)
	return stored.NewTaps(filters), err
}

// runTaps makes this node post those messages whenever no other node does.
func (n *Node) runTaps() {
	limit := cmp.Or(n.cfg.Webhook.QueueBytes, n.cfg.MQTTOptions.QueueBytes, stored.DefaultQueueBytes)
	n.stored.RunTaps(&backends.Webhook{
		Sender: n.backends.Sender(), Node: n.name, Limit: int64(limit), Quotas: n.ops.StoreQuotas, Now: n.wall.Now,
	})
}
