package bench

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"runtime/debug"
	"time"

	"github.com/spf13/cobra"

	"imroute/cli/kit"
)

// A generator is a process that holds a part of a crowd. It reads JSON from its standard input: one
// crowdShare, then crowdOrders. It answers each order with a crowdReport, and exits at the end of its input.
const (
	stepLogin   = "login"   // connect all clients
	stepCollect = "collect" // free the garbage of the logins
	stepTalk    = "talk"    // start the traffic
	stepTally   = "tally"   // report the traffic since the last tally, and note the Victim if there is one
	stepAwait   = "await"   // answer when the victim's clients are back, or after Most
	stepEnd     = "end"     // end the traffic, wait for its results, and report as stepTally does
	stepCheck   = "check"   // report what was lost
)

// crowdShare is the part of a crowd that one generator holds.
type crowdShare struct {
	Addrs          []string
	First, Clients int // numbers in the whole crowd
	Activity       float64
	Backoff, Most  time.Duration
}

type crowdOrder struct {
	Step   string
	Victim string // name of the node that is about to be killed
	Most   time.Duration
}

type crowdReport struct {
	Error string

	// Of stepTally.
	Live, Stored, Logins []time.Duration
	Failed               map[string]int64 // messages without an acknowledgement, by code
	Back                 []time.Time      // when clients of the victim were connected again
	Away                 int64            // its clients that are not back yet

	// Of stepCheck.
	Checked, Lost, Duplicated, Damaged int64
	Switched                           int64            // sessions that their clients replaced, because a node answered late
	Faults                             map[string]int64 // other things that must not happen
}

func newCrowdReport() crowdReport {
	return crowdReport{Failed: map[string]int64{}, Faults: map[string]int64{}}
}

func (r *crowdReport) add(part crowdReport) {
	r.Live = append(r.Live, part.Live...)
	r.Stored = append(r.Stored, part.Stored...)
	r.Logins = append(r.Logins, part.Logins...)
	r.Back = append(r.Back, part.Back...)
	r.Away += part.Away
	r.Checked += part.Checked
	r.Switched += part.Switched
	r.Lost += part.Lost
	r.Duplicated += part.Duplicated
	r.Damaged += part.Damaged
	for code, n := range part.Failed {
		r.Failed[code] += n
	}
	for fault, n := range part.Faults {
		r.Faults[fault] += n
	}
}

// generators are the processes of a crowd. They are killed when ctx ends, which also ends ask.
type generators struct {
	ctx     context.Context
	cancel  context.CancelFunc
	running []generator
	pids    []int
}

type generator struct {
	cmd     *exec.Cmd
	orders  *json.Encoder
	reports *json.Decoder
}

// startGenerators leaves what it has started to stop, also after an error.
func (o *crowdOptions) startGenerators(ctx context.Context, t Target) (*generators, error) {
	all := &generators{}
	all.ctx, all.cancel = context.WithCancel(ctx)
	for i := range o.generators {
		first, end := o.clients*i/o.generators, o.clients*(i+1)/o.generators
		share := crowdShare{Addrs: t.Addrs, First: first, Clients: end - first, Activity: o.activity, Backoff: o.backoff, Most: o.most}
		if err := all.start(o.IO.Executable, share); err != nil {
			return all, all.failure(i, err)
		}
	}
	return all, nil
}

func (all *generators) start(executable string, share crowdShare) error {
	cmd := exec.CommandContext(all.ctx, executable, "bench", "crowd-generator")
	cmd.Stderr = os.Stderr // for a panic
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr); err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	g := generator{cmd: cmd, orders: json.NewEncoder(in), reports: json.NewDecoder(out)}
	all.running = append(all.running, g)
	all.pids = append(all.pids, cmd.Process.Pid)
	return g.orders.Encode(share)
}

func (all *generators) stop() {
	all.cancel()
	for _, g := range all.running {
		_ = g.cmd.Wait() // it was killed
	}
}

// ask has all generators take a step at the same time, and returns the sum of their reports.
func (all *generators) ask(order crowdOrder) (crowdReport, error) {
	sum := newCrowdReport()
	for i, g := range all.running {
		if err := g.orders.Encode(order); err != nil {
			return sum, all.failure(i, err)
		}
	}
	for i, g := range all.running {
		var part crowdReport
		if err := g.reports.Decode(&part); err != nil {
			return sum, all.failure(i, fmt.Errorf("the process ended in step %q: %w", order.Step, err))
		}
		if part.Error != "" {
			return sum, all.failure(i, errors.New(part.Error))
		}
		sum.add(part)
	}
	return sum, nil
}

func (all *generators) failure(i int, err error) error {
	return cmp.Or(context.Cause(all.ctx), fmt.Errorf("generator %d: %w", i+1, err))
}

func newGeneratorCmd(a *kit.App) *cobra.Command {
	return &cobra.Command{
		Use: "crowd-generator", Short: `Hold a part of the clients of "bench crowd"`, Hidden: true, Args: kit.Args(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return serveOrders(cmd.Context(), json.NewDecoder(a.IO.In), json.NewEncoder(a.IO.Out))
		},
	}
}

func serveOrders(ctx context.Context, orders *json.Decoder, reports *json.Encoder) error {
	var share crowdShare
	if err := orders.Decode(&share); err != nil || share.Clients < 2 || len(share.Addrs) == 0 {
		return kit.Usage("", `only "imctl bench crowd" runs this command`)
	}
	c := newCrowd(share)
	defer c.close()
	for {
		var order crowdOrder
		err := orders.Decode(&order)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if err := reports.Encode(c.obey(ctx, order)); err != nil {
			return err
		}
	}
}

func (c *crowd) obey(ctx context.Context, order crowdOrder) (r crowdReport) {
	switch order.Step {
	case stepLogin:
		if err := c.dial(ctx, &Target{}, c.configure); err != nil {
			r.Error = err.Error()
		}
	case stepCollect:
		postponeCollections()
	case stepTalk:
		c.busy.Go(func() { c.talk(ctx) })
	case stepTally:
		return c.takeTally(order.Victim)
	case stepAwait:
		c.awaitReturns(ctx, order.Most)
	case stepEnd:
		c.endTalk()
		return c.takeTally("")
	case stepCheck:
		return c.check(ctx)
	}
	return r
}

// postponeCollections collects the garbage now, and then not until the memory has doubled. A collection
// delays all clients of a generator at once, which does not happen to real devices.
func postponeCollections() {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	limit := debug.SetMemoryLimit(-1)
	debug.SetMemoryLimit(min(2*int64(m.Sys), limit))
	percent := debug.SetGCPercent(-1) // also stops the collection every two minutes
	// The next collection lifts the limit. A process that outgrew it would collect all the time.
	runtime.AddCleanup(new(*byte), func(percent int) {
		debug.SetGCPercent(percent)
		debug.SetMemoryLimit(limit)
	}, percent)
}
