// Command compare measures imroute and a peer on the same work, in turns, and prints the ratios as
// Markdown. The peer is a cluster of three NATS servers, or another build of imctl. Further tables
// show what idle servers cost, and how imroute's cost grows with the work. "make compare" runs it.
// It is a module of its own, so that NATS stays out of the product's dependencies.
package main

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"time"
)

// result has the names of "imctl bench send --output json".
type result struct {
	Rate      float64 `json:"rate_per_s"`
	ServerCPU float64 `json:"server_cpu_s_per_million"`
	LoadCPU   float64 `json:"load_cpu_s_per_million"`
	latency   `json:"send"`
}

// latency counts from the moment of sending, in microseconds. So the timers of the two load
// generators do not enter the comparison.
type latency struct {
	P50 float64 `json:"sent_p50_us"`
	P99 float64 `json:"sent_p99_us"`
}

const warmUp = 500 * time.Millisecond

var (
	imctl    = flag.String("imctl", "../../imctl", "the build to measure")
	release  = flag.String("release", "", "compare with this imctl instead of NATS")
	only     = flag.String("only", "", "measure the rows that match this regular expression, or a set: peers, lone, rest or growth")
	sessions = flag.Int("sessions", 100_000, "absent sessions that a broadcast goes to")
	verbose  = flag.Bool("v", false, "in the growth table, show the errors that servers log and the time of each preparation")
	turns    = flag.Int("turns", 5, "runs of each side")
	duration = flag.Duration("duration", 2*time.Second, "measured time of a run")
)

// The sets of rows that -only can name.
const (
	setPeers  = "peers"  // the table of rates and latencies
	setLone   = "lone"   // those of its rows that depend most on the cost of a single message
	setRest   = "rest"   // the table of what idle servers cost
	setGrowth = "growth" // the table of how cost grows with the work
)

// selection reports whether to measure the row that has this name and belongs to these sets.
type selection func(name string, sets ...string) bool

func main() {
	log.SetFlags(0)
	flag.Parse()
	if err := compare(); err != nil {
		log.Fatal(err)
	}
}

func compare() error {
	pattern, err := regexp.Compile(*only)
	if err != nil {
		return err
	}
	if *turns < 1 {
		return fmt.Errorf("-turns is %d: want at least 1", *turns)
	}
	wanted := func(name string, sets ...string) bool {
		if slices.Contains([]string{setPeers, setLone, setRest, setGrowth}, *only) {
			return slices.Contains(sets, *only)
		}
		return pattern.MatchString(name)
	}
	name, err := firstLine(*imctl, "version")
	if err != nil {
		return err
	}
	fmt.Printf("Measured on %s: %s. Servers and clients shared %d cores of %s.\n",
		time.Now().Format(time.DateOnly), name, runtime.NumCPU(), processor())
	err = errors.Join(measurePeers(wanted), measureScenes(setRest, restScenes(), wanted))
	if *release != "" {
		return err
	}
	return errors.Join(err, measureScenes(setGrowth, growthScenes(), wanted))
}

// measurePeers prints the table, if any of its rows is wanted.
func measurePeers(wanted selection) error {
	unwanted := func(r row) bool { return !wanted(r.name, setPeers, r.set) }
	if len(slices.DeleteFunc(natsRows(""), unwanted)) == 0 { // before NATS is built for nothing
		return nil
	}
	rows, peerName, err := chooseRows()
	if err != nil {
		return err
	}
	fmt.Printf("\nAgainst %s. Each ratio is ours to the peer's, and the median of %d turns of %v.\n\n", peerName, *turns, *duration)
	fmt.Println("| imctl bench | peer | messages/s | to the peer | p50 | p50, worst turn | p99 | CPU µs: nodes + generator |")
	fmt.Println("| --- | --- | --- | --- | --- | --- | --- | --- |")
	var failures []error
	for _, r := range rows {
		if unwanted(r) {
			continue
		}
		if err := r.measure(); err != nil { // the other rows are still of use
			fmt.Printf("| %s | %s | failed | | | | | |\n", r.name, r.peerName)
			failures = append(failures, fmt.Errorf("%s: %w", r.name, err))
		}
	}
	return errors.Join(failures...)
}

func chooseRows() (rows []row, peerName string, err error) {
	if *release != "" {
		peerName, err = firstLine(*release, "version")
		return releaseRows(), peerName, err
	}
	server, err := firstLine("go", "tool", "-n", "nats-server")
	if err != nil {
		return nil, "", err
	}
	peerName, err = firstLine(server, "--version")
	return natsRows(server), peerName, err
}

// measure prints the row. The sides take turns in going first, so that a drift favours neither.
func (r row) measure() error {
	if r.prepare != nil {
		stop, err := r.prepare()
		if err != nil {
			return err
		}
		defer stop()
	}
	var ours, peers []result
	for turn := range 2 * *turns {
		side, results, who := r.ours, &ours, "imroute"
		if turn%4 == 1 || turn%4 == 2 {
			side, results, who = r.peer, &peers, "the peer"
		}
		got, err := side()
		if err != nil {
			return fmt.Errorf("%s: %w", who, err)
		}
		*results = append(*results, got)
	}
	each := func(figure func(ours, peer result) float64) (all []float64) {
		for i := range ours {
			all = append(all, figure(ours[i], peers[i]))
		}
		return all
	}
	over := func(figure func(ours, peer result) float64) float64 { return median(each(figure)) }
	p50 := each(func(a, b result) float64 { return a.P50 / b.P50 })
	cpu := "" // only "imctl bench" measures it
	if nodes := over(func(a, _ result) float64 { return a.ServerCPU }); nodes > 0 {
		cpu = fmt.Sprintf("%.2f + %.2f", nodes, over(func(a, _ result) float64 { return a.LoadCPU }))
	}
	fmt.Printf("| %s | %s | %.0f | %.2f × | %.2f × | %.2f × | %.2f × | %s |\n", r.name, r.peerName,
		over(func(a, _ result) float64 { return a.Rate }),
		over(func(a, b result) float64 { return a.Rate / b.Rate }),
		median(p50), slices.Max(p50),
		over(func(a, b result) float64 { return a.P99 / b.P99 }),
		cpu)
	return nil
}

func median(values []float64) float64 {
	slices.Sort(values)
	return (values[(len(values)-1)/2] + values[len(values)/2]) / 2
}

// bench runs "imctl bench" with these arguments, and with the usual times unless they name others.
func bench(binary, args string) (r result, err error) {
	command, flags, _ := strings.Cut(args, " ")
	args = fmt.Sprintf("bench %s --output json --warm %v --duration %v %s", command, warmUp, *duration, flags)
	out, err := output(binary, strings.Fields(args)...)
	if err != nil {
		return r, err
	}
	err = json.Unmarshal(out, &r)
	return r, err
}

func output(program string, args ...string) ([]byte, error) {
	cmd := exec.Command(program, args...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", program, err)
	}
	return out, nil
}

func firstLine(program string, args ...string) (string, error) {
	out, err := output(program, args...)
	line, _, _ := strings.Cut(string(out), "\n")
	return line, err
}

func processor() string {
	info, _ := os.ReadFile("/proc/cpuinfo") // only Linux has it
	if m := regexp.MustCompile(`model name\s*: (.*)`).FindSubmatch(info); m != nil {
		return string(m[1])
	}
	return runtime.GOARCH
}
