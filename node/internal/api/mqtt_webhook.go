package api

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/filter"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/hooks/sender"
	"imroute/node/internal/mqtt/packet"
	"imroute/node/internal/mqtt/persist"
	"imroute/node/webhook"
)

// tenantPrefix begins a filter of another tenant than the default one: $tenant/NAME/FILTER.
const tenantPrefix = "$tenant/"

// Limits of the filters for the webhook. One reply of the store has them all.
const (
	maxWebhookTopics = 1000
	maxFilterBytes   = 1 << 10
)

// ParseWebhookTopics returns the filters of --webhook-topics by tenant.
func ParseWebhookTopics(topics []string) (map[string][]string, error) {
	if len(topics) > maxWebhookTopics {
		return nil, fmt.Errorf("webhook-topics has %d filters: at most %d", len(topics), maxWebhookTopics)
	}
	byTenant := map[string][]string{}
	for _, text := range topics {
		tenant, f := "", text
		if rest, found := strings.CutPrefix(text, tenantPrefix); found {
			tenant, f, _ = strings.Cut(rest, "/")
		}
		if err := checkWebhookTopic(tenant, f); err != nil {
			return nil, fmt.Errorf("webhook-topics has %.64q: %w", text, err)
		}
		byTenant[tenant] = append(byTenant[tenant], f)
	}
	return byTenant, nil
}

func checkWebhookTopic(tenant, f string) error {
	if err := cmp.Or(wire.ClientID{Tenant: tenant, ID: persist.WebhookQueueClient}.Validate(), packet.CheckFilter(f)); err != nil {
		return err
	}
	first, _, _ := strings.Cut(f, "/")
	switch {
	case packet.HasWildcard(tenant):
		return fmt.Errorf("name each tenant, as in %sacme/sensors/#", tenantPrefix)
	case first == "$share", first == "$u", first == "$presence", first == "$SYS":
		return fmt.Errorf("the webhook gets only what clients publish to topics, and nothing of %s/", first)
	case len(f) > maxFilterBytes, len(filter.ShapeOf(f)) > filter.MaxLevels:
		return fmt.Errorf("a filter has at most %d bytes and %d levels", maxFilterBytes, filter.MaxLevels)
	}
	return nil
}

// MQTTWebhook posts queued MQTT messages as events. It implements persist.WebhookConsumer.
type MQTTWebhook struct {
	Service *Service
	Sender  *sender.Sender
	Limit   int64 // of each queue, in bytes
}

// QueueBytes leaves half of a tenant's quota to its clients. A full quota would refuse their messages.
func (w *MQTTWebhook) QueueBytes(ctx context.Context, tenant string) (int64, error) {
	quotas, err := w.Service.StoreQuotas(ctx)
	quota := quotas.MaxBytes
	for _, t := range quotas.Tenants {
		if t.Tenant == tenant {
			quota = t.MaxBytes
		}
	}
	if err != nil || quota == 0 {
		return w.Limit, err
	}
	return min(w.Limit, max(int64(quota/2), 1)), nil
}

func (w *MQTTWebhook) Consume(ctx context.Context, tenant string, q *persist.WebhookReader) {
	next := func(ctx context.Context, most int) (events []webhook.Event) {
		for _, m := range q.Next(ctx, most) {
			events = append(events, w.event(tenant, m))
		}
		return events
	}
	w.Sender.Stream(ctx, next, q.Taken)
}

func (w *MQTTWebhook) event(tenant string, m *mqttmsg.Message) webhook.Event {
	now := w.Service.now().UTC()
	e := webhook.Event{
		ID: fmt.Sprintf("%s-%d", webhook.Publish, m.At), Event: webhook.Publish, Time: time.UnixMicro(int64(m.At)).UTC(),
		Node: w.Service.Name, Client: m.From, Tenant: tenant,
		Publish: &admin.PublishedMessage{Topic: m.Topic, Retain: m.Retain, Properties: propertiesOf(m, now)},
	}
	if e.Time.Sub(now) > time.Minute { // positions never fall, even if the clocks were ahead
		e.Time = now
	}
	e.Publish.SetPayload(m.Payload)
	if m.Sender != 0 { // the positions of conversations are counted apart, and do not follow the time
		e.ID, e.Time = e.ID+"-kept", now
	}
	return e
}
