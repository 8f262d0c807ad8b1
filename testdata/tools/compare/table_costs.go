package main

import (
	"cmp"
	"errors"
	"fmt"
	"imroute/testdata/tools/rounds"
	"io"
	"log"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// patience bounds each wait for a server.
const patience = 2 * time.Minute

func costRounds() int { return cmp.Or(*roundCount, usualCostRounds) }

// probe measures one figure in one round.
type probe = rounds.Turn[float64]

// costRow is a figure of any unit, such as a time or an amount of memory.
type costRow struct {
	name, against   string
	unit            string
	work, reference probe // without a reference, the figure stands alone
}

// scene is a set of rows that share their servers and data, and take their turns in the same rounds.
type scene struct {
	prepare func(*rig) error // may be nil
	rows    []costRow
}

// costTable measures one scene after the other, so rows that a reader will compare belong in one scene.
func costTable(name string, scenes ...scene) table {
	return table{name, func(out io.Writer, wanted selection) error {
		start := sync.OnceValue(func() rowPrinter {
			var heading []string
			if costRounds() != usualCostRounds {
				heading = append(heading, fmt.Sprintf("Rounds: %d.", costRounds()))
			}
			printHeading(out, heading...)
			columns := []string{"what", "median", "range"}
			if slices.ContainsFunc(scenes, scene.compares) {
				columns = append(columns, "compared with", "ratio")
			}
			return startTable(out, columns...)
		})
		var failures []error
		for _, s := range scenes {
			s.rows = slices.DeleteFunc(slices.Clone(s.rows), func(r costRow) bool { return !wanted(r.name) })
			if len(s.rows) > 0 {
				failures = append(failures, s.measure(start()))
			}
		}
		return errors.Join(failures...)
	}}
}

func (s scene) compares() bool {
	return slices.ContainsFunc(s.rows, func(r costRow) bool { return r.reference != nil })
}

func (s scene) measure(printRow rowPrinter) (err error) {
	var servers rig
	defer servers.stop()
	if s.prepare != nil {
		began := time.Now()
		if err := s.prepare(&servers); err != nil {
			return fmt.Errorf("preparing %q: %w", s.rows[0].name, err)
		}
		if *verbose {
			log.Printf("prepared in %.1f s", time.Since(began).Seconds())
		}
	}
	turns := make([][]probe, len(s.rows))
	for i, r := range s.rows {
		if turns[i] = []probe{r.work}; r.reference != nil {
			turns[i] = append(turns[i], r.reference)
		}
	}
	for i, outcome := range rounds.Run(costRounds(), turns) {
		r := s.rows[i]
		if outcome.Err != nil {
			printRow(r.name, "failed")
			err = errors.Join(err, fmt.Errorf("%s: %w", r.name, outcome.Err))
			continue
		}
		work := rounds.Summarize(outcome.Sides[0])
		cells := []string{r.name, number(work.Median) + " " + r.unit, span(work)}
		if r.reference != nil {
			cells = append(cells, r.against, ratio(outcome.Sides[0], outcome.Sides[1]))
		}
		printRow(cells...)
	}
	return err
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
		return rounds.Summarize(all).Median, nil
	}
}

// twoProbes splits a measurement that yields two figures. It is taken once in each round.
func twoProbes(measure func() ([2]float64, error)) (probes [2]probe) {
	taken := map[int]func() ([2]float64, error){}
	for i := range probes {
		probes[i] = func(round int) (float64, error) {
			if taken[round] == nil {
				taken[round] = sync.OnceValues(measure)
			}
			figures, err := taken[round]()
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
