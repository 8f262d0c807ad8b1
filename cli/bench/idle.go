package bench

import (
	"context"
	"os"
	"time"

	"github.com/spf13/cobra"

	"imroute/cli/dev"
	"imroute/cli/kit"
	"imroute/node/client"
)

func newIdleCmd(a *kit.App) *cobra.Command {
	o := &runOptions{App: a}
	var clients int
	c := &cobra.Command{
		Use: "idle", Short: "Measure the memory and CPU cost of idle connections",
		Long: `Idle connects many clients to the first node. The clients then send only heartbeats. It measures the
memory of that node per client, and the CPU time of all nodes. On Linux, local connections come from
many addresses of 127.0.0.0/8; memory and CPU are only known there. --warm is the time between the
last login and the measurement.`,
		Args: kit.Args(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if clients < 1 || clients > 1_000_000 {
				return kit.Usage("", "--clients %d: want 1 to 1000000", clients)
			}
			return o.drive(cmd.Context(), 1, func(ctx context.Context, t Target, _ *dev.Cluster) (Result, error) {
				return o.idle(ctx, t, clients)
			})
		},
	}
	o.flags(c)
	o.tlsFlag(c)
	o.profilesFlag(c)
	o.jsonFlag(c)
	c.Flags().IntVar(&clients, "clients", 10_000, "number of connections")
	return c
}

// idle measures the cost of idle connections: the memory of the node that holds them, and the CPU
// time of all nodes. A session that ends meanwhile counts as lost.
func (o *runOptions) idle(ctx context.Context, t Target, clients int) (Result, error) {
	r := Result{Name: "imroute-idle", Pairs: clients, Cluster: t.Cluster}
	if err := checkFiles(clients); err != nil {
		return r, err
	}
	f := newFleet(clients, "i")
	defer f.close()
	err := o.measureIdle(ctx, t, &r, func() error {
		return f.dial(ctx, &t, func(i int, cfg *client.Config) {
			cfg.Addrs = t.Addrs[:1]
			cfg.DialContext = sourceDialer(t.Addrs[0], i)
		})
	})
	if r.Idle == nil {
		return r, err
	}
	for _, c := range f.clients {
		if c.State().Kind == client.Connected {
			r.Received++
		}
	}
	r.quantiles(f.latency.sum())
	r.Lost = max(int64(clients)-r.Received, f.moved.Load())
	r.count(r.Lost, "idle session ended", "idle sessions ended", "")
	return r, err
}

// measureIdle measures the r.Pairs connections that connect opens to the first node. It sets r.Idle
// once the measured time has begun.
func (o *runOptions) measureIdle(ctx context.Context, t Target, r *Result, connect func() error) error {
	pid := 0 // no process has this number, and then the memory is 0
	if len(t.PIDs) > 0 {
		pid = t.PIDs[0]
	}
	idle := &IdleResult{RSSBefore: rssOf(pid)}
	start := time.Now()
	if err := connect(); err != nil {
		return err
	}
	idle.ConnectMS = time.Since(start).Milliseconds()
	if err := t.wait(ctx, "settling", o.warm); err != nil {
		return err
	}
	used := startUsage(t.PIDs)
	err := t.wait(ctx, "measuring", o.duration)
	u := used()
	idle.RSSAfter, idle.LoadRSS = rssOf(pid), rssOf(os.Getpid())
	idle.PerConn = (idle.RSSAfter - idle.RSSBefore) / int64(r.Pairs)
	if s := u.took.Seconds(); s > 0 {
		idle.NodesCPUMS, idle.LoadCPUMS = int64(u.servers.Seconds()*1e3/s), int64(u.self.Seconds()*1e3/s)
	}
	r.DurationMS, r.Idle = u.took.Milliseconds(), idle
	if idle.ConnectMS > 0 {
		r.Rate = float64(r.Pairs) * 1e3 / float64(idle.ConnectMS)
	}
	return err
}
