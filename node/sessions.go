package node

import (
	"imroute/mesh/wire"
	"imroute/node/internal/gateway/handler"
	"imroute/node/internal/routing/presence"
)

// newSessions makes the part that serves clients. It needs the coordinator, the policy and the stored
// MQTT sessions.
func (n *Node) newSessions() *handler.Clients {
	return handler.New(n.ctx, handler.Config{
		Self: n.id, Name: n.name, Idle: n.cfg.Idle, CloseWait: closeWait, Addrs: n.Addrs,
		Table: n.fsm, Quorum: n.quorum, Lease: n.lease, Incarnation: n.present.Load, Member: laterParts{n},
		MaxPayload: n.cfg.MaxPayload,
		Policy:     n.policy, Hooks: n.hooks, Backends: n.backends, Accounts: n.accounts,
		Router: n.router, Presence: n.presence, Coordinator: n.keep, Seen: n.seen, Queues: n.stored,
		Registrations: &n.metrics.registrations, Refusals: n.refusals,
	})
}

// laterParts gives sessions the parts that are made after them.
type laterParts struct{ n *Node }

func (p laterParts) Draining() bool { return p.n.member.Draining() }
func (p laterParts) Leaving() bool  { return p.n.member.Leaving() }

// The methods below serve parts that are made before the sessions.

func (n *Node) enterWatch(h presence.Holder, group string, enter func()) *wire.Error {
	return n.sessions.EnterWatch(h, group, enter)
}
