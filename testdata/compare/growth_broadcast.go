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

// broadcast measures how long other clients wait while one message is queued for many absent sessions.
type broadcast struct {
	postgres   bool
	at         node
	bystanders [2]*device
	usual      [2]float64 // their median waits before the first broadcast
}

func broadcastScene(postgres bool) scene {
	b, store := &broadcast{postgres: postgres}, "built-in store"
	if postgres {
		store = "PostgreSQL"
	}
	s := scene{prepare: b.prepare}
	for i, longest := range twoProbes(b.longestWaits) {
		s.rows = append(s.rows, growthRow{
			name:    fmt.Sprintf("longest wait of a %s client during a broadcast to %d absent sessions, %s", bystanderKinds[i], *sessions, store),
			against: "its usual wait", unit: "ms",
			work: longest, reference: func(int) (float64, error) { return b.usual[i], nil },
		})
	}
	return s
}

func (b *broadcast) prepare(r *rig) error {
	var flags []string
	if b.postgres {
		url, err := r.postgres()
		if err != nil {
			return err
		}
		flags = []string{"--store", url}
	}
	nodes, err := r.cluster(1, 0, flags...)
	if err != nil {
		return err
	}
	b.at = nodes[0]
	err = inParallel(*sessions, 500, func(int) error {
		_, err := withDevice(b.at, persistent, func(d *device) error { return d.subscribe(fleetTopic) })
		return err
	})
	if err != nil {
		return err
	}
	time.Sleep(time.Second) // for the last logouts
	for i, kind := range bystanderKinds {
		if b.bystanders[i], err = connectDevice(b.at, fresh(), kind); err != nil {
			return err
		}
		r.atStop(b.bystanders[i].leave)
		if err := b.bystanders[i].subscribe(string(kind)); err != nil {
			return err
		}
		if b.usual[i], err = medianOf(100, func() (float64, error) { return b.wait(i) })(0); err != nil {
			return err
		}
	}
	return nil
}

// wait returns the time to PUBACK of a bystander's message to itself.
func (b *broadcast) wait(i int) (float64, error) {
	time.Sleep(5 * time.Millisecond)
	took, err := millis(func() error { return b.bystanders[i].publish(string(bystanderKinds[i])) })
	if err != nil {
		return 0, err
	}
	return took, b.bystanders[i].await(mqttPublish, 1)
}

func (b *broadcast) longestWaits() (longest [2]float64, err error) {
	var over atomic.Bool
	var errs [2]error
	var waiting sync.WaitGroup
	for i := range b.bystanders {
		waiting.Go(func() {
			for errs[i] == nil && !over.Load() {
				var took float64
				took, errs[i] = b.wait(i)
				longest[i] = max(longest[i], took)
			}
		})
	}
	_, err = withDevice(b.at, clean, func(d *device) error { return d.publish(fleetTopic) })
	time.Sleep(500 * time.Millisecond) // work after the PUBACK counts too
	over.Store(true)
	waiting.Wait()
	return longest, errors.Join(err, errs[0], errs[1])
}
