package bench

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"imroute/cli/dev"
	"imroute/cli/kit"
	"imroute/cli/serve"
	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/client"
)

type failoverOptions struct {
	runOptions
	clients int // of the killed node
	leader  bool
	most    time.Duration

	pairs, size int // of other clients, between the nodes that stay
	rate        float64
}

func newFailoverCmd(a *kit.App) *cobra.Command {
	o := &failoverOptions{App: a}
	c := &cobra.Command{
		Use: "failover", Short: "Measure how long clients are offline after their node is killed",
		Long: `Failover connects many clients to one node of its own cluster, kills that node, and measures how long
each client takes to be reachable again. Each must then acknowledge a message. Meanwhile, --pairs
other clients on the other nodes send messages at --rate, from a separate process, to show what
others notice.`,
		Args: kit.Args(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch {
			case len(o.Addrs) > 0:
				return kit.Usage("leave out --addr: the command starts its own cluster", "\"bench failover\" kills a node, so it only works on its own cluster")
			case o.clients < 1 || o.clients > 1_000_000:
				return kit.Usage("", "--clients %d: want 1 to 1000000", o.clients)
			case o.most <= 0 || o.most > runMost/2:
				return kit.Usage("", "--most must be more than 0 and at most %s", runMost/2)
			case o.pairs < 1 || o.rate <= 0:
				return kit.Usage("", "--pairs and --rate must be more than 0")
			}
			if err := o.load(o.duration).Validate(); err != nil {
				return kit.Usage("", "%w", err)
			}
			return o.drive(cmd.Context(), 3, o.measure)
		},
	}
	o.flags(c)
	f := c.Flags()
	f.IntVar(&o.clients, "clients", 1000, "clients of the killed node")
	f.BoolVar(&o.leader, "leader", false, "kill the Raft leader (default: another node)")
	f.IntVar(&o.pairs, "pairs", 20, "pairs of other clients")
	f.Float64Var(&o.rate, "rate", 1000, "messages per second of the other clients, acknowledged by their recipients")
	f.IntVar(&o.size, "size", 128, "payload size in bytes")
	f.DurationVar(&o.most, "most", 30*time.Second, "how long clients may take to be reachable again")
	return c
}

// leaderOf returns the index of the leader.
func leaderOf(ctx context.Context, nodes []*dev.Node) (int, error) {
	c, err := admin.NewClient(admin.ClientConfig{Addrs: []string{nodes[0].Admin}, Timeout: 5 * time.Second})
	if err != nil {
		return 0, err
	}
	defer c.Close()
	s, err := c.ClusterStatus(ctx)
	if err != nil {
		return 0, fmt.Errorf("asking who leads: %w", err)
	}
	i := slices.IndexFunc(nodes, func(n *dev.Node) bool { return n.Name == s.Leader })
	if i < 0 {
		return 0, fmt.Errorf("no node leads at the moment (%q)", s.Leader)
	}
	return i, nil
}

// measure measures how long the clients of a killed node are unreachable, and what other clients
// notice. The clients log in at other nodes by themselves, and each must then acknowledge a
// message. A client counts as lost if it is not back within --most, or does not get that message.
func (o *failoverOptions) measure(ctx context.Context, t Target, own *dev.Cluster) (Result, error) {
	r := Result{Name: "imroute-failover", Pairs: o.clients, Size: o.size, Cluster: t.Cluster, Offered: o.rate}
	victim, err := leaderOf(ctx, own.Nodes())
	if err != nil {
		return r, err
	}
	if !o.leader {
		victim = (victim + 1) % len(t.Addrs)
	}
	// Some clients reconnect before their old connection is closed.
	if err := checkFiles(o.clients + o.clients/10 + 2*o.pairs); err != nil {
		return r, err
	}
	out := &FailoverResult{Victim: own.Nodes()[victim].Name, WasLeader: o.leader}
	stay := t
	stay.Addrs = slices.Concat(t.Addrs[:victim], t.Addrs[victim+1:])
	w := &wanderers{fleet: newFleet(o.clients, "f"), base: time.Now(), home: make([]atomic.Int64, o.clients), all: make(chan struct{})}
	defer w.close()
	if err := w.fleet.dial(ctx, &t, w.configure(t.Addrs[victim], stay.Addrs)); err != nil {
		return r, err
	}
	t.Phase("measuring the other clients")
	before, err := o.others(ctx, stay, &r, "before", o.duration)
	if err != nil {
		return r, err
	}
	meanwhile, err := o.during(ctx, stay, &r, func(ctx context.Context) error {
		start := time.Now()
		defer func() { r.over(w.back.Load(), usage{took: time.Since(start)}) }() // CPU time per million clients means nothing here
		t.Phase("killing " + out.Victim)
		w.killed.Store(int64(w.now()))
		own.Kill(victim)
		return w.wait(ctx, o.most)
	})
	out.BeforeP50, out.BeforeP99, out.MeanwhileP50, out.MeanwhileP99 = before.P50, before.P99, meanwhile.P50, meanwhile.P99
	out.OthersLost = before.Lost + meanwhile.Lost
	times := w.times()
	r.quantiles(times)
	r.Received = int64(times.Count())
	if err == nil && int(r.Received) == o.clients {
		out.AllRoutedMS = r.DurationMS
	}
	r.Failover = out
	if err == nil {
		r.Lost, err = w.probe(ctx, t, stay.Addrs)
		r.count(r.Lost, "client could not be reached", "clients could not be reached", " after "+o.most.String())
	}
	return r, err
}

