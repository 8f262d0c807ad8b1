package main

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"strings"
	"time"
)

var (
	restTime    = flag.Duration("rest", 10*time.Second, "length of a round with idle servers; clients ping every 10 s")
	idleClients = flag.Int("idle-clients", 15_000, "idle clients in the table rest, and in the row on memory without TLS")
	idleIDs     = flag.Int("idle-ids", 100_000, "ids of the idle holder")
)

// idlers starts servers that then have nothing to do, and returns their processes.
type idlers func(*rig) (processes, error)

// idleWatch observes all servers during the same time, which is possible because none of them needs a whole processor.
type idleWatch struct {
	starts  []idlers
	servers []processes
	rounds  [][]float64 // millicores per process: by round, and then by the index in servers
}

// add returns the probe for the millicores of one of the processes that start returns, times a factor.
func (w *idleWatch) add(start idlers, factor float64) probe {
	i := len(w.starts)
	w.starts = append(w.starts, start)
	return func(round int) (float64, error) {
		if round == len(w.rounds) {
			w.observe()
		}
		return w.rounds[round][i] * factor, nil
	}
}

func (w *idleWatch) prepare(r *rig) error {
	for _, start := range w.starts {
		servers, err := start(r.part())
		if err != nil {
			return err
		}
		w.servers = append(w.servers, servers)
	}
	time.Sleep(*restTime) // servers finish what follows their start, such as the search for the largest packet
	return nil
}

func (w *idleWatch) observe() {
	var meters []func() float64
	for _, servers := range w.servers {
		meters = append(meters, servers.startMeter())
	}
	time.Sleep(*restTime)
	var millicores []float64
	for i, micros := range meters {
		millicores = append(millicores, micros()/1000/restTime.Seconds()/float64(len(w.servers[i])))
	}
	w.rounds = append(w.rounds, millicores)
}

// restTable has the processor time of servers that have nothing to do.
func restTable() table {
	var w idleWatch
	var rows []costRow
	add := func(name string, ours idlers, factor float64, against string, reference idlers) {
		if againstRelease() {
			against, reference = "the release", func(r *rig) (processes, error) {
				r.ofRelease = true
				return ours(r)
			}
		}
		row := costRow{name: name, unit: "millicores", work: w.add(ours, factor), against: against}
		if reference != nil {
			row.reference = w.add(reference, factor)
		}
		rows = append(rows, row)
	}
	add("a node with a store and no client", serversOf(builtIn.target), 1, "NATS with JetStream", serversOf(jetStreamNATS))
	add(fmt.Sprintf("a single node with %s idle ids of a holder", thousands(*idleIDs)), idleHolder, 1, "", nil)
	add(fmt.Sprintf("three nodes with %s idle TLS clients", thousands(*idleClients)), idleCrowd, serverCount, "", nil)
	return costTable("rest", scene{prepare: w.prepare, rows: rows})
}

func serversOf(start func(*rig) (target, error)) idlers {
	return func(r *rig) (processes, error) {
		t, err := start(r)
		return t.pids, err
	}
}

func idleHolder(r *rig) (processes, error) {
	nodes, err := r.cluster(1, 0)
	if err != nil {
		return nil, err
	}
	h, err := dialHolder(nodes[0].tcp, holding{count: *idleIDs, instances: rand.Uint64(), attempt: 1})
	if err != nil {
		return nil, err
	}
	r.atStop(h.close)
	return r.servers, nil
}

func idleCrowd(r *rig) (processes, error) {
	nodes, t, err := r.tlsCluster("--idle", "30s") // the default, from which the interval of pings follows
	if err != nil {
		return nil, err
	}
	args := t.aim(fmt.Sprint("idle --transport ws --duration 1h --clients ", *idleClients))
	cmd := exec.Command(r.binary(), strings.Fields("bench "+args)...)
	cmd.Stderr = os.Stderr
	if err := r.run(cmd, os.Kill); err != nil {
		return nil, err
	}
	return t.pids, awaitRoutes(nodes[0], *idleClients)
}
