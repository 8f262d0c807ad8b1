package main

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"
)

// settle lets the nodes finish what the step before has left to do, such as a logout.
func settle() { time.Sleep(150 * time.Millisecond) }

// filtersScene subscribes to many filters at once, as a home automation hub does.
func filtersScene() scene {
	var at node
	s := scene{prepare: func(r *rig) error {
		nodes, err := r.cluster(3, 0)
		if err != nil {
			return err
		}
		at, err = followerOfBoth(nodes)
		return err
	}}
	queue := func(d *device, count, perPacket int) {
		home := fresh()
		var filters []string
		for i := range count {
			filters = append(filters, fmt.Sprintf("%s/sensor%d/state", home, i))
		}
		for packet := range slices.Chunk(filters, perPacket) {
			d.queueSubscribe(packet...)
		}
	}
	for _, kind := range []sessionKind{clean, persistent} {
		timed := func(step func(*device) error) probe {
			return func(int) (float64, error) {
				settle()
				return withDevice(at, kind, step)
			}
		}
		subscribe := func(count, perPacket int) probe {
			return timed(func(d *device) error {
				queue(d, count, perPacket)
				return d.await(mqttSuback, count/perPacket)
			})
		}
		add := func(name string, work probe) {
			s.rows = append(s.rows, costRow{
				name: name + ", " + string(kind), against: "one filter", unit: "ms", work: work, reference: subscribe(1, 1),
			})
		}
		add("500 filters in one packet", subscribe(500, 500))
		add("500 filters in 500 packets", subscribe(500, 1))
		add("PINGREQ after 500 filters in 500 packets", timed(func(d *device) error {
			queue(d, 500, 1)
			d.queue(mqttPingreq<<4, nil)
			return d.await(mqttPingresp, 1)
		}))
	}
	return s
}

// retain gives each of that many machines a retained topic, in one of ten halls.
func retain(n node, machines int) error {
	const batch = 500
	return inParallel((machines+batch-1)/batch, 8, func(b int) error {
		_, err := withDevice(n, clean, func(d *device) error {
			first, end := b*batch, min((b+1)*batch, machines)
			for i := first; i < end; i++ {
				d.queuePublish(fmt.Sprintf("plant/hall%d/m%d/state", i%10, i), true)
			}
			return d.await(mqttPuback, end-first)
		})
		return err
	})
}

// plant starts a cluster with the retained topics of that many machines.
func (r *rig) plant(size, machines int) ([]node, error) {
	nodes, err := r.cluster(size, 0)
	if err != nil {
		return nil, err
	}
	return nodes, retain(nodes[0], machines)
}

// findMachine subscribes without knowing the hall, and waits for the one retained message.
func findMachine(d *device, machine int) error {
	if err := d.subscribe(fmt.Sprintf("plant/+/m%d/#", machine)); err != nil {
		return err
	}
	return d.await(mqttPublish, 1)
}

func retainedScene() scene {
	const few, many = 1000, 100_000
	plants := map[int][]node{}
	s := scene{prepare: func(r *rig) (err error) {
		for _, machines := range []int{many, few} {
			if plants[machines], err = r.plant(1, machines); err != nil {
				break
			}
		}
		return err
	}}
	for _, kind := range []sessionKind{clean, persistent} {
		among := func(machines int) probe {
			machine := 0
			return medianOf(20, func() (float64, error) {
				machine = (machine + 7919) % machines // a prime, to visit all halls
				return withDevice(plants[machines][0], kind, func(d *device) error { return findMachine(d, machine) })
			})
		}
		s.rows = append(s.rows, costRow{
			name: "`plant/+/ID/#` among 100,000 retained topics, " + string(kind), against: "among 1,000", unit: "ms",
			work: among(many), reference: among(few),
		})
	}
	return s
}

// stormScene counts the devices that are refused when all subscribe at the same moment, and times
// the last one. A connection that ends makes the rows fail.
func stormScene() scene {
	var nodes []node
	storm := twoProbes(func() ([2]float64, error) {
		devices := make([]*device, 600)
		connectErr := inParallel(len(devices), 100, func(i int) (err error) {
			devices[i], err = connectDevice(nodes[i%len(nodes)], fresh(), persistent)
			return err
		})
		var refused atomic.Int64
		began := time.Now()
		err := inParallel(len(devices), len(devices), func(i int) error {
			if devices[i] == nil {
				return nil
			}
			defer devices[i].leave()
			err := findMachine(devices[i], i)
			if errors.Is(err, errRefused) {
				refused.Add(1)
				return nil
			}
			return err
		})
		return [2]float64{float64(refused.Load()), time.Since(began).Seconds()}, errors.Join(connectErr, err)
	})
	return scene{
		prepare: func(r *rig) (err error) {
			nodes, err = r.plant(3, 50_000)
			return err
		},
		rows: []costRow{
			{name: "600 persistent devices subscribe at once, beside 50,000 retained topics", unit: "refused", work: storm[0]},
			{name: "600 persistent devices subscribe at once, until all are served", unit: "s", work: storm[1]},
		},
	}
}
