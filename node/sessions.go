package node

import (
	"imroute/node/internal/gateway"
	"imroute/node/internal/gateway/handler"
)

// newSessions makes the part that serves clients. It needs the coordinator, the policy and the stored
// MQTT sessions.
func (n *Node) newSessions() *handler.Clients {
	return handler.New(n.ctx, handler.Config{
		Self: n.id, Name: n.name, Idle: n.cfg.Idle, CloseWait: closeWait, Addrs: n.Addrs,
		Table: n.fsm, Raft: n.store, Mesh: n.mesh, Quorum: n.quorum, Lease: n.lease, Owner: n.own, Present: &n.present, Member: n.member,
		MaxPayload: n.cfg.MaxPayload, KeysInTable: n.cfg.ClientKeys+n.cfg.ClientJWKS == "",
		Policy: n.policy, Hooks: n.hooks, Backends: n.backends, Accounts: n.accounts,
		Router: n.router, Presence: n.presence, Coordinator: n.keep, Seen: n.seen, Queues: n.stored,
		Registrations: &n.metrics.registrations, Refusals: n.refusals,
		RecordKind: n.recordKind, HolderConnected: n.noteHolder,
		Sessions: func(yield func(*gateway.Session) bool) { n.gateway.Sessions(yield) },
	})
}
