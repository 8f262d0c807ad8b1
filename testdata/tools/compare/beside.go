package main

import (
	"errors"
	"fmt"
	"time"
)

const (
	liveLoad   = "send --pairs 16 --rate 1000"
	storedLoad = "send --ack stored --pairs 16 --window 16 --size 300 --mix"

	// storeMargin is how much earlier the stored messages begin, and how much later they end.
	storeMargin = 400 * time.Millisecond
)

// besideTable measures live messages while their cluster stores messages as fast as it can. Any load slows
// them on a small machine, so the reference is the same cluster while a neighbour does the storing.
func besideTable() table {
	var own, neighbour target
	prepare := func(r *rig) (err error) {
		if own, err = builtIn.target(r.part()); err == nil {
			neighbour, err = builtIn.target(r.part())
		}
		return err
	}
	return costTable("beside", scene{prepare: prepare, rows: []costRow{{
		name: "median latency of " + benchName(liveLoad) + " while the same nodes store at full load", unit: "ms",
		work:    func(int) (float64, error) { return liveBeside(own, own) },
		against: "another cluster stores", reference: func(int) (float64, error) { return liveBeside(own, neighbour) },
	}}})
}

// liveBeside returns the median latency of live messages in one cluster while another one, or the same, stores messages.
func liveBeside(live, store target) (float64, error) {
	args := fmt.Sprintf("%s --warm 0s --duration %v", store.aim(storedLoad), warmUp+*duration+2*storeMargin)
	stored := make(chan error, 1)
	go func() { stored <- bench(*imctl, args, new(result)) }()
	time.Sleep(storeMargin)
	var r result
	err := bench(*imctl, live.aim(liveLoad), &r)
	return r.P50 / 1000, errors.Join(err, <-stored)
}