func (o *failoverOptions) load(d time.Duration) SendOptions {
	return SendOptions{Pairs: o.pairs, Size: o.size, Rate: o.rate, Placement: Across, Ack: wire.AckClient, Warm: o.warm, Duration: d}
}

// others lets the other pairs send messages for d, from the first of the nodes that stay to the
// second. It adds their problems to r.
func (o *failoverOptions) others(ctx context.Context, stay Target, r *Result, phase string, d time.Duration) (Result, error) {
	got, err := o.apart(ctx, stay, o.load(d))
	r.Duplicated += got.Duplicated
	r.Disordered += got.Disordered
	r.Damaged += got.Damaged
	for _, text := range got.Problems {
		r.problem("other clients, %s: %s", phase, text)
	}
	return got, err
}

// settled is how long the others have sent messages before the kill.
const settled = time.Second

// during runs do while the others send messages. If they fail, the context of do ends.
func (o *failoverOptions) during(ctx context.Context, stay Target, r *Result, do func(context.Context) error) (got Result, err error) {
	enough := errors.New("enough")
	talking, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var wg sync.WaitGroup
	var failed error
	wg.Go(func() {
		got, failed = o.others(talking, stay, r, "meanwhile", 2*o.most)
		stop(failed)
	})
	if err = kit.Pause(talking, o.warm+settled); err == nil {
		err = do(talking)
	}
	stop(enough)
	wg.Wait()
	switch {
	case failed != nil && !errors.Is(failed, enough):
		err = failed
	case err == nil && got.DurationMS == 0:
		err = errors.New("the other clients measured nothing: raise --duration or --most")
	}
	return got, err
}

// apart runs "bench send" in its own process. This process has thousands of other clients to serve,
// which would delay the measured pairs. If ctx ends early, apart returns what was measured until
// then, with ctx's cause.
func (o *runOptions) apart(ctx context.Context, t Target, s SendOptions) (r Result, err error) {
	args := []string{
		"bench", "send", "--addr", strings.Join(t.Addrs, ","), "--transport", t.Transport, "--output", "json",
		"--ack", s.Ack.String(), "--pairs", strconv.Itoa(s.Pairs), "--size", strconv.Itoa(s.Size),
		"--rate", strconv.FormatFloat(s.Rate, 'g', -1, 64), "--warm", s.Warm.String(), "--duration", s.Duration.String(),
	}
	if s.Placement != Across { // which is the default
		args = append(args, "--"+s.Placement)
	}
	cmd := exec.CommandContext(ctx, o.IO.Executable, args...)
	cmd.WaitDelay = serve.CloseTimeout
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	var words bytes.Buffer
	cmd.Stderr = &words
	out, err := cmd.Output()
	switch {
	case len(out) > 0: // otherwise the result names the problems
		err = json.Unmarshal(out, &r)
	case ctx.Err() == nil:
		err = fmt.Errorf("the process of the other clients: %w: %s", err, strings.TrimSpace(words.String()))
	}
	if ctx.Err() != nil {
		return r, context.Cause(ctx)
	}
	return r, err
}

// wanderers are the clients of the killed node.
type wanderers struct {
	*fleet
	base   time.Time
	home   []atomic.Int64 // when each client was back; 0: not yet
	killed atomic.Int64
	back   atomic.Int64
	all    chan struct{} // closed when all clients are back
}

func (w *wanderers) now() time.Duration { return time.Since(w.base) }

// configure connects all clients to the victim first. Their next addresses are spread evenly.
func (w *wanderers) configure(victim string, others []string) func(int, *client.Config) {
	return func(i int, cfg *client.Config) {
		next := i % len(others)
		cfg.Addrs = slices.Concat([]string{victim}, others[next:], others[:next])
		cfg.DialContext, cfg.ConcurrentDials = sourceDialer(victim, i), true
		cfg.OnMessage = func(client.Message) {} // acknowledges the probe
		cfg.OnState = func(s client.State) {
			if w.killed.Load() != 0 && s.Kind == client.Connected && w.home[i].CompareAndSwap(0, int64(w.now())) {
				if w.back.Add(1) == int64(len(w.home)) {
					close(w.all)
				}
			}
		}
	}
}

// wait returns when all clients are back, or after most.
func (w *wanderers) wait(ctx context.Context, most time.Duration) error {
	timed, cancel := context.WithTimeout(ctx, most)
	defer cancel()
	select {
	case <-w.all:
	case <-timed.Done():
	}
	return context.Cause(ctx)
}

// times returns how long each client was away.
func (w *wanderers) times() *Histogram {
	h := new(Histogram)
	for i := range w.home {
		if at := w.home[i].Load(); at != 0 {
			h.Add(time.Duration(at - w.killed.Load()))
		}
	}
	return h
}

// probe sends a message to each client and returns how many did not acknowledge it.
func (w *wanderers) probe(ctx context.Context, t Target, addrs []string) (failed int64, err error) {
	from, err := login(ctx, &t, client.Config{Client: w.prefix + "-probe", Addrs: addrs}, time.Minute)
	if err != nil {
		return 0, err
	}
	defer kit.Close(ctx, from) // the run is over
	var lost atomic.Int64
	var g errgroup.Group
	g.SetLimit(dialAtOnce)
	for i := range w.clients {
		g.Go(func() error {
			res, err := from.Send(ctx, w.id(i), []byte("probe"), client.WithAck(wire.AckClient), client.WithTimeout(5*time.Second))
			if err != nil || res.Code != wire.Delivered {
				lost.Add(1)
			}
			return nil
		})
	}
	_ = g.Wait()
	return lost.Load(), context.Cause(ctx)
}
