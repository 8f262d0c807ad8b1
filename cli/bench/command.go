package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"imroute/cli/dev"
	"imroute/cli/internal/flagkind"
	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/auth"
	"imroute/node/client"
)

func NewCmd(a *kit.App) *cobra.Command {
	c := kit.Group("bench", "Measure a cluster under the load of many clients",
		newSendCmd(a), newGroupCmd(a), newLoginCmd(a), newIdleCmd(a), newFailoverCmd(a), newMQTTCmd(a),
		newCrowdCmd(a), newGeneratorCmd(a))
	c.Long = `Bench is the load generator. It starts its own cluster on this machine, with temporary data, and
drives it through the Go SDK. --addr names the client addresses of another cluster, one per node.
The exit code is 1 if a login failed, or a message was lost, duplicated, reordered or damaged.

Figures of different machines cannot be compared. Compare runs taken in turns on one machine.`
	return c
}

// runOptions are shared by all subcommands.
type runOptions struct {
	*kit.App
	nodes     int
	portBase  int
	transport string
	onlyJSON  bool
	profiles  string // a folder
	pids      []int
	tokens    bool
	tls       bool
	logLevel  string
	warm      time.Duration
	duration  time.Duration
	nodeArgs  []string // for each node of its own cluster
}

// runMost bounds the time of a run besides warm-up and measuring: logins, draining, disconnecting.
const runMost = 10 * time.Minute

func (o *runOptions) flags(c *cobra.Command) {
	f := c.Flags()
	f.IntVar(&o.nodes, "nodes", 3, "number of nodes of its own cluster")
	f.IntVar(&o.portBase, "port-base", 18900, "first port of its own cluster; if a port is taken, the node gets a free one")
	flagkind.Text(f, &o.logLevel, "log-level", "error", "log level of its own nodes; the logs are shown if the nodes do not start")
	flagkind.Text(f, &o.transport, "transport", "tcp", "how clients connect: tcp or ws (WebSocket)")
	f.IntSliceVar(&o.pids, "pids", nil, "process ids of the nodes at --addr, in the same order, to read their CPU time and memory")
	f.BoolVar(&o.tokens, "tokens", false, "with --addr: get a login token for each client through the admin API (not needed in development mode)")
	f.DurationVar(&o.duration, "duration", 5*time.Second, "how long to measure")
	f.DurationVar(&o.warm, "warm", 1500*time.Millisecond, "how long to warm up before measuring")
	kit.OneOf(c, "transport", "tcp", "ws")
	kit.OneOf(c, "log-level", "debug", "info", "warn", "error")
}

// tlsFlag adds --tls, for the runs whose clients keep the addresses of the Target.
func (o *runOptions) tlsFlag(c *cobra.Command) {
	c.Flags().BoolVar(&o.tls, "tls", false, "clients of its own cluster connect with TLS; with --addr, write tls:// or wss:// instead")
}

// jsonFlag adds --only-json, for the runs in which the form of frames matters.
func (o *runOptions) jsonFlag(c *cobra.Command) {
	c.Flags().BoolVar(&o.onlyJSON, "only-json", false, "with --transport ws: send frames as JSON text instead of the binary form")
}

func (o *runOptions) check(least int) error {
	switch {
	case o.transport != "tcp" && o.transport != "ws":
		return kit.Usage("", "--transport %q: want tcp or ws", o.transport)
	case o.onlyJSON && o.transport != "ws":
		return kit.Usage("", "--only-json needs --transport ws")
	case len(o.Addrs) > 0 && o.profiles != "":
		return kit.Usage("", "--profiles is for its own cluster: other nodes serve /debug/pprof/profile at their admin address")
	case o.duration <= 0 || o.duration > time.Hour:
		return kit.Usage("", "--duration must be more than 0 and at most 1h")
	case o.warm < 0 || o.warm > time.Hour:
		return kit.Usage("", "--warm must be from 0 to 1h")
	case len(o.Addrs) == 0 && len(o.pids) > 0:
		return kit.Usage("", "--pids needs --addr")
	case len(o.Addrs) > 0 && o.tls:
		return kit.Usage("", "--tls is for its own cluster: begin each --addr with tls:// or wss:// instead")
	case len(o.Addrs) == 0 && o.tokens:
		return kit.Usage("", "--tokens needs --addr: its own cluster uses no tokens")
	case len(o.Addrs) == 0 && o.nodes < least:
		return kit.Usage("", "--nodes %d: this run needs at least %d", o.nodes, least)
	}
	if n := len(kit.SplitAddrs(o.Addrs...)); n > 0 && n < least {
		return kit.Usage("", "--addr names %d client address(es): this run needs those of at least %d nodes", n, least)
	}
	return nil
}

