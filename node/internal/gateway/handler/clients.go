package handler

import (
	"context"
	"math/rand/v2"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/access"
	"imroute/node/internal/access/accounts"
	"imroute/node/internal/base/backoff"
	"imroute/node/internal/base/clock"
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
	transports "imroute/node/internal/transport"
	"imroute/raftfsm"
)

// Config is what Clients work with. Every field but Hooks and Accounts is required.
type Config struct {
	Self      wire.NodeID
	Name      string
	Idle      time.Duration     // after which the gateway closes a silent session
	CloseWait time.Duration     // how long the node waits for its sessions when it closes
	Addrs     func() wire.Addrs // that this node advertises

	MaxPayload int // bytes

	Table       *raftfsm.FSM
	Quorum      *quorum.Client
	Lease       *ownership.Lease
	Incarnation func() *Incarnation // the present incarnation; nil: the node is not up
	Member      Member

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
}

// Member is the node's place in the cluster. *cluster.Member implements it.
type Member interface {
	Draining() bool
	Leaving() bool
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
	// The parts find these on a holder or a sender.
	_ routing.Session     = (*gateway.Session)(nil)
	_ routing.Hider       = (*gateway.Session)(nil)
	_ routing.Restricted  = (*gateway.Session)(nil)
	_ coordinator.Session = (*gateway.Session)(nil)
)

// New returns Clients whose waits end with ctx.
func New(ctx context.Context, cfg Config) *Clients {
	return &Clients{Config: cfg, ctx: ctx, listings: listings{filters: cfg.Table.Filters}, reviews: newReviews()}
}

// Wait returns when all goroutines have ended. The context given to New must have ended.
func (c *Clients) Wait() { c.reviews.group.Wait() }

func (c *Clients) LeaseLeft() time.Duration { return c.Lease.Left(clock.Now()) }

func (c *Clients) NodeName() string { return c.Name }

// Alternatives returns the other nodes that take clients. The order is random, so that these nodes
// share the load.
func (c *Clients) Alternatives(transport string) (addrs []string) {
	for _, node := range c.Table.Nodes() {
		if node.ID == c.Self || node.State != raftfsm.Up {
			continue
		}
		if addr := transports.AddrOf(node.Addrs, transport); addr != "" {
			addrs = append(addrs, addr)
		}
	}
	rand.Shuffle(len(addrs), func(i, j int) { addrs[i], addrs[j] = addrs[j], addrs[i] })
	return addrs
}

// Advertised returns this node's own address for the welcome of a client.
func (c *Clients) Advertised(transport string) string {
	switch transport {
	case transports.TCP:
		return c.Addrs().ClientTCP
	case transports.WS:
		return c.Addrs().ClientWS
	}
	return ""
}
