package node

import (
	"context"
	"net"
	"time"
)

// Host replaces parts of the operating system, for simulations. A nil field means the real one. All
// nodes of a process share one clock for leases: see package clock.
type Host struct {
	// ListenPacket opens the mesh's socket. An empty bind takes any address. See
	// mesh.PacketListener.
	ListenPacket func(bind string) (net.PacketConn, error)
	// Listen opens the listeners for clients and for the admin API. The network is "tcp".
	Listen func(ctx context.Context, network, addr string) (net.Listener, error)
	// Now reads the machine's time of day.
	Now func() time.Time
	// BeforeWrite precedes each write to a Raft log, and each probe of the disk. It may block or fail.
	BeforeWrite func() error
}

func (h *Host) listen() func(ctx context.Context, network, addr string) (net.Listener, error) {
	if h.Listen != nil {
		return h.Listen
	}
	return new(net.ListenConfig).Listen
}
