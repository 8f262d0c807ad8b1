package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// loginsAtOnce is that of "imctl bench login".
const loginsAtOnce = 256

// slotsTable compares the ids of one holder with as many clients that log in at the same node.
func slotsTable() table {
	var nodes []node
	prepare := func(r *rig) (err error) {
		nodes, err = r.cluster(serverCount, 0)
		return err
	}
	clients := func(int) (float64, error) { return timeOfLogins(nodes) }
	var rows []costRow
	for _, work := range []struct {
		name   string
		former func(*holder) // ends the connection that had the ids before, or not; nil: there was none
	}{
		{"", nil},
		{" again at another node, after a lost connection", (*holder).close},
		{" again at another node, while the former connection is open", func(*holder) {}},
	} {
		rows = append(rows, costRow{
			name: fmt.Sprintf("holding %s ids%s", thousands(*heldIDs), work.name), unit: "ms",
			work: func(int) (float64, error) { return timeOfHolding(nodes, work.former) },
		})
	}
	rows[0].against, rows[0].reference = "as many clients", clients
	return costTable("slots", scene{prepare: prepare, rows: rows})
}

// awaitRoutes waits until so many ids are online. With 0, it keeps the logouts of one turn out of the next.
func awaitRoutes(n node, routes int) error {
	var status struct{ Routes int }
	for end := time.Now().Add(patience); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		if err := n.ask("cluster status", &status); err != nil || status.Routes == routes {
			return err
		}
	}
	return fmt.Errorf("%d ids are online: want %d", status.Routes, routes)
}

func timeOfLogins(nodes []node) (float64, error) {
	if err := awaitRoutes(nodes[0], 0); err != nil {
		return 0, err
	}
	clients := make([]*client, *heldIDs)
	defer func() {
		for _, c := range slices.DeleteFunc(clients, func(c *client) bool { return c == nil }) {
			_ = c.conn.Close() // the measurement is over
		}
	}()
	return millis(func() error {
		return inParallel(len(clients), loginsAtOnce, func(i int) (err error) {
			clients[i], err = dialClient(nodes[1].tcp, login{id: heldID(0, i), instance: rand.Uint64(), attempt: 1}, 512)
			return err
		})
	})
}

func timeOfHolding(nodes []node, former func(*holder)) (float64, error) {
	var rig rig
	defer rig.stop()
	if err := awaitRoutes(nodes[0], 0); err != nil {
		return 0, err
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
			return 0, err
		}
		former(h)
	}
	return millis(func() error {
		_, err := hold(nodes[1])
		return err
	})
}
