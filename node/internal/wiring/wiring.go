// Package wiring has what package hold needs from the node or the guest around it. These types are here so that the
// documentation of package hold shows only what users call. Package program has the other direction.
package wiring

import (
	"bytes"
	"context"
	"log/slog"
	"net"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/system"
	"imroute/node/internal/routing/quorum"
	"imroute/node/internal/routing/registry"
	"imroute/node/internal/transport/handover"
	"imroute/node/tracing"
)

// Config is what a program works with.
type Config struct {
	Name     string      // the program's own id: the sender for IDs.Send and IDs.Request
	Self     wire.NodeID // of the node around which the program runs; 0: none
	Log      *slog.Logger
	Host     NodeOrGuest
	Registry Registry

	Propagator tracing.Propagator
	Skip       *system.Skip // nil outside tests
}

// NodeOrGuest is the node or the guest around a program.
type NodeOrGuest interface {
	// Connect opens a login of this program at a node. ended is called before the cluster can give
	// the id to another holder.
	Connect(ctx context.Context, ended func(why wire.Code)) (net.Conn, error)
	// CloseAll closes the logins that Connect opened, because the lease has ended.
	CloseAll()
	// LeaseLeft is the time for which the program may still hold its ids. It is not positive
	// without a lease.
	LeaseLeft() time.Duration
	// LeaseMayReturn reports whether the logins can wait for a lease that has ended. If the lease returns, each of them
	// that the cluster has given away must have ended before.
	LeaseMayReturn() bool

	// State loads or saves the state of an id. After a save, an error leaves the outcome open unless it is a *wire.Error
	// with another code than Timeout and Unknown.
	State(context.Context, *handover.StateCall) (handover.StateResult, error)

	// Locate finds the holder of an id.
	Locate(context.Context, wire.ClientID) (quorum.Location, error)
	// OpenStream opens a stream to another node: see mesh.Mesh.
	OpenStream(ctx context.Context, to wire.NodeID, req []byte) (net.Conn, error)
	// Other decides about a stream to an id that another program or a client holds through this
	// node.
	Other(Opening) (serve func(net.Conn), err error)

	// Start opens an id of a declared kind, in any instance. Its error holds Offline for other ids, and
	// NotReady if the caller should look again.
	Start(ctx context.Context, id string) error
	// Declared waits until the nodes know a new instance of a kind: see Kind.Rebalance.
	Declared(ctx context.Context, prefix string, rebalance bool)
}

// Registry is the routing table of the program's node: see registry.Registry.
type Registry interface {
	Page(ctx context.Context, q registry.Query) (registry.Page, error)
	Follow(ctx context.Context, prefix string, emit func(registry.Update) error) error
}

// Opening asks a node for a stream to an id that is held there.
type Opening struct {
	To    wire.ClientID `cbor:"1,keyasint"`
	Epoch wire.Epoch    `cbor:"2,keyasint"`
	Trace string        `cbor:"3,keyasint,omitempty"` // the caller's traceparent; over HTTP, each request has its own
	From  uint64        `cbor:"4,keyasint,omitempty"` // the address of the caller's end; 0: a node of 0.10.0 is on the way
	HTTP  bool          `cbor:"-"`                    // the stream is for Handler.HTTP
	// Urgent means that the caller has used half of its time, so an id that is about to move should still serve it.
	Urgent bool `cbor:"5,keyasint,omitempty"`
}

// httpPrefix precedes an Opening for HTTP. No CBOR begins with it.
const httpPrefix = "\xff"

// Marshal returns the request for a stream.
func (q Opening) Marshal() ([]byte, error) {
	req, err := wire.Marshal(q)
	if q.HTTP {
		req = append([]byte(httpPrefix), req...)
	}
	return req, err
}

// Unmarshal reads what Marshal has written.
func (q *Opening) Unmarshal(req []byte) error {
	req, q.HTTP = bytes.CutPrefix(req, []byte(httpPrefix))
	return wire.Unmarshal(req, q)
}

// Departure has the ids that a guest holds through a node which it is leaving.
type Departure interface {
	// Relocate takes the ids to the guest's present host, as far as it can before ctx ends.
	Relocate(ctx context.Context)
	// Release gives up the ids that have not relocated, gracefully. It does not wait.
	Release()
}

// NewProgram is set by package hold. Call program.New, which gives the result its type.
var NewProgram func(Config) any
