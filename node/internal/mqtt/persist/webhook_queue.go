package persist

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/filter"
	"imroute/node/internal/base/mqttmsg"
)

// A webhook queue is a persistent session that the cluster holds for itself, one in each tenant with filters. Its queue
// goes to the event webhook. ../DESIGN.md says why it is built as it is.

const (
	// WebhookQueueClient is the id of a webhook queue's session.
	WebhookQueueClient = "$webhook"
	// webhookQueueShare has a wildcard, so no client can join it.
	webhookQueueShare = "+webhook"
	// webhookQueueTimeout is how long the first publishers of a node wait until the webhook queues have their filters.
	webhookQueueTimeout = 5 * time.Second
	// webhookQueueCopyBytes bounds a webhook queue's messages with QoS 0 that are on their way from this node to the store. Publishes
	// with a higher QoS wait behind them.
	webhookQueueCopyBytes = 1 << 20
)

// WebhookQueues are those that a node is configured with. The zero value has none.
type WebhookQueues struct {
	byTenant map[string]*webhookQueue

	unsettled atomic.Int32  // webhook queues that may still lack their filters
	settled   chan struct{} // closed when there are none; nil without webhook queues
	lost      atomic.Uint64 // see WebhookQueueStats
}

// webhookQueue is one tenant's.
type webhookQueue struct {
	client wire.ClientID
	rows   filter.Set[string] // of its shares, by filter; fixed
	settle func()             // may be repeated

	copying atomic.Int64                      // bytes
	head    atomic.Pointer[WebhookQueueStats] // nil: another node holds the session
	problem atomic.Pointer[string]
}

// NewWebhookQueues takes valid filters by tenant.
func NewWebhookQueues(filters map[string][]string) *WebhookQueues {
	all := &WebhookQueues{byTenant: map[string]*webhookQueue{}}
	for tenant, list := range filters {
		t := &webhookQueue{client: wire.ClientID{Tenant: tenant, ID: WebhookQueueClient}}
		for _, f := range list {
			t.rows.Put(f, filter.Row(tenant, new(webhookQueueSubscription(f)).Text()).Name)
		}
		t.settle = sync.OnceFunc(func() {
			if all.unsettled.Add(-1) == 0 {
				close(all.settled)
			}
		})
		all.byTenant[tenant] = t
	}
	if len(filters) > 0 {
		all.unsettled.Store(int32(len(filters)))
		all.settled = make(chan struct{})
	}
	return all
}

func webhookQueueSubscription(f string) mqttmsg.Subscription {
	return mqttmsg.Subscription{Filter: f, Share: webhookQueueShare, QoS: 1}
}

// matching returns the rows of the shares through which a webhook queue gets a topic.
func (all *WebhookQueues) matching(tenant, topic string) (rows []string) {
	t := all.byTenant[tenant]
	if t == nil {
		return nil
	}
	for _, row := range t.rows.Matching(topic) {
		rows = append(rows, row)
	}
	return rows
}

// AwaitWebhookQueues returns once the webhook queues have this node's filters, so that they miss no publish. It waits only in the
// first seconds of a node.
func (st *Store) AwaitWebhookQueues(ctx context.Context) {
	if all := st.cfg.WebhookQueues; all.unsettled.Load() > 0 {
		select {
		case <-all.settled:
		case <-ctx.Done():
		}
	}
}

// QueueLiveForWebhook is QueueForWebhook for a publish that the router is about to get. f is valid only during the call.
func (st *Store) QueueLiveForWebhook(f *wire.Forward) {
	if f.Ack != wire.AckNone || st.cfg.WebhookQueues.settled == nil {
		return
	}
	rows := st.cfg.WebhookQueues.matching(f.Tenant, f.To)
	if len(rows) == 0 {
		return
	}
	m, err := mqttmsg.Decode(f.Props)
	if err != nil { // this node has encoded them
		return
	}
	m.Topic, m.From, m.Payload = f.To, f.From, f.Payload
	st.copyTo(rows, f.Tenant, m, 0)
}

// QueueForWebhook queues a copy of a message with QoS 0 for the webhook queue that matches, and for nobody else. Other messages enter
// that queue by themselves. The policy must have allowed m. QueueForWebhook does not block, and does not keep m.
func (st *Store) QueueForWebhook(tenant string, m *mqttmsg.Message) {
	st.queueForWebhookFrom(tenant, m, 0)
}

// queueForWebhookFrom is QueueForWebhook with a Publication.Epoch, so the fence that shuts out a message shuts out its copy too.
func (st *Store) queueForWebhookFrom(tenant string, m *mqttmsg.Message, epoch wire.Epoch) {
	if m.QoS > 0 {
		return
	}
	if rows := st.cfg.WebhookQueues.matching(tenant, m.Topic); len(rows) > 0 {
		st.copyTo(rows, tenant, m, epoch)
	}
}

// copyTo gives up a copy rather than slow its publisher down.
func (st *Store) copyTo(rows []string, tenant string, m *mqttmsg.Message, epoch wire.Epoch) {
	all, cost := st.cfg.WebhookQueues, int64(messageCost+m.Size())
	t := all.byTenant[tenant]
	done := func(_ Published, why *wire.Error) {
		t.copying.Add(-cost)
		if why != nil {
			all.lost.Add(1)
			st.log.Write(slog.LevelWarn, "tap copy", "the webhook may miss MQTT messages with QoS 0", "err", why)
		}
	}
	if before := t.copying.Add(cost) - cost; before > webhookQueueCopyBytes {
		done(Published{}, errWebhookQueueBehind)
		return
	}
	copied, _ := mqttmsg.Decode(m.Append(make([]byte, 0, m.Size()))) // it shares no memory with m
	copied.QoS, copied.At = 1, 0
	p := &Publisher{fenced: true} // only the original may raise a fence
	st.Publish(p, Publication{Tenant: tenant, Message: copied, Epoch: epoch, Only: rows}, done)
}

var errWebhookQueueBehind = wire.Errorf(wire.Overloaded, "they come faster than the store writes")

// WebhookQueueStats describes the webhook queues. Only the node that holds a session counts its queue.
type WebhookQueueStats struct {
	Queued  uint64
	Dropped uint64 // by full queues, in the whole life of the sessions
	Lost    uint64 // messages with QoS 0 that this node could not bring to the store
}

// WebhookQueueStats returns the sums over all tenants. It does not block.
func (st *Store) WebhookQueueStats() WebhookQueueStats {
	sum := WebhookQueueStats{Lost: st.cfg.WebhookQueues.lost.Load()}
	for _, t := range st.cfg.WebhookQueues.byTenant {
		if one := t.head.Load(); one != nil {
			sum.Queued, sum.Dropped = sum.Queued+one.Queued, sum.Dropped+one.Dropped
		}
	}
	return sum
}

// WebhookQueueProblems returns what an operator must know, in no order.
func (st *Store) WebhookQueueProblems() (problems []string) {
	for _, t := range st.cfg.WebhookQueues.byTenant {
		if text := t.problem.Load(); text != nil {
			problems = append(problems, *text)
		}
	}
	return problems
}
