package node

import (
	"fmt"
	"time"

	"imroute/mesh"
	"imroute/node/datadir"
	"imroute/node/internal/base/guard"
	"imroute/node/internal/base/walltime"
	"imroute/node/internal/store"
)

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

// CheckMachine returns what this machine lacks for a node with that many clients and its data in
// folder. An empty text means that nothing is wrong. Any other text explains what to do.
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
