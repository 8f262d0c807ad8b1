package faults

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"imroute/testdata/kit/seed"
)

var (
	matrixShard    = flag.String("shard", "", "the `part` of the faults that TestFaultMatrix runs, such as 1/3")
	repeatFaults   = flag.Duration("for", 0, "how long TestFaultMatrix repeats the faults")
	clustersAtOnce = flag.Int("at-once", runtime.NumCPU()+1, "how many clusters TestFaultMatrix runs at once")
)

// matrixLine is the row of one fault in the table.
type matrixLine struct {
	Fault
	runs       int
	operations int
	violations int
	late       int // number of recoveries that exceeded the promised time
	recoveries []time.Duration
	bound      time.Duration
	skipped    string // reason why this machine cannot run the fault
}

func matrixFaults() []Fault {
	return slices.Concat(Faults(), lineFaults(), clockFaults(), pathFaults(), holderFaults(), fleetFaults(), shopFaults())
}

// TestFaultMatrix causes every fault once, each in a new cluster with its own seed. It writes
// .results/faults.md. FAULTS.md explains the flags.
func TestFaultMatrix(t *testing.T) {
	onRequest(t, "part of make faults")
	lines, file := chosenLines(t)
	atOnce := max(*clustersAtOnce, 1)
	if atOnce > 1 {
		for _, l := range lines {
			l.Fault = forBusyMachine(l.Fault)
		}
	}
	until := Now() + *repeatFaults
	next := seed.Of(t)
	seeds := rand.New(rand.NewPCG(next, 3))
	var runs errgroup.Group // a cluster mostly waits for its fault to pass
	runs.SetLimit(atOnce)
	repeats := func(l *matrixLine) bool { return l.runs > 0 && l.story == nil && Now() < until }
	for round := 1; round == 1 || slices.ContainsFunc(lines, repeats); round++ {
		began := Now()
		for _, l := range lines {
			if round > 1 && !repeats(l) {
				continue
			}
			seed := next
			runs.Go(func() error {
				t.Run(fmt.Sprintf("%d/%s", round, l.Name), func(t *testing.T) { l.run(t, seed, until) })
				return nil
			})
			next = seeds.Uint64()>>32 + 1
		}
		_ = runs.Wait() // t has the failures
		t.Logf("round %d took %v", round, (Now() - began).Round(time.Second))
	}
	table := results{file: file, title: "Real processes under faults", command: "make faults"}
	table.method = fmt.Sprintf("Clusters at once: %d. The promised times follow from the timings of each run. ", atOnce) +
		"[Guarantees](../docs/reference/guarantees.md#failover-time) has the times for default settings."
	table.row("fault", "runs", "operations", "violations", "recovery, median", "worst", "promised")
	for _, l := range lines {
		switch {
		case l.skipped != "":
			t.Logf("NOT RUN: %s: %s", l.Name, l.skipped)
			table.row(l.Name, "skipped: "+l.skipped, "", "", "", "", "")
		case l.runs > 0:
			l.write(&table)
		}
	}
	table.publish(t)
}

// chosenLines returns the faults that the flags select, and the file for their results. It builds
// the binaries first, because a compiler would starve the clusters.
func chosenLines(t *testing.T) (lines []*matrixLine, file string) {
	shard, shards, file := 1, 1, "faults.md"
	if v := *matrixShard; v != "" {
		if _, err := fmt.Sscanf(v+"\n", "%d/%d\n", &shard, &shards); err != nil || shard < 1 || shard > shards {
			t.Fatalf("the shard is %q: want its number and the count of all, such as 1/3", v)
		}
		file = fmt.Sprintf("faults-%d-of-%d.md", shard, shards)
	}
	for i, f := range matrixFaults() {
		if i%shards != shard-1 || !strings.Contains(f.Name, *only) {
			continue
		}
		l := &matrixLine{Fault: f}
		if f.Skip != nil {
			l.skipped = f.Skip()
		}
		if slices.ContainsFunc(clockFaults(), func(other Fault) bool { return other.Name == f.Name }) {
			binary(t, builtShiftable)
		}
		lines = append(lines, l)
	}
	if len(lines) == 0 {
		t.Fatalf("no fault of this shard has %q in its name", *only)
	}
	Binary(t)
	return lines, file
}

// repeatFor limits the time for which one cluster gets its fault again in a long run.
const repeatFor = 7 * time.Second

// run causes the fault in a new cluster. It repeats it only before until.
func (l *matrixLine) run(t *testing.T, seed uint64, until time.Duration) {
	if l.skipped != "" {
		t.Skip(l.skipped)
	}
	f := l.Fault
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
		}
		checkRecovery(t, f, took, c.Timings)
		if f.once || Now() > min(began+repeatFor, until) {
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
	table.row(l.Name, l.runs, l.operations, l.violations, median, worst, promised)
}

func seconds(d time.Duration) string { return fmt.Sprintf("%.2f s", d.Seconds()) }
