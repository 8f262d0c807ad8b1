package main

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

var idleIDs = flag.Int("idle-ids", 100_000, "ids of the idle holder")

// loginsAtOnce is that of "imctl bench login".
const loginsAtOnce = 256

// holdingScene compares the ids of one holder with as many clients that log in at the same node.
func holdingScene() scene {
	var nodes []node
	prepare := func(r *rig) (err error) {
		nodes, err = r.cluster(serverCount, 0)
		return err
	}
	clients := twoProbes(func() ([2]float64, error) { return costOfLogins(nodes) })
	var rows []growthRow
	for _, work := range []struct {
		name   string
		former func(*holder) // ends the connection that had the ids before, or not; nil: there was none
	}{
		{"", nil},
		{" again at another node, after a lost connection", (*holder).close},
		{" again at another node, while the former connection is open", func(*holder) {}},
	} {
		slots := twoProbes(func() ([2]float64, error) { return costOfHolding(nodes, work.former) })
		name := fmt.Sprintf("holding %s ids%s", thousands(*heldIDs), work.name)
		for i, figure := range []string{": time", ": processor time of the nodes"} {
			rows = append(rows, growthRow{name: name + figure, unit: "ms", against: "as many clients", work: slots[i], reference: clients[i]})
		}
	}
	return scene{prepare: prepare, rows: rows}
}

// costOf returns how long a step takes, and the processor time of all nodes meanwhile, in milliseconds.
func costOf(nodes []node, step func() error) (cost [2]float64, err error) {
	addProcessorTime := func(factor float64) error {
		for _, n := range nodes {
			nanos, err := cpuNanos(n.pid)
			if err != nil {
				return err
			}
			cost[1] += factor * nanos
		}
		return nil
	}
	if err := addProcessorTime(-1e-6); err != nil {
		return cost, err
	}
	if cost[0], err = millis(step); err != nil {
		return cost, err
	}
	err = addProcessorTime(1e-6)
	return cost, err
}

// awaitNoRoutes keeps the logouts of one measurement out of the next.
func awaitNoRoutes(n node) error {
	return eventually(func() error {
		var status struct{ Routes int }
		if err := n.ask("cluster status", &status); err != nil || status.Routes == 0 {
			return err
		}
		time.Sleep(100 * time.Millisecond)
		return fmt.Errorf("%d routes are left", status.Routes)
	})
}

func costOfLogins(nodes []node) ([2]float64, error) {
	if err := awaitNoRoutes(nodes[0]); err != nil {
		return [2]float64{}, err
	}
	clients := make([]*client, *heldIDs)
	defer func() {
		for _, c := range slices.DeleteFunc(clients, func(c *client) bool { return c == nil }) {
			_ = c.conn.Close() // the measurement is over
		}
	}()
	return costOf(nodes, func() error {
		return inParallel(len(clients), loginsAtOnce, func(i int) (err error) {
			clients[i], err = dialClient(nodes[1].tcp, login{id: heldID(0, i), instance: rand.Uint64(), attempt: 1}, 512)
			return err
		})
	})
}

func costOfHolding(nodes []node, former func(*holder)) (cost [2]float64, err error) {
	var rig rig
	defer rig.stop()
	if err := awaitNoRoutes(nodes[0]); err != nil {
		return cost, err
	}
	ids := holding{count: *heldIDs, instances: rand.Uint64(), attempt: 1}
	hold := func(at node) (*holder, error) {
		h, err := dialHolder(at.tcp, ids)
		if err == nil {
			rig.atStop(h.close)
		}
		ids.attempt++
		return h, err
	}
	if former != nil {
		h, err := hold(nodes[2])
		if err != nil {
			return cost, err
		}
		former(h)
	}
	return costOf(nodes, func() error {
		_, err := hold(nodes[1])
		return err
	})
}

// idleIDsScene watches two nodes at the same time, each of them a cluster.
func idleIDsScene() scene {
	var pids [2][]string
	prepare := func(r *rig) error {
		for side, count := range []int{*idleIDs, 0} {
			nodes, err := r.cluster(1, 0)
			if err != nil {
				return err
			}
			h, err := dialHolder(nodes[0].tcp, holding{count: count, instances: rand.Uint64(), attempt: 1})
			if err != nil {
				return err
			}
			r.atStop(h.close)
			pids[side] = []string{nodes[0].pid}
		}
		time.Sleep(settling)
		return nil
	}
	cpu := twoProbes(func() ([2]float64, error) { return growthOf(cpuNanos, *restTime, 1e-6, pids) })
	return scene{prepare: prepare, rows: []growthRow{{
		name: fmt.Sprintf("processor time of a node with %s idle ids of a holder", thousands(*idleIDs)), unit: "millicores",
		against: "a holder without ids", work: cpu[0], reference: cpu[1],
	}}}
}
