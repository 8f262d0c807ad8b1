package hooks

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/internal/base/walltime"
	"imroute/node/internal/hooks/sender"
	"imroute/node/webhook"
	"imroute/raftfsm"
)

func (b *Backends) stamped(e webhook.Event) webhook.Event {
	e.Time = walltime.Read(b.now).UTC()
	return e
}

// Connected reports a client whose registration succeeded.
func (b *Backends) Connected(client wire.ClientID, epoch wire.Epoch) {
	if epoch != 0 { // 0: the session was closed during the login
		b.events.Emit(b.stamped(sender.Session(webhook.Connected, b.node(), client, epoch, "")))
	}
}

// Disconnected reports the end of a session that was reported as connected.
func (b *Backends) Disconnected(client wire.ClientID, epoch wire.Epoch, why wire.Code) {
	if epoch != 0 {
		b.events.Emit(b.stamped(sender.Session(webhook.Disconnected, b.node(), client, epoch, why.String())))
	}
}

// Undelivered reports a message to one client that was not delivered.
func (b *Backends) Undelivered(m *wire.Forward, code wire.Code) {
	if code == wire.Delivered || !b.events.Wants(webhook.Undeliverable) {
		return
	}
	to := wire.ClientID{Tenant: m.Tenant, ID: m.To}
	b.events.Emit(b.stamped(sender.Message(b.node(), to, m.From, wire.MessageID{Instance: m.Instance, Counter: m.Counter}, code)))
}

// maxLost bounds the memory for a dead node's clients while the queue of events is full.
const maxLost = 200_000

// Ending prepares to report the clients of an incarnation that the cluster is about to end: their
// routes are void afterwards. Call the returned function once, and say whether the incarnation has
// ended. The clients are then reported in the background.
func (b *Backends) Ending(table *raftfsm.FSM, node wire.NodeID, ends wire.Incarnation) func(ended bool) {
	if !b.events.Wants(webhook.Disconnected) || ends == 0 {
		return func(bool) {}
	}
	name := node.String()
	if row, ok := table.Node(node); ok {
		name = row.Name
	}
	// Grab copies directories only. The end of a lease must not wait for a scan of the table.
	view := table.Grab()
	return func(ended bool) {
		if ended {
			b.events.Go(func(ctx context.Context) { b.reportLost(ctx, view, name, node, ends) })
		}
	}
}

func (b *Backends) reportLost(ctx context.Context, view *raftfsm.View, name string, node wire.NodeID, ended wire.Incarnation) {
	type lost struct {
		client wire.ClientID
		epoch  wire.Epoch
	}
	var all []lost
	more := 0
	for part := range raftfsm.Stripes {
		view.Owned(part, node, ended, func(r raftfsm.Route) {
			if len(all) >= maxLost {
				more++
				return
			}
			all = append(all, lost{r.Client, r.Epoch})
		})
	}
	if more > 0 {
		b.log.Warn("webhook: a dead node had more clients than are reported", "peer", name, "left_out", more)
	}
	for _, l := range all {
		b.events.EmitWait(ctx, b.stamped(sender.Session(webhook.Disconnected, name, l.client, l.epoch, webhook.NodeLost)))
	}
}
