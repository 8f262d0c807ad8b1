package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"slices"
	"sync"
	"time"
)

var (
	sustainedTime = flag.Duration("sustained", 10*time.Minute, "length of each load in the table sustained")
	backlogIDs    = flag.Int("backlog-ids", 100_000, "ids with one waiting job each, in the table sustained")
)

// periods is into how many parts a sustained load is divided. The table has the first and the last one.
const periods = 10

// period is what some time of a sustained load has measured.
type period struct {
	name string
	result
	memory, disk float64 // MiB of the node that has most: at its peak, and at the end
}

// sustainedRow measures on a new cluster, which no other row shares.
type sustainedRow struct {
	name    string
	measure func(counterCluster) ([]period, error)
}

// sustainedTable shows whether a long load slows down, or makes the nodes grow. Unlike the others, it has no rounds.
func sustainedTable() table {
	jobs := counterLoad{profile: "jobs", work: "job", prefix: "node-worker-", ids: 1000, callers: 256, storesJob: true}
	rows := []sustainedRow{
		{"sustained commits", plainCommits.sustain},
		{"sustained keyed commits", plainCommits.withKeys().sustain},
		{"sustained jobs", jobs.sustain},
		{"a backlog over " + thousands(*backlogIDs) + " ids", workOffBacklog},
	}
	return table{"sustained", func(out io.Writer, wanted selection) (err error) {
		var programs rig
		defer programs.stop()
		program := sharedCounters()
		setup := counterSetup{system: "imroute", program: func(*rig) (string, error) { return program(&programs) }}
		start := sync.OnceValue(func() rowPrinter {
			printHeading(out)
			return startTable(out, "work", "when", "per second", "CPU µs", "memory, MiB", "disk, MiB")
		})
		for _, row := range rows {
			if wanted(row.name) {
				err = errors.Join(err, row.print(setup, start()))
			}
		}
		return err
	}}
}

func (row sustainedRow) print(setup counterSetup, printRow rowPrinter) error {
	var servers rig
	defer servers.stop()
	var measured []period
	c, err := setup.start(&servers)
	if err == nil {
		measured, err = row.measure(c)
	}
	if err != nil {
		printRow(row.name, "failed")
		return fmt.Errorf("%s: %w", row.name, err)
	}
	for _, p := range measured {
		printRow(row.name, p.name, number(p.Rate), number(p.ServerCPU), number(p.memory), number(p.disk))
	}
	return nil
}

// sustain runs the load for -sustained, and returns its first and its last period.
func (l counterLoad) sustain(c counterCluster) ([]period, error) {
	if err := l.open(c); err != nil {
		return nil, err
	}
	length := *sustainedTime / periods
	defer useTurns(0, length)()
	profile := profilesOf("sustained-" + l.profile)
	var all []period
	for i := range periods {
		name := fmt.Sprintf("%g–%g s", (time.Duration(i) * length).Seconds(), (time.Duration(i+1) * length).Seconds())
		p, err := c.observe(name, func() (result, error) { return l.turn(c, profile) })
		if err != nil {
			return nil, err
		}
		all = append(all, p)
	}
	return slices.Delete(all, 1, periods-1), nil
}

// workOffBacklog has the nodes do one job for each of more ids than they may hold at once.
func workOffBacklog(c counterCluster) ([]period, error) {
	b, err := storeBacklog(c, *backlogIDs, *backlogIDs)
	if err != nil {
		return nil, err
	}
	profile := func(system string, processes int) ([]string, error) {
		return profileFiles("wide-backlog", system, processes, 1)
	}
	p, err := c.observe("until it is done", func() (result, error) { return b.work(c, c.nodes(), profile) })
	return []period{p}, err
}

// observe adds the memory and the disk of the nodes to a measurement.
func (c counterCluster) observe(name string, measure func() (result, error)) (p period, err error) {
	for _, n := range c.nodes() {
		if err := resetPeakMemory(n.pid); err != nil {
			return p, err
		}
	}
	p.name = name
	if p.result, err = measure(); err != nil {
		return p, err
	}
	for _, n := range c.nodes() {
		memory, err := peakMemory(n.pid)
		if err != nil {
			return p, err
		}
		p.memory, p.disk = max(p.memory, float64(memory)/mebibyte), max(p.disk, float64(diskUsage(n.data))/mebibyte)
	}
	if *verbose {
		log.Printf("%s: %s per second, CPU %s µs, p99 %s µs, memory %s MiB, disk %s MiB", name,
			number(p.Rate), number(p.ServerCPU), number(p.P99), number(p.memory), number(p.disk))
	}
	return p, nil
}
