// Package program is how a node or a guest calls the inner parts of packages hold and guest, which export only what users
// call. Those two packages hand over their constructors when they are initialised.
package program

import (
	"context"
	"iter"
	"net"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/hold"
	"imroute/node/internal/routing/ondemand"
	"imroute/node/internal/wiring"
)

// Program holds the ids of one node or guest. Type program of package hold implements it, and describes its methods.
type Program interface {
	// The calls of users, which Node and Guest forward.
	hold.IDs
	Declare(ctx context.Context, k hold.Kind) error
	Transport() http.RoundTripper
	List(ctx context.Context, prefix string) iter.Seq2[hold.Holder, error]
	Watch(ctx context.Context, prefix string, report func(hold.Event)) error
	MessageStatus(ctx context.Context, to, key string) (client.MessageStatus, error)
	CancelMessage(ctx context.Context, to, key string) error
	Handlers() hold.HandlerStats
	Kinds() map[string]hold.KindStats
	Metrics() prometheus.Collector
	Unfinished() (ids []string)

	// Running, moving and stopping.
	Run(ctx context.Context)
	LeaseLeft() time.Duration
	HoldsConns() bool
	Move() wiring.Departure
	Drain(ctx context.Context)
	StepDown(ctx context.Context) (wait func())
	WaitsForWork(id wire.ClientID, left time.Duration) bool
	Shutdown(ctx context.Context)

	// Kinds and the routing table.
	Announce(ctx context.Context, in ondemand.Instance) error
	Registry() wiring.Registry

	// Streams.
	DialAt(ctx context.Context, at wire.NodeID, req []byte) (net.Conn, error)
	Take(req []byte) (func(net.Conn), error)
	TrackForGuest(ended context.Context)
	AwaitStreams(ctx context.Context)
	RetireConnections()
}

// New returns a Program. Holders lose their ids in time only while Run runs.
func New(cfg wiring.Config) Program { return wiring.NewProgram(cfg).(Program) }
