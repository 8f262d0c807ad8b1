// Package system lets a test replace the parts of the operating system that a node uses.
package system

import (
	"context"
	"net"
	"time"
)

// Host has the replacements for one node. A nil field means the real one. All nodes of a process share one clock
// for leases: see package clock.
type Host struct {
	// ListenPacket opens the mesh's socket. An empty bind takes any address. See
	// mesh.PacketListener.
	ListenPacket func(bind string) (net.PacketConn, error)
	// Listen opens the listeners for clients and for the admin API. The network is "tcp".
	Listen func(ctx context.Context, network, addr string) (net.Listener, error)
	// Now reads the machine's time of day.
	Now func() time.Time
	// Skip is added to the cluster's time.
	Skip *Skip
	// BeforeWrite precedes each write to a Raft log, and each probe of the disk. It may block or fail.
	BeforeWrite func() error
	// FreeDisk returns the free bytes on the disk of the data folder.
	FreeDisk func() (uint64, error)
}

// Listener returns Listen, or the real one.
func (h *Host) Listener() func(ctx context.Context, network, addr string) (net.Listener, error) {
	if h.Listen != nil {
		return h.Listen
	}
	return new(net.ListenConfig).Listen
}
