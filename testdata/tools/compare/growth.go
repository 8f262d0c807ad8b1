package main

import (
	"errors"
	"fmt"
	"io"
	"log"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// patience bounds each wait for a server.
const patience = 2 * time.Minute

// probe measures one figure in one turn.
type probe func(turn int) (float64, error)

// growthRow compares imroute with itself: the cost of some work with that of a smaller one.
type growthRow struct {
	name, against   string
	unit            string
	work, reference probe // without a reference, the figure stands alone
}

// scene is a set of rows that share their servers and data, in all turns.
type scene struct {
	prepare func(*rig) error // may be nil
	rows    []growthRow
}

func growthScenes() []scene {
	return []scene{
		filtersScene(), retainedScene(), stormScene(), conversationsScene(), watchersScene(),
		broadcastScene(builtIn), broadcastScene(postgreSQL), roomJobsScene(builtIn), roomJobsScene(postgreSQL),
		pushScene(builtIn), pushScene(postgreSQL), listsScene(builtIn), listsScene(postgreSQL),
	}
}

func scenesTable(name string, scenes []scene) table {
	return table{name, func(out io.Writer, wanted selection) error { return measureScenes(out, name, scenes, wanted) }}
}

// measureScenes prints the table of a set, if any of its rows is wanted.
func measureScenes(out io.Writer, set string, scenes []scene, wanted selection) error {
	start := sync.OnceValue(func() rowPrinter {
		fmt.Fprintf(out, "\nEach figure and each ratio is the median of %d turns.\n\n", *turns)
		columns := []string{"work", "cost", "worst turn"}
		if slices.ContainsFunc(scenes, scene.compares) {
			columns = append(columns, "compared with", "its cost", "ratio")
		}
		return startTable(out, columns...)
	})
	var failures []error
	for _, s := range scenes {
		s.rows = slices.DeleteFunc(slices.Clone(s.rows), func(r growthRow) bool { return !wanted(r.name, set) })
		if len(s.rows) > 0 {
			failures = append(failures, s.measure(start()))
		}
	}
	return errors.Join(failures...)
}

func (s scene) compares() bool {
	return slices.ContainsFunc(s.rows, func(r growthRow) bool { return r.reference != nil })
}

func (s scene) measure(printRow rowPrinter) error {
	var servers rig
	defer servers.stop()
	var unprepared error
	if s.prepare != nil {
		began := time.Now()
		unprepared = s.prepare(&servers)
		if *verbose {
			log.Printf("prepared in %.1f s", time.Since(began).Seconds())
		}
	}
	var failures []error
	for _, r := range s.rows {
		err := unprepared
		if err == nil {
			err = r.measure(printRow)
		}
		if err != nil {
			printRow(r.name, "failed")
			failures = append(failures, fmt.Errorf("%s: %w", r.name, err))
		}
	}
	return errors.Join(failures...)
}

func (r growthRow) measure(printRow rowPrinter) error {
	probes := []probe{r.work}
	if r.reference != nil {
		probes = append(probes, r.reference)
	}
	var figures [2][]float64
	for turn := range *turns {
		for i := range probes {
			side := (i + turn) % len(probes) // they alternate in going first
			figure, err := probes[side](turn)
			if err != nil {
				return err
			}
			figures[side] = append(figures[side], figure)
		}
	}
	works, references := figures[0], figures[1]
	var ratios []float64
	for i, reference := range references {
		ratios = append(ratios, works[i]/reference)
	}
	cells := []string{r.name, number(median(works)) + " " + r.unit, number(slices.Max(works))}
	if r.reference != nil {
		cells = append(cells, r.against, number(median(references))+" "+r.unit, ratio(median(ratios)))
	}
	printRow(cells...)
	return nil
}

// millis returns how long a step takes.
func millis(step func() error) (float64, error) {
	began := time.Now()
	err := step()
	return time.Since(began).Seconds() * 1e3, err
}

// medianOf makes a probe of a measurement that is too short to be taken only once in a turn.
func medianOf(samples int, measure func() (float64, error)) probe {
	return func(int) (float64, error) {
		var all []float64
		for range samples {
			figure, err := measure()
			if err != nil {
				return 0, err
			}
			all = append(all, figure)
		}
		return median(all), nil
	}
}

// twoProbes splits a measurement that yields two figures. It is taken once in each turn.
func twoProbes(measure func() ([2]float64, error)) (probes [2]probe) {
	taken := map[int]func() ([2]float64, error){}
	for i := range probes {
		probes[i] = func(turn int) (float64, error) {
			if taken[turn] == nil {
				taken[turn] = sync.OnceValues(measure)
			}
			figures, err := taken[turn]()
			return figures[i], err
		}
	}
	return probes
}

var names atomic.Int64

// fresh returns a name that this process has not used before.
func fresh() string { return fmt.Sprint("c", names.Add(1)) }

// inParallel calls do for 0 to n-1, until a call fails.
func inParallel(n, atOnce int, do func(i int) error) error {
	var next atomic.Int64
	var first error
	var failed sync.Once
	var workers sync.WaitGroup
	for range atOnce {
		workers.Go(func() {
			for i := next.Add(1); i <= int64(n); i = next.Add(1) {
				if err := do(int(i - 1)); err != nil {
					failed.Do(func() { first = err })
					next.Store(int64(n))
				}
			}
		})
	}
	workers.Wait()
	return first
}