// runFunc measures a cluster. own is nil if --addr named the cluster.
type runFunc func(ctx context.Context, t Target, own *dev.Cluster) (Result, error)

// drive starts or finds the cluster, measures it, cleans up and prints the result, also after
// Ctrl-C.
func (o *runOptions) drive(ctx context.Context, least int, run runFunc) (err error) {
	if err := o.check(least); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, o.warm+o.duration+runMost, fmt.Errorf("not done within %s", o.warm+o.duration+runMost))
	defer cancel()
	t := Target{Transport: o.transport, Phase: o.phase, Cluster: "given", onlyJSON: o.onlyJSON}
	var own *dev.Cluster
	if len(o.Addrs) > 0 {
		if err := o.given(ctx, &t); err != nil {
			return err
		}
	} else {
		o.phase("starting nodes")
		nodeArgs := o.nodeArgs
		if o.tls {
			path, trust, err := writeCertificate()
			if err != nil {
				return kit.Fail("bench", "", "cannot make a certificate: %w", err)
			}
			defer os.Remove(path)
			nodeArgs = append(nodeArgs, "--client-cert", path, "--client-key", path)
			t.Configure = func(cfg *client.Config) error {
				cfg.TLS = trust
				return nil
			}
		}
		if own, err = dev.StartClusterWith(ctx, o.App, o.nodes, o.portBase, o.logLevel, nodeArgs); err != nil {
			return err
		}
		defer func() { err = cmp.Or(err, own.Stop()) }()
		t.Cluster = "own"
		for _, n := range own.Nodes() {
			t.Addrs, t.PIDs = append(t.Addrs, o.addressOf(n)), append(t.PIDs, n.PID)
		}
	}
	if o.profiles != "" {
		run = o.profiled(run)
	}
	r, err := run(ctx, t, own)
	return o.report(r, err)
}

// addressOf returns where clients connect to a node of the run's own cluster.
func (o *runOptions) addressOf(n *dev.Node) string {
	switch {
	case o.transport == "ws" && o.tls:
		return "wss://" + n.ClientWS
	case o.transport == "ws":
		return "ws://" + n.ClientWS
	case o.tls:
		return "tls://" + n.ClientTCP
	}
	return n.ClientTCP
}

// phase tells a person at a terminal what the run is doing.
func (o *runOptions) phase(name string) {
	if o.IO.ErrTTY {
		o.Note("%s", name)
	}
}

// report prints a result. Its problems become an error.
func (o *runOptions) report(r Result, err error) error {
	if err != nil && !errors.Is(err, kit.ErrInterrupted) {
		return o.benchError(err)
	}
	if r.DurationMS == 0 && err != nil {
		return err // nothing was measured yet
	}
	if e := o.showResult(r); e != nil {
		return e
	}
	if err != nil {
		o.Note("interrupted: the results cover only the time before")
		return err
	}
	if len(r.Problems) > 0 {
		hint := `if the cluster answered "overloaded", lower --rate or --window; otherwise see the nodes' logs`
		if r.crowd != nil {
			hint = "if this machine was overloaded, lower --activity, or raise --backoff and --most"
		}
		return kit.Fail("bench_failed", hint, "this run had problems: %s", strings.Join(r.Problems, "; "))
	}
	return nil
}

func (o *runOptions) benchError(err error) error {
	if f, ok := errors.AsType[*kit.Failure](err); ok {
		return f
	}
	f := kit.Fail("bench", "", "%w", err)
	if w, ok := errors.AsType[*wire.Error](err); ok {
		f = kit.CodeError(w.Code, err.Error(), "")
		f.Exit = kit.ExitError
	}
	return f
}

