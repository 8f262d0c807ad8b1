package main

import (
	"cmp"
	"errors"
	"fmt"
	"imroute/testdata/tools/rounds"
	"io"
	"log"
	"slices"
	"strings"
	"time"
)

// warmUp precedes the measured time of each turn.
var warmUp = 150 * time.Millisecond

// useTurns changes the times of a turn until restore is called. Only one table is measured at a time.
func useTurns(unmeasured, measured time.Duration) (restore func()) {
	formerWarmUp, formerDuration := warmUp, *duration
	warmUp, *duration = unmeasured, measured
	return func() { warmUp, *duration = formerWarmUp, formerDuration }
}

// The manual states these once, so the heading of a table names only other values.
const (
	usualRateRounds = 9
	usualCostRounds = 5
	usualDuration   = 400 * time.Millisecond
)

func rateRounds() int { return cmp.Or(*roundCount, usualRateRounds) }

// result is what a turn has measured. It has the names of "imctl bench send --output json".
type result struct {
	Rate      float64 `json:"rate_per_s"`
	ServerCPU float64 `json:"server_cpu_s_per_million"` // microseconds per operation
	LoadCPU   float64 `json:"load_cpu_s_per_million"`   // the same for the clients
	latency   `json:"send"`
}

func (r result) rate() float64 { return r.Rate }

func (r result) cpu() float64 { return r.ServerCPU + r.LoadCPU }

func (r result) inNodes() float64 { return r.ServerCPU }

// figures returns one figure of each round.
func figures(results []result, figure func(result) float64) (values []float64) {
	for _, r := range results {
		values = append(values, figure(r))
	}
	return values
}

// latency counts from the moment of sending, in microseconds. So the timers of the two load
// generators do not enter the comparison.
type latency struct {
	P50 float64 `json:"sent_p50_us"`
	P99 float64 `json:"sent_p99_us"`
}

// side takes one turn: it works for warmUp, and then measures for -duration. The rig lasts until the table is
// complete, so a side starts its servers through shared. benchSide and callersOf make sides.
type side func(*rig) (result, error)

// rateRow compares two rates.
type rateRow struct {
	name    string
	ours    side
	against string
	peer    side // nil: the rate stands alone
}

// version returns the name and the version of a peer.
type version func() (string, error)

// rateTable measures all its rows in the same rounds. To compare with a release, it calls rows a second time,
// and runs those sides with the release in place of the peers.
func rateTable(name string, rows func() []rateRow, peers ...version) table {
	return table{name, func(out io.Writer, wanted selection) error {
		var servers rig
		defer servers.stop()
		chosen := rows()
		if againstRelease() {
			peers = nil
			released := servers.part()
			released.ofRelease = true
			for i, r := range rows() {
				chosen[i].against, chosen[i].peer = "the release", func(*rig) (result, error) { return r.ours(released) }
			}
		}
		if chosen = slices.DeleteFunc(chosen, func(r rateRow) bool { return !wanted(r.name) }); len(chosen) == 0 {
			return nil
		}
		if err := printRateHeading(out, peers); err != nil {
			return err
		}
		return printRates(out, chosen, measureRates(&servers, chosen))
	}}
}

func printRateHeading(out io.Writer, peers []version) error {
	var sentences, versions []string
	if rateRounds() != usualRateRounds || *duration != usualDuration {
		sentences = append(sentences, fmt.Sprintf("Rounds: %d, with turns of %v.", rateRounds(), *duration))
	}
	for _, peer := range peers {
		v, err := peer()
		if err != nil {
			return err
		}
		versions = append(versions, v)
	}
	if len(versions) > 0 {
		sentences = append(sentences, "Compared with "+strings.Join(versions, " and ")+".")
	}
	printHeading(out, sentences...)
	return nil
}

// measureRates begins with a round that does not count, in which the servers start and warm up.
func measureRates(servers *rig, rows []rateRow) []rounds.Outcome[result] {
	turns := make([][]rounds.Turn[result], len(rows))
	for i, r := range rows {
		turns[i] = append(turns[i], r.ours.turn(servers, r.name))
		if r.peer != nil {
			turns[i] = append(turns[i], r.peer.turn(servers, r.name+", against "+r.against))
		}
	}
	outcomes := rounds.Run(1+rateRounds(), turns)
	for _, o := range outcomes {
		for i := 0; i < len(o.Sides) && o.Err == nil; i++ {
			o.Sides[i] = o.Sides[i][1:]
		}
	}
	return outcomes
}

// restLimit bounds the wait for work that the turn before has left, such as logouts.
const restLimit = 500 * time.Millisecond

func (s side) turn(servers *rig, name string) rounds.Turn[result] {
	return func(round int) (result, error) {
		began := time.Now()
		descendants().awaitRest(restLimit)
		r, err := s(servers)
		if err != nil {
			return r, fmt.Errorf("%s: %w", name, err)
		}
		if *verbose {
			log.Printf("round %d, %s: %s per second, CPU %s + %s µs, p50 %s µs, p99 %s µs, in %.1f s", round, name,
				number(r.Rate), number(r.ServerCPU), number(r.LoadCPU), number(r.P50), number(r.P99), time.Since(began).Seconds())
		}
		return r, nil
	}
}

func printRates(out io.Writer, rows []rateRow, outcomes []rounds.Outcome[result]) (err error) {
	printRow := startTable(out, "work", "per second", "range", "CPU µs", "in nodes", "compared with", "its CPU µs", "ratio of rates")
	for i, o := range outcomes {
		if o.Err != nil { // the other rows are still of use
			printRow(rows[i].name, "failed")
			err = errors.Join(err, o.Err)
			continue
		}
		rates, inNodes := figures(o.Sides[0], result.rate), rounds.Summarize(figures(o.Sides[0], result.inNodes))
		ours := rounds.Summarize(rates)
		cells := []string{rows[i].name, number(ours.Median), span(ours), withRange(figures(o.Sides[0], result.cpu)), number(inNodes.Median)}
		if rows[i].peer != nil {
			peer := o.Sides[1]
			cells = append(cells, rows[i].against, withRange(figures(peer, result.cpu)), ratio(rates, figures(peer, result.rate)))
		}
		printRow(cells...)
	}
	return err
}

const longTurns = 5

// withLongTurns lengthens the turns of a table. With 256 callers, one call to Restate can take as long as a usual turn. And such a
// turn reaches each of 1,000 ids only a few times, so it would mostly measure their first messages.
func withLongTurns(t table) table {
	return table{t.name, func(out io.Writer, wanted selection) error {
		defer useTurns(longTurns*warmUp, longTurns**duration)()
		return t.measure(out, wanted)
	}}
}
