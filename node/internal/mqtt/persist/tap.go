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

// A tap is a persistent session that the cluster holds for itself, one in each tenant with filters. Its queue
// goes to the event webhook. ../DESIGN.md says why it is built as it is.

const (
	// TapClient is the id of a tap's session.
	TapClient = "$webhook"
	// tapShare has a wildcard, so no client can join it.
	tapShare = "+webhook"
	// tapPatience is how long the first publishers of a node wait until the taps have their filters.
	tapPatience = 5 * time.Second
	// tapCopyBytes bounds a tap's messages with QoS 0 that are on their way from this node to the store. Publishes
	// with a higher QoS wait behind them.
	tapCopyBytes = 1 << 20
)

// Taps are those that a node is configured with. The zero value has none.
type Taps struct {
	byTenant map[string]*tap

	unsettled atomic.Int32  // taps that may still lack their filters
	settled   chan struct{} // closed when there are none; nil without taps
	lost      atomic.Uint64 // see TapStats
}

// tap is one tenant's.
type tap struct {
	client wire.ClientID
	rows   filter.Set[string] // of its shares, by filter; fixed
	settle func()             // may be repeated

	copying atomic.Int64             // bytes
	head    atomic.Pointer[TapStats] // nil: another node holds the session
	problem atomic.Pointer[string]
}

// NewTaps takes valid filters by tenant.
func NewTaps(filters map[string][]string) *Taps {
	all := &Taps{byTenant: map[string]*tap{}}
	for tenant, list := range filters {
		t := &tap{client: wire.ClientID{Tenant: tenant, ID: TapClient}}
		for _, f := range list {
			t.rows.Put(f, filter.Row(tenant, new(tapSubscription(f)).Text()).Name)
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

func tapSubscription(f string) mqttmsg.Subscription {
	return mqttmsg.Subscription{Filter: f, Share: tapShare, QoS: 1}
}

// matching returns the rows of the shares through which a tap gets a topic.
func (all *Taps) matching(tenant, topic string) (rows []string) {
	t := all.byTenant[tenant]
	if t == nil {
		return nil
	}
	for _, row := range t.rows.Matching(topic) {
		rows = append(rows, row)
	}
	return rows
}

// AwaitTaps returns once the taps have this node's filters, so that they miss no publish. It waits only in the
// first seconds of a node.
func (st *Store) AwaitTaps(ctx context.Context) {
	if all := st.cfg.Taps; all.unsettled.Load() > 0 {
		select {
		case <-all.settled:
		case <-ctx.Done():
		}
	}
}

// TapLive is Tap for a publish that the router is about to get. f is valid only during the call.
func (st *Store) TapLive(f *wire.Forward) {
	if f.Ack != wire.AckNone || st.cfg.Taps.settled == nil {
		return
	}
	rows := st.cfg.Taps.matching(f.Tenant, f.To)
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

// Tap queues a copy of a message with QoS 0 for the tap that matches, and for nobody else. Other messages enter
// that queue by themselves. The policy must have allowed m. Tap does not block, and does not keep m.
func (st *Store) Tap(tenant string, m *mqttmsg.Message) { st.tapFrom(tenant, m, 0) }

// tapFrom is Tap with a Publication.Epoch, so the fence that shuts out a message shuts out its copy too.
func (st *Store) tapFrom(tenant string, m *mqttmsg.Message, epoch wire.Epoch) {
	if m.QoS > 0 {
		return
	}
	if rows := st.cfg.Taps.matching(tenant, m.Topic); len(rows) > 0 {
		st.copyTo(rows, tenant, m, epoch)
	}
}

// copyTo gives up a copy rather than slow its publisher down.
func (st *Store) copyTo(rows []string, tenant string, m *mqttmsg.Message, epoch wire.Epoch) {
	all, cost := st.cfg.Taps, int64(messageCost+m.Size())
	t := all.byTenant[tenant]
	done := func(_ Published, why *wire.Error) {
		t.copying.Add(-cost)
		if why != nil {
			all.lost.Add(1)
			st.log.Write(slog.LevelWarn, "tap copy", "the webhook may miss MQTT messages with QoS 0", "err", why)
		}
	}
	if before := t.copying.Add(cost) - cost; before > tapCopyBytes {
		done(Published{}, errTapBehind)
		return
	}
	copied, _ := mqttmsg.Decode(m.Append(make([]byte, 0, m.Size()))) // it shares no memory with m
	copied.QoS, copied.At = 1, 0
	p := &Publisher{fenced: true} // only the original may raise a fence
	st.Publish(p, Publication{Tenant: tenant, Message: copied, Epoch: epoch, Only: rows}, done)
}

var errTapBehind = wire.Errorf(wire.Overloaded, "they come faster than the store writes")

// TapStats describes the taps. Only the node that holds a session counts its queue.
type TapStats struct {
	Queued  uint64
	Dropped uint64 // by full queues, in the whole life of the sessions
	Lost    uint64 // messages with QoS 0 that this node could not bring to the store
}

// TapStats returns the sums over all tenants. It does not block.
func (st *Store) TapStats() TapStats {
	sum := TapStats{Lost: st.cfg.Taps.lost.Load()}
	for _, t := range st.cfg.Taps.byTenant {
		if one := t.head.Load(); one != nil {
			sum.Queued, sum.Dropped = sum.Queued+one.Queued, sum.Dropped+one.Dropped
		}
	}
	return sum
}

// TapProblems returns what an operator must know, in no order.
func (st *Store) TapProblems() (problems []string) {
	for _, t := range st.cfg.Taps.byTenant {
		if text := t.problem.Load(); text != nil {
			problems = append(problems, *text)
		}
	}
	return problems
}
