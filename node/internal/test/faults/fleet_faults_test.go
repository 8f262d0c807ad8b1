package faults

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"imroute/node/datadir"
	"imroute/testdata/kit/pgrig"
)

// fleetFaults have the events of TestFleet on real processes, with each store.
func fleetFaults() []Fault {
	story := func(t *testing.T, c *Cluster) int {
		f := &fleet{t: t, c: c, machines: processes{t, c}, random: rand.New(rand.NewPCG(c.Seed, 2)), note: t.Logf, most: 9}
		operations := f.run(30, LoadOptions{Pause: 200 * time.Millisecond, Clients: 6, Writers: 1, sparse: true}).Finish(t).Operations
		outage, _ := longestOutage(c.history.snapshot().Lookups)
		t.Logf("the longest time without a look-up was %v", outage)
		return operations
	}
	options := func(store func(*Cluster, testing.TB)) Options {
		return Options{Spare: 9, BySecret: true, Zones: true, prepare: func(c *Cluster, t testing.TB) {
			store(c, t)
			c.args = append(c.args, "--bootstrap-expect", "3", "--leave-on-stop", "--auto-rebalance", "--remove-after", removeAfter(c.Timings).String())
		}}
	}
	const name = "30 events of an autoscaling group"
	return []Fault{
		{Name: name, Options: options(func(*Cluster, testing.TB) {}), story: story},
		{Name: "PostgreSQL: " + name, Options: options((*Cluster).addDatabase), story: story, Skip: pgrig.Missing},
	}
}

// processes are the machines of a fleet. Each start has a journal of its own, because a node may come back as a
// new member.
type processes struct {
	t testing.TB
	c *Cluster
}

func (p processes) start(nodes []*Node, keepFolders bool) {
	for _, n := range nodes {
		if keepFolders {
			n.wipes++
		} else {
			n.empty(p.t)
		}
	}
	startAll(p.t, nodes, p.c.bySecret(p.t)...)
}

func (p processes) terminate(nodes []*Node) {
	for _, n := range nodes {
		n.wanted = true
		p.c.history.process(n.identity(), ProcessStop)
		if err := n.run.Terminate(); err != nil {
			p.t.Fatalf("stopping %s: %v", n.Name, err)
		}
	}
	for _, n := range nodes {
		n.AwaitLeft(p.t, time.Minute)
		if _, err := os.Stat(filepath.Join(n.data, string(datadir.Left))); err != nil {
			p.t.Errorf("%s has stopped without leaving: %v", n.Name, err)
		}
	}
}

func (p processes) kill(nodes []*Node) {
	for _, n := range nodes {
		n.Kill(p.t)
	}
}
