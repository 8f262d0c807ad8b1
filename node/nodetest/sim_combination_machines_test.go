package nodetest

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"syscall"
	"testing/synctest"
	"time"

	"imroute/node"
	"imroute/testdata/simnet"
)

// This file has the faults of disks, clocks and clones that TestCombinations draws.

// hardware is the disk and the clock of a simulated machine.
type hardware struct {
	disk  atomic.Int32
	ahead atomic.Int64 // the error of the clock, as a time.Duration
}

// States of hardware.disk.
const (
	diskWorks = iota
	diskHangs
	diskFails
)

// diskPoll is how soon a write notices that the disk no longer hangs.
const diskPoll = 100 * time.Millisecond

func (h *hardware) fit(host *node.Host) *node.Host {
	host.Now = func() time.Time { return time.Now().Add(time.Duration(h.ahead.Load())) }
	host.BeforeWrite = func() error {
		for h.disk.Load() == diskHangs {
			time.Sleep(diskPoll)
		}
		if h.disk.Load() == diskFails {
			return syscall.EIO
		}
		return nil
	}
	return host
}

func (c *combination) breakDisk(n *simNode, how string, state int32) (end func()) {
	c.note("the disk of %s %s", n.name, how)
	m := &c.machines[n.i]
	m.broken++
	n.hardware.disk.Store(state)
	return func() {
		if m.broken--; m.broken == 0 {
			c.note("the disk of %s works", n.name)
			n.hardware.disk.Store(diskWorks)
		}
	}
}

// shiftClock has few errors to choose from, so that two wrong clocks sometimes form a majority.
func (c *combination) shiftClock(n *simNode) (end func()) {
	errs := []time.Duration{400 * day, -400 * day, -2 * thirtyYears}
	ahead := errs[c.random.IntN(len(errs))]
	c.note("the clock of %s is wrong by %d days", n.name, ahead/day)
	c.misdated++
	n.hardware.ahead.Store(int64(ahead))
	return func() {
		c.note("the clock of %s is right", n.name)
		n.hardware.ahead.Store(0)
	}
}

// clone is a process on a copy of a node's whole disk, at another address.
type clone struct {
	cfg node.Config
	log *slog.Logger
}

// refusalTime is how long a clone may run beside its original.
const refusalTime = 30 * time.Second

// startClone returns once the cluster has refused a clone. From then on a supervisor keeps starting it, also while
// the original is away. A clone that meets no original becomes the node, so none is made of a node in trouble.
func (c *combination) startClone(n *simNode) (end func()) {
	if r, err := c.c.Nodes[n.i].admin.Ready(c.ctx); err != nil || !r.Ready || c.machines[n.i] != (machine{}) || c.clone != nil {
		return c.switchOff(n)
	}
	c.note("a clone of %s starts", n.name)
	host := len(c.nodes)
	c.net.Resize(host + 1) // so that cuts apply to it
	for i, m := range c.machines {
		if m.cut > 0 {
			c.net.CutBetween(i, host)
		}
	}
	c.net.Plug(host)
	cfg := n.config()
	cfg.Host, cfg.Journal, cfg.Data = c.host(host), "", filepath.Join(c.c.dir, "clone"+strconv.Itoa(int(c.since())))
	for i, b := range []*node.Bind{&cfg.Mesh, &cfg.ClientTCP, &cfg.ClientWS, &cfg.Admin} {
		b.Bind = net.JoinHostPort(simnet.Addr(host).String(), strconv.Itoa(7900+i))
	}
	synctest.Wait() // nothing writes during the copy
	if err := errors.Join(os.CopyFS(cfg.Data, os.DirFS(n.config().Data)), os.Truncate(filepath.Join(cfg.Data, "lock"), 0)); err != nil {
		c.t.Fatal(err)
	}
	c.clone = &clone{cfg: cfg, log: slog.New(slog.NewTextHandler(n.log, nil)).With("clone", true)}
	c.superviseClone()
	return func() {
		c.note("the clone is deleted")
		c.clone = nil
	}
}

// superviseClone starts the clone, and waits for its end.
func (c *combination) superviseClone() {
	if c.clone == nil {
		return
	}
	twin, err := node.New(c.clone.cfg, c.clone.log)
	if err != nil {
		c.t.Fatal(err)
	}
	if twin.Open(c.ctx) != nil {
		return
	}
	stop := time.AfterFunc(refusalTime, func() { _ = twin.Close(context.Background()) })
	why := twin.Wait()
	stop.Stop()
	c.note("the clone ended: %v", errors.Join(why, twin.Close(context.Background())))
	select {
	case <-twin.Ready():
		c.blame("the clone has served")
	default:
	}
	if why == nil { // it has reached no node that knows the original
		c.clone = nil
	}
}
