package main

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

const fleetTopic = "fleet/command"

// bystanderKinds: only the messages of the second go through the store.
var bystanderKinds = [2]sessionKind{clean, persistent}

// sweepTime is more than either store takes for the rows of one session, which it writes after the PUBACK.
const sweepTime = 60 * time.Microsecond

// broadcastScene measures how long other clients wait while one message is queued for many absent sessions.
func broadcastScene(in store) scene {
	var others bystanders
	s := scene{prepare: func(r *rig) error {
		at, err := in.node(r)
		if err == nil {
			err = leaveFleet(at)
		}
		if err != nil {
			return err
		}
		return others.connect(r, at)
	}}
	broadcast := func() error {
		_, err := withDevice(others.at, clean, func(d *device) error { return d.publish(fleetTopic) })
		time.Sleep(500*time.Millisecond + time.Duration(*sessions)*sweepTime)
		return err
	}
	for i, longest := range twoProbes(func() ([2]float64, error) { return others.during(broadcast) }) {
		s.rows = append(s.rows, others.row(i, fmt.Sprintf("a broadcast to %d absent sessions", *sessions), in, longest))
	}
	return s
}

func leaveFleet(at node) error {
	err := inParallel(*sessions, 500, func(int) error {
		_, err := withDevice(at, persistent, func(d *device) error { return d.subscribe(fleetTopic) })
		return err
	})
	time.Sleep(time.Second) // for the last logouts
	return err
}

// bystanders are clients of bystanderKinds that have nothing to do with a large job.
type bystanders struct {
	at      node
	devices [2]*device
	usual   [2]float64 // their median waits before the first job
}

func (b *bystanders) row(i int, job string, in store, longest probe) costRow {
	return costRow{
		name:    fmt.Sprintf("longest wait of a %s client during %s, %s", bystanderKinds[i], job, in),
		against: "its usual wait", unit: "ms",
		work: longest, reference: func(int) (float64, error) { return b.usual[i], nil },
	}
}

func (b *bystanders) connect(r *rig, at node) (err error) {
	b.at = at
	for i, kind := range bystanderKinds {
		if b.devices[i], err = connectDevice(b.at, fresh(), kind); err != nil {
			return err
		}
		r.atStop(b.devices[i].leave)
		if err := b.devices[i].subscribe(string(kind)); err != nil {
			return err
		}
		if b.usual[i], err = medianOf(100, func() (float64, error) { return b.wait(i) })(0); err != nil {
			return err
		}
	}
	return nil
}

// wait returns the time to PUBACK of a bystander's message to itself.
func (b *bystanders) wait(i int) (float64, error) {
	time.Sleep(5 * time.Millisecond)
	took, err := millis(func() error { return b.devices[i].publish(string(bystanderKinds[i])) })
	if err != nil {
		return 0, err
	}
	return took, b.devices[i].await(mqttPublish, 1)
}

// during returns their longest waits.
func (b *bystanders) during(job func() error) (longest [2]float64, err error) {
	var over atomic.Bool
	var errs [2]error
	var waiting sync.WaitGroup
	for i := range b.devices {
		waiting.Go(func() {
			for errs[i] == nil && !over.Load() {
				var took float64
				took, errs[i] = b.wait(i)
				longest[i] = max(longest[i], took)
			}
		})
	}
	err = job()
	over.Store(true)
	waiting.Wait()
	return longest, errors.Join(err, errs[0], errs[1])
}
