package nodetest

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"imroute/testdata/seed"
)

// matrixLine is the row of one fault in the table.
type matrixLine struct {
	name       string
	story      bool // see Fault.story
	runs       int
	operations int
	violations int
	late       int // number of recoveries that exceeded the promised time
	recoveries []time.Duration
	bound      time.Duration
	skipped    string // reason why this machine cannot run the fault
}

func matrixFaults() []Fault {
	return slices.Concat(Faults(), lineFaults(), clockFaults(), pathFaults(), holderFaults())
}

// TestFaultMatrix causes every fault again and again, each time in a new cluster with its own seed.
// It writes .results/faults.md:
//
//	IMROUTE_FAULTS=1 go test -race -timeout 2h -run TestFaultMatrix -v ./node/nodetest
//
// The first round runs every fault, however long that takes. Further runs start until
// IMROUTE_FAULTS_MINUTES (default 20) have passed. IMROUTE_FAULTS_ONLY selects faults by a part of
// their name. IMROUTE_SEED seeds the first run. A run repeats its fault for some seconds, or for less
// if the time would not be enough for every fault.
func TestFaultMatrix(t *testing.T) {
	if os.Getenv("IMROUTE_FAULTS") == "" {
		t.Skip("make faults runs it, in about an hour")
	}
	minutes := 20.0
	if v := os.Getenv("IMROUTE_FAULTS_MINUTES"); v != "" {
		var err error
		if minutes, err = strconv.ParseFloat(v, 64); err != nil {
			t.Fatalf("IMROUTE_FAULTS_MINUTES %q: %v", v, err)
		}
	}
	until := Now() + time.Duration(minutes*float64(time.Minute))
	next := seed.Of(t)
	seeds := rand.New(rand.NewPCG(next, 3))
	only := os.Getenv("IMROUTE_FAULTS_ONLY")
	var lines []*matrixLine
	var faults []Fault
	for _, f := range matrixFaults() {
		if strings.Contains(f.Name, only) {
			faults = append(faults, f)
			lines = append(lines, &matrixLine{name: f.Name, story: f.story != nil})
		}
	}
	if len(faults) == 0 {
		t.Fatalf("IMROUTE_FAULTS_ONLY: no fault has %q in its name", only)
	}
	ran := func(l *matrixLine) bool { return l.runs > 0 && !l.story }
	for round := 1; round == 1 || Now() < until && slices.ContainsFunc(lines, ran); round++ {
		began := Now()
		for i, f := range faults {
			if round > 1 && Now() >= until {
				break
			}
			if round > 1 && f.story != nil {
				continue
			}
			// The runs left in this round share the remaining time.
			share := min((until-Now())/time.Duration(len(faults)-i)-overhead, repeatFor)
			t.Run(fmt.Sprintf("%d/%s", round, f.Name), func(t *testing.T) { lines[i].run(t, f, next, share) })
			next = seeds.Uint64()>>32 + 1
		}
		t.Logf("round %d took %v", round, (Now() - began).Round(time.Second))
	}
	table := results{file: "faults.md", title: "Real processes under faults", command: "make faults"}
	table.method = fmt.Sprintf("Most faults run with a lease of %v instead of the default %v, and with shorter elections. "+
		"[Guarantees](../docs/reference/guarantees.md#failover-time) has the times for default settings.", FastTimings().Lease, DefaultTimings().Lease)
	table.row("fault", "runs", "operations", "violations", "recovery, median", "worst", "promised")
	for _, l := range lines {
		switch {
		case l.skipped != "":
			t.Logf("NOT RUN: %s: %s", l.name, l.skipped)
			table.row(l.name, "skipped: "+l.skipped, "", "", "", "", "")
		case l.runs > 0:
			l.write(&table)
		}
	}
	table.publish(t)
}

const (
	// repeatFor limits the time for which one run repeats its fault.
	repeatFor = 7 * time.Second
	// overhead is the approximate time to start a cluster, check the history and stop the
	// cluster.
	overhead = 6 * time.Second
)

// run repeats a fault until share has passed.
func (l *matrixLine) run(t *testing.T, f Fault, seed uint64, share time.Duration) {
	if f.Skip != nil {
		if why := f.Skip(); why != "" {
			l.skipped = why
			t.Skip(why)
		}
	}
	// A run counts even if the test ends during the run.
	l.runs++
	before := l.violations
	defer func() {
		if t.Failed() && l.violations == before {
			l.violations++
		}
	}()
	o := f.Options
	o.Seed = seed
	c := Start(t, o)
	if f.story != nil {
		l.operations += f.story(t, c)
		return
	}
	if f.Bound != nil {
		l.bound = f.Bound(c.Timings)
	}
	w := c.Load(t, f.Load)
	for began := Now(); ; {
		took := w.Inject(t, f)
		l.recoveries = append(l.recoveries, took)
		if l.bound != 0 && took > l.bound {
			l.late++
			t.Logf("recovered after %v, promised within %v", took, l.bound)
		}
		if f.once || Now()-began > share {
			break
		}
	}
	found := w.Finish(t)
	l.operations += found.Operations
	l.violations += len(found.Violations)
	c.AwaitAgreement(t, startWait)
}

func (l *matrixLine) write(table *results) {
	median, worst, promised := "-", "-", "-"
	if n := len(l.recoveries); n > 0 {
		slices.Sort(l.recoveries)
		median, worst = seconds(l.recoveries[n/2]), seconds(l.recoveries[n-1])
	}
	if l.bound != 0 {
		promised = seconds(l.bound)
		if l.late > 0 {
			promised += fmt.Sprintf(" (missed %d of %d)", l.late, len(l.recoveries))
		}
	}
	table.row(l.name, l.runs, l.operations, l.violations, median, worst, promised)
}

func seconds(d time.Duration) string { return fmt.Sprintf("%.2f s", d.Seconds()) }
