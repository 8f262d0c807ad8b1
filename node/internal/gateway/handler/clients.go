package handler

import (
	"context"
	"iter"
	"sync/atomic"
	"time"

	"imroute/mesh"
	"imroute/mesh/wire"
	"imroute/node/internal/access"
	"imroute/node/internal/access/accounts"
	"imroute/node/internal/base/backoff"
	"imroute/node/internal/cluster"
	"imroute/node/internal/gateway"
	"imroute/node/internal/hooks"
	"imroute/node/internal/hooks/admission"
	"imroute/node/internal/mqtt/persist"
	"imroute/node/internal/routing"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/routing/presence"
	"imroute/node/internal/routing/quorum"
	"imroute/node/internal/store/coordinator"
	"imroute/node/internal/store/lastseen"
	"imroute/node/internal/telemetry/refusal"
	"imroute/raftfsm"
	"imroute/raftfsm/raftgroup"
)

// Config is what Clients work with. Every field but Hooks and Accounts is required.
type Config struct {
	Self      wire.NodeID
	Name      string
	Idle      time.Duration     // after which the gateway closes a silent session
	CloseWait time.Duration     // how long the node waits for its sessions when it closes
	Addrs     func() wire.Addrs // that this node advertises

	MaxPayload  int  // bytes
	KeysInTable bool // login tokens are checked with the cluster's own keys

	Table   *raftfsm.FSM
	Raft    *raftgroup.Store
	Mesh    *mesh.Mesh
	Quorum  *quorum.Client
	Lease   *ownership.Lease
	Owner   *ownership.Owner
	Present *atomic.Pointer[Incarnation] // holds nil while the node is not up
	Member  Member

	Policy   *access.Policy
	Hooks    *admission.Hooks // has the queues in which frames wait for the policy
	Backends *hooks.Backends
	Accounts *accounts.Directory

	Router      *routing.Router
	Presence    *presence.Presence
	Coordinator *coordinator.Coordinator
	Seen        *lastseen.Tracker // nil: nobody notes when users were last seen
	Queues      *persist.Store    // of persistent MQTT sessions

	Registrations *wire.CodeCounts // counts the results of logins
	Refusals      *refusal.Log

	// RecordKind precedes the registration of an id by which a program announces a kind, and may refuse it.
	RecordKind func(ctx context.Context, instance wire.ClientID) *wire.Error
	// Sessions yields those of the gateway.
	Sessions iter.Seq[*gateway.Session]
	// HolderConnected gets the id of each holder's connection. It must not wait.
	HolderConnected func(wire.ClientID)
}

// Member is the node's place in the cluster. *cluster.Member implements it.
type Member interface {
	Draining() bool
	Leaving() bool
	AskToGo(cluster.Client)
}

// Clients serves the sessions of one node. Its methods are safe for concurrent use.
type Clients struct {
	Config
	ctx      context.Context
	listings listings
	reviews  *reviews

	leaseless backoff.Crowd // senders in awaitLease
}

var (
	// The router finds these on a sender.
	_ routing.Session     = (*gateway.Session)(nil)
	_ routing.Hider       = (*gateway.Session)(nil)
	_ routing.Restricted  = (*gateway.Session)(nil)
	_ routing.JobHolder   = (*gateway.Session)(nil)
	_ routing.EarlyCaller = (*gateway.Session)(nil)
)

// New returns Clients whose waits end with ctx.
func New(ctx context.Context, cfg Config) *Clients {
	return &Clients{Config: cfg, ctx: ctx, listings: listings{filters: cfg.Table.Filters}, reviews: newReviews()}
}

// Wait returns when all goroutines have ended. The context given to New must have ended.
func (c *Clients) Wait() { c.reviews.group.Wait() }
