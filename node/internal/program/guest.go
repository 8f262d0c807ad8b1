package program

import (
	"context"
	"net"
	"sync/atomic"

	"imroute/mesh"
	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/wiring"
)

// GuestHost is what a node does for its guests.
type GuestHost interface {
	wiring.NodeOrGuest
	// Program is that of the node, which guests use as if it were their own.
	Program() Program
	Where(ctx context.Context, id string) (admin.Route, error)
	// Leaving reports whether guests should choose another node.
	Leaving() bool
	// Paced reports whether the node is draining, in which case the node itself asks the guests' ids to move.
	Paced() bool
	// Guests counts the guests that are connected to this node.
	Guests() *atomic.Int32
	// Others returns the mesh addresses of the other nodes that are up.
	Others() []string
	// NoteGuests writes down that this node has guests. Only the first call may take long.
	NoteGuests() error
	// TakeSlots serves the ids of a guest: see gateway.Gateway.TakeSlots.
	TakeSlots(conn net.Conn, owner Guest, lost func(slot uint32, why wire.Code))
}

// Guest is a guest, as its host sees it.
type Guest interface {
	// Open asks the guest to serve a stream to an id that it holds.
	Open(q wiring.Opening) (serve func(net.Conn), err error)
	// Relocates reports whether the guest is alive, and takes its ids to another node when this one drains.
	Relocates() bool
}

// AdmitGuest serves a guest at a node: see mesh.Config.Guest. Package guest sets it.
var AdmitGuest func(conn *mesh.Guest, host GuestHost) mesh.GuestAnswers