// given describes the nodes at --addr.
func (o *runOptions) given(ctx context.Context, t *Target) error {
	for _, addr := range kit.SplitAddrs(o.Addrs...) {
		if o.transport == "ws" && !strings.Contains(addr, "://") {
			addr = "ws://" + addr
		}
		if err := kit.CheckClientAddr(addr); err != nil {
			return err
		}
		if web := strings.HasPrefix(addr, "ws://") || strings.HasPrefix(addr, "wss://"); web != (o.transport == "ws") {
			return kit.Usage("", "--addr %s does not fit --transport %s", addr, o.transport)
		}
		t.Addrs = append(t.Addrs, addr)
	}
	t.PIDs = o.pids
	tc, err := kit.TLSConfig(o.CA)
	if err != nil {
		return err
	}
	var api kit.Target
	if o.tokens {
		if api, err = o.AdminTarget(false); err != nil {
			return err
		}
	}
	login := kit.LoginOptions{App: o.App, Lists: auth.Lists{Join: &[]string{"*"}}}
	t.Configure = func(cfg *client.Config) error {
		cfg.TLS = tc
		if !o.tokens {
			return nil
		}
		id, err := kit.ClientID("", cfg.Client)
		if err != nil {
			return err
		}
		return login.OwnToken(ctx, cfg, api, id)
	}
	return nil
}

// showResult prints a result: everything as JSON, or the main figures as a table.
func (o *runOptions) showResult(r Result) error {
	offered := "flat out"
	if r.Offered > 0 {
		offered = count(r.Offered) + "/s"
	}
	t := kit.NewTable("RUN", "PAIRS", "SIZE", "OFFERED", "RECEIVED", "LOST", "RATE", "P50", "P99", "P99.9", "SERVER CPU", "LOAD CPU", "TIME")
	t.Row(r.Name, r.Pairs, r.Size, offered, r.Received, r.Lost, count(r.Rate)+"/s", micros(r.P50), micros(r.P99), micros(r.P999),
		cpu(r.ServerCPU), cpu(r.LoadCPU), time.Duration(r.DurationMS)*time.Millisecond)
	var f kit.Table
	if i := r.Idle; i != nil {
		f.Field("memory of the node", fmt.Sprintf("%s → %s, %s per connection", megabytes(i.RSSBefore), megabytes(i.RSSAfter), kilobytes(i.PerConn)))
		f.Field("memory of the generator", megabytes(i.LoadRSS))
		f.Field("CPU while idle", fmt.Sprintf("nodes %d ms/s, generator %d ms/s", i.NodesCPUMS, i.LoadCPUMS))
		f.Field("all connected after", time.Duration(i.ConnectMS)*time.Millisecond)
	}
	if v := r.Failover; v != nil {
		victim := v.Victim
		if v.WasLeader {
			victim += ", which led"
		}
		f.Field("killed", victim)
		f.Field("all routed again after", orNever(v.AllRoutedMS))
		f.Field("others before", fmt.Sprintf("p50 %s, p99 %s", micros(v.BeforeP50), micros(v.BeforeP99)))
		f.Field("others meanwhile", fmt.Sprintf("p50 %s, p99 %s", micros(v.MeanwhileP50), micros(v.MeanwhileP99)))
	}
	if r.crowd != nil {
		r.crowd.show(&f)
	}
	f.Field("cluster", r.Cluster)
	whole := struct {
		Result
		Crowd *crowdResult `json:"crowd,omitempty"`
	}{r, r.crowd}
	return o.Event(whole, "%s%s", t, &f)
}

func orNever(ms int64) string {
	if ms == 0 {
		return "never"
	}
	return (time.Duration(ms) * time.Millisecond).String()
}

// count formats a large number with commas.
func count(v float64) string {
	s := fmt.Sprintf("%.0f", math.Abs(v))
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	if v <= -0.5 {
		s = "-" + s
	}
	return s
}

func micros(us float64) string { return kit.Short(time.Duration(us * 1e3)) }

// cpu formats CPU seconds per million messages; "" if the figure is not known.
func cpu(s float64) string {
	if s == 0 {
		return ""
	}
	if s >= 100 { // %g would use an exponent from 1,000 on
		return fmt.Sprintf("%.0f s/M", s)
	}
	return fmt.Sprintf("%.3g s/M", s)
}

func megabytes(b int64) string { return fmt.Sprintf("%.1f MiB", float64(b)/(1<<20)) }

func kilobytes(b int64) string { return fmt.Sprintf("%.1f KiB", float64(b)/(1<<10)) }
