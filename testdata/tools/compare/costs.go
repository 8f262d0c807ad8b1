package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"imroute/testdata/tools/ranking"
	"io"
	"log"
	"math"
	"runtime"
	"slices"
	"time"
)

var allCosts = flag.Bool("costs", false, "print the cost of each feature through each interface, with the worst first")

const (
	largeFactor = 100
	mostIdle    = 0.8 // of the nodes' time in a step. What idle nodes use is only an estimate
)

// costTurns keeps a whole run short.
func costTurns() int { return cmp.Or(*roundCount, 3) }

// feature is some work whose amount has a size.
type feature struct {
	name, item string
	needs      string // what an interface must offer
	small      int    // the size of the small input

	// items returns their number for a size, if that is not the size itself.
	items func(size int) int
	// oneByOne says that the step waits for each item, so that its round trips tell nothing.
	oneByOne bool

	// prepare returns the step to measure. Both report failures to the trial.
	prepare func(t *trial, size int) (step func())
}

func (f feature) itemsOf(size int) int {
	if f.items == nil {
		return size
	}
	return f.items(size)
}

func features() []feature {
	return slices.Concat(liveFeatures(), programFeatures(), storedFeatures(), viewFeatures(), backEndFeatures(), mqttFeatures())
}

// measureCosts returns the ranking of the wanted rows. It leaves out those that fail.
func measureCosts(wanted selection) ([]ranking.Ranked, error) {
	var rows []ranking.Row
	var failures []error
	for _, i := range interfaces() {
		chosen := slices.DeleteFunc(features(), func(f feature) bool {
			return !slices.Contains(i.offers, f.needs) || !wanted(f.name+", "+i.name)
		})
		if len(chosen) > 0 {
			measured, err := i.measure(chosen)
			rows, failures = append(rows, measured...), append(failures, err)
		}
	}
	return ranking.Rank(rows), errors.Join(failures...)
}

func (i iface) measure(chosen []feature) (rows []ranking.Row, err error) {
	if runtime.GOOS != "linux" {
		return nil, fmt.Errorf("%s: its rows need Linux", i.name)
	}
	var r rig
	defer r.stop()
	s, err := i.start(&r)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", i.name, err)
	}
	if *verbose {
		log.Printf("%s: idle nodes use %.0f µs per second", i.name, s.idleRate)
	}
	for _, f := range chosen {
		began := time.Now()
		row, failure := s.measure(f)
		if *verbose {
			log.Printf("%s, %s: took %.1f s", f.name, i.name, time.Since(began).Seconds())
		}
		if failure != nil {
			err = errors.Join(err, fmt.Errorf("%s, %s: %w", f.name, i.name, failure))
			continue
		}
		rows = append(rows, row)
	}
	return rows, err
}

// measure counts the round trips first, which also warms up compilers and caches. Other programs
// can only add to processor time, so the lowest turn counts.
func (s *stage) measure(f feature) (row ranking.Row, err error) {
	large := f.small * largeFactor
	row = ranking.Row{Feature: f.name, Interface: s.name, Peers: s.peers(), Items: f.itemsOf(large)}
	if row.Trips, err = s.countTrips(f, large); err != nil {
		return row, err
	}
	for turn := range costTurns() {
		for _, input := range []struct {
			size   int
			lowest *ranking.Cost
		}{{large, &row.Large}, {f.small, &row.Small}} {
			cost, err := s.cost(f, input.size)
			if err != nil {
				return row, err
			}
			if turn == 0 || cost.Total() < input.lowest.Total() {
				*input.lowest = cost
			}
		}
	}
	return row, nil
}

func (s *stage) countTrips(f feature, size int) (trips float64, err error) {
	err = s.try(f, size, s.gated, func(all processes, step func() error) (err error) {
		switch {
		case f.oneByOne, f.needs == offersPrograms: // the gate cannot stand between nodes
			return step()
		case s.roundTrip > 0:
			idle, err := all.idleTime(step)
			trips = math.Round(float64(idle) / float64(s.roundTrip))
			return err
		}
		trips, err = s.gate.count(all, step)
		return err
	})
	return trips, err
}

func (s *stage) cost(f feature, size int) (cost ranking.Cost, err error) {
	err = s.try(f, size, s.nodes, func(all processes, step func() error) error {
		client, nodes, began := s.clients.startMeter(), s.servers.startMeter(), time.Now()
		err := step()
		all.awaitRest(shortRest) // followers and savers finish after the answers
		items := float64(f.itemsOf(size))
		used := nodes()
		idle := min(s.idleRate*time.Since(began).Seconds(), used*mostIdle)
		cost = ranking.Cost{Client: client() / items, Nodes: (used - idle) / items}
		return err
	})
	return cost, err
}

// try prepares a feature with clients at these nodes, and lets observe run its step.
func (s *stage) try(f feature, size int, at []node, observe func(all processes, step func() error) error) error {
	t := &trial{stage: s, at: at}
	defer t.end()
	step := f.prepare(t, size)
	if t.err != nil {
		return fmt.Errorf("preparing: %w", t.err)
	}
	all := slices.Concat(s.clients, s.servers).withChildren()
	all.awaitRest(shortRest)
	return observe(all, func() error {
		step()
		return t.err
	})
}

// printCosts prints all rows.
func printCosts(out io.Writer, wanted selection) error {
	ranked, err := measureCosts(wanted)
	if len(ranked) == 0 {
		return err
	}
	items := map[string]string{}
	for _, f := range features() {
		items[f.name] = f.item
	}
	fmt.Fprintf(out, "\nProcessor time for each item in µs, as client + nodes: the lowest of %d turns.\n\n", costTurns())
	printRow := startTable(out, "feature, interface", "worst factor", "item", "small input", "large input", "its items", "its round trips")
	both := func(c ranking.Cost) string { return number(c.Client) + " + " + number(c.Nodes) }
	for _, r := range ranked {
		trips := ""
		if r.Trips > 0 {
			trips = fmt.Sprint(r.Trips)
		}
		printRow(r.Feature+", "+r.Interface, number(r.Factor)+" × "+string(r.Reason), items[r.Feature],
			both(r.Small), both(r.Large), thousands(r.Items), trips)
	}
	return err
}
