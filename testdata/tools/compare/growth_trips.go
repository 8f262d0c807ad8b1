package main

import (
	"errors"
	"slices"
	"time"
)

// roundTrip is so long that a step's time is mostly that of its round trips between nodes.
// Processors and disks add a fraction of one.
const roundTrip = 40 * time.Millisecond

// followerOfBoth founds the store of three nodes, and returns a node that is neither leader nor writer.
func followerOfBoth(nodes []node) (node, error) {
	if err := retain(nodes[0], 1); err != nil {
		return node{}, err
	}
	leader, writer, err := awaitCopies(nodes)
	return nodes[slices.IndexFunc(nodes, func(n node) bool { return n.name != leader && n.name != writer })], err
}

// awaitCopies waits until all nodes have a copy of the store.
func awaitCopies(nodes []node) (leader, writer string, err error) {
	var cluster struct{ Leader string }
	var store struct {
		Writer string
		Nodes  []struct{ Copy bool }
	}
	err = eventually(func() error {
		settle()
		if err := errors.Join(nodes[0].ask("cluster status", &cluster), nodes[0].ask("store status", &store)); err != nil {
			return err
		}
		copies := 0
		for _, n := range store.Nodes {
			if n.Copy {
				copies++
			}
		}
		if copies < len(nodes) {
			return errors.New("the store is not on all nodes")
		}
		return nil
	})
	return cluster.Leader, store.Writer, err
}

func distanceTable() table {
	var at, other node
	prepare := func(r *rig) error {
		nodes, err := r.cluster(serverCount, roundTrip)
		if err == nil {
			at, err = followerOfBoth(nodes)
			other = nodes[(slices.Index(nodes, at)+1)%len(nodes)]
		}
		return err
	}
	row := func(name string, step func() (float64, error)) costRow {
		return costRow{name: name, unit: "round trips", work: func(int) (float64, error) {
			time.Sleep(10 * roundTrip) // until the client of the turn before has left
			took, err := step()
			return took / float64(roundTrip.Milliseconds()), err
		}}
	}
	return costTable("distance", scene{prepare: prepare, rows: []costRow{
		row("a login", func() (float64, error) { return timeLogin(at) }),
		row("MQTT with QoS 1 between clean clients", func() (float64, error) { return publishAcross(at, other) }),
		row("a persistent MQTT client reconnects", func() (float64, error) { return reconnect(at) }),
		row("its first subscription", func() (float64, error) {
			return withDevice(at, persistent, func(d *device) error { return d.subscribe(fresh()) })
		}),
	}})
}

func publishAcross(from, to node) (float64, error) {
	subscriber, err := connectDevice(to, fresh(), clean)
	if err != nil {
		return 0, err
	}
	defer subscriber.leave()
	topic := fresh()
	if err := subscriber.subscribe(topic); err != nil {
		return 0, err
	}
	publisher, err := connectDevice(from, fresh(), clean)
	if err != nil {
		return 0, err
	}
	defer publisher.leave()
	return medianOf(3, func() (float64, error) {
		took, err := millis(func() error { return publisher.publish(topic) })
		if err != nil {
			return 0, err
		}
		return took, subscriber.await(mqttPublish, 1)
	})(0)
}

// reconnect returns the time to CONNACK of a session with ten subscriptions.
func reconnect(at node) (float64, error) {
	id := fresh()
	d, err := connectDevice(at, id, persistent)
	if err != nil {
		return 0, err
	}
	var filters []string
	for range 10 {
		filters = append(filters, fresh())
	}
	d.queueSubscribe(filters...)
	err = d.await(mqttSuback, 1)
	d.leave()
	if err != nil {
		return 0, err
	}
	time.Sleep(3 * time.Second) // until the cluster has dropped its route and its filters
	took, err := millis(func() (err error) {
		d, err = connectDevice(at, id, persistent)
		return err
	})
	if err == nil {
		d.leave()
	}
	return took, err
}

func timeLogin(at node) (float64, error) {
	return millis(func() error {
		c, err := loginChat(at, fresh(), false)
		c.close()
		return err
	})
}
