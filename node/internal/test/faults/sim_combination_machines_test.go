package faults

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync/atomic"
	"syscall"
	"testing/synctest"
	"time"

	"imroute/node"
	"imroute/node/admin"
	"imroute/node/internal/base/system"
	"imroute/node/internal/test/kit/simnet"
)

// This file has the faults of disks, clocks and clones that TestCombinations draws.

// hardware is the disk and the clock of a simulated machine.
type hardware struct {
	disk    atomic.Int32
	ahead   atomic.Int64 // the error of the clock, as a time.Duration
	skipped atomic.Int64 // the length of all power cuts, which take no virtual time
}

// States of hardware.disk.
const (
	diskWorks = iota
	diskHangs
	diskFails
)

// diskPoll is how soon a write notices that the disk no longer hangs.
const diskPoll = 100 * time.Millisecond

func (h *hardware) fit(host *system.Host) *system.Host {
	host.Now = func() time.Time { return time.Now().Add(time.Duration(h.skipped.Load() + h.ahead.Load())) }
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
	return c.leaveClock
}

// leaveClock leaves a wrong clock to the operator. Health cannot name one that may be part of a majority.
func (c *combination) leaveClock() {
	if c.misdated > 1 {
		c.note("all clocks are right")
		for _, n := range c.nodes {
			n.hardware.ahead.Store(0)
		}
	}
}

// powerOff is the length of a power cut.
const powerOff = 2 * time.Hour

// cutPower boots all machines after an outage. n has a wrong clock, and is part of the first majority.
func (c *combination) cutPower(n *simNode) (end func()) {
	c.retain(powerOff/2, false)
	c.retain(day, true)
	c.pass(time.Second)
	boot := []func(){c.switchOff(n)}
	for _, i := range c.random.Perm(len(c.nodes)) {
		if i != n.i {
			boot = append(boot, c.switchOff(c.nodes[i]))
		}
		c.nodes[i].hardware.skipped.Add(int64(powerOff))
	}
	errs := []time.Duration{-powerOff, -powerOff, -powerOff, -powerOff - 10*time.Minute, 400 * day, -2 * thirtyYears}
	ahead := errs[c.random.IntN(len(errs))]
	c.note("the power is back, and the clock of %s is wrong by %v", n.name, ahead)
	c.misdated++
	n.hardware.ahead.Store(int64(ahead))
	for i, start := range boot {
		if start(); i == len(boot)/2 {
			c.pass(settleTime)
			c.retain(powerOff/2, true)
		}
	}
	c.pass(settleTime)
	if !slices.ContainsFunc(c.machines, func(m machine) bool { return m != machine{} }) { // most clocks are heard
		c.checkExpiries()
	}
	return c.leaveClock
}

// retain publishes a retained message with an expiry. If the store takes it, checkExpiries expects it to last or not.
func (c *combination) retain(expiry time.Duration, lasts bool) {
	topic := fmt.Sprintf("expiry/%v/%v", c.since(), expiry)
	q := admin.PublishRequest{
		Topic: topic, Payload: new("open"), QoS: 1, Retain: true,
		Properties: &admin.MQTTProperties{MessageExpiryInterval: new(uint32(expiry.Seconds()))},
	}
	if at := c.operatorsNode(); at != nil {
		_, err := at.Publish(c.ctx, q)
		if c.note("publish %s: %v", topic, err); err == nil {
			c.lasts[topic] = lasts
		}
	}
}

// checkExpiries does nothing if most clocks may have been wrong.
func (c *combination) checkExpiries() {
	if c.misdated > 1 || len(c.lasts) == 0 {
		return
	}
	var page admin.RetainedPage
	c.await("the retained messages", repairTime, func(ctx context.Context) (err error) {
		page, err = c.operatorsNode().RetainedValues(ctx, "expiry/#", admin.GroupQuery{})
		return err
	})
	for topic, lasts := range c.lasts {
		if slices.ContainsFunc(page.Messages, func(m admin.RetainedMessage) bool { return m.Topic == topic }) != lasts {
			c.blame("%s is delivered: %v", topic, !lasts)
		}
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
