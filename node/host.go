package node

import (
	"context"
	"fmt"
	"net"
	"time"

	"imroute/mesh"
	"imroute/node/datadir"
	"imroute/node/internal/base/guard"
	"imroute/node/internal/base/walltime"
	"imroute/node/internal/store"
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
	// FreeDisk returns the free bytes on the disk of the data folder.
	FreeDisk func() (uint64, error)
}

// disk returns the data folder, with the free space that Host reports.
func (n *Node) disk() store.Disk {
	if n.cfg.Host.FreeDisk != nil {
		return simulatedDisk{n.dir, n.cfg.Host.FreeDisk}
	}
	return n.dir
}

type simulatedDisk struct {
	*datadir.Dir
	free func() (uint64, error)
}

func (d simulatedDisk) Free() (uint64, error) { return d.free() }

func (h *Host) listen() func(ctx context.Context, network, addr string) (net.Listener, error) {
	if h.Listen != nil {
		return h.Listen
	}
	return new(net.ListenConfig).Listen
}

// CheckMachine returns what this machine lacks for a node with that many clients and its data in
// folder. An empty text means that nothing is wrong. Each other text says what to do.
func CheckMachine(clients int, folder string) (files, buffers, disk string, err error) {
	_, files = guard.FitClients(clients)
	if buffers, err = mesh.CheckBuffers(); err != nil {
		return files, "", "", err
	}
	free, err := datadir.Free(folder)
	if want := DefaultConfig().MinFreeDisk; free < want {
		disk = fmt.Sprintf("%s has %d MiB left, and a node is not ready with less than %d: free disk space there", folder, free>>20, want>>20)
	}
	return files, buffers, disk, err
}

// loadClock lets the cluster's time continue from the last run.
func (n *Node) loadClock(lastRun time.Time) {
	if !walltime.IsSet(n.self.Identity().NotAfter()) { // the node has never known the time
		lastRun = time.Time{}
	}
	n.wall.Load(n.dir, lastRun.Add(time.Second)) // the node notes it once a second, and may have made stamps since
}

// Parts is not for users. The tests of this module inspect an open node through it.
func (n *Node) Parts() Parts {
	return Parts{
		Service: n.api, Dir: n.dir, Lead: n.lead, Lineage: n.lineage, Watches: n.presence,
		Backends: n.backends, Files: n.files, Routed: n.routed(), End: n.end,
	}
}
