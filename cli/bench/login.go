package bench

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"imroute/cli/dev"
	"imroute/cli/kit"
	"imroute/node/client"
)

func newLoginCmd(a *kit.App) *cobra.Command {
	o := &runOptions{App: a}
	var concurrency int
	c := &cobra.Command{
		Use: "login", Short: "Measure logins per second, each over a new connection",
		Long: `Login logs in with a new client id and a new connection each time, at all nodes in turn. It measures
logins per second and the time of each login. Each client disconnects at once.`,
		Args: kit.Args(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if concurrency < 1 || concurrency > MaxPairs {
				return kit.Usage("", "--concurrency %d: want 1 to %d", concurrency, MaxPairs)
			}
			return o.drive(cmd.Context(), 1, func(ctx context.Context, t Target, _ *dev.Cluster) (Result, error) {
				return o.logins(ctx, t, concurrency)
			})
		},
	}
	o.flags(c)
	o.tlsFlag(c)
	o.profilesFlag(c)
	c.Flags().IntVar(&concurrency, "concurrency", 256, "logins under way at once")
	return c
}

// loginMost bounds a single login.
const loginMost = 10 * time.Second

// logins measures logins at all nodes in turn, each with a new connection and client id. Each
// session is closed at once; that time is not part of the latency. A failed login counts as lost.
func (o *runOptions) logins(ctx context.Context, t Target, concurrency int) (Result, error) {
	r := Result{Name: "imroute-login", Pairs: concurrency, Cluster: t.Cluster}
	if err := checkFiles(2 * concurrency); err != nil {
		return r, err
	}
	var (
		f          = newFleet(0, "l")
		next, done atomic.Int64
		measuring  atomic.Bool
		latency    = newStripes(concurrency)
		mu         sync.Mutex
		failed     = map[string]int64{}
		workers    sync.WaitGroup
	)
	running, stop := context.WithCancel(ctx)
	defer stop()
	for w := range concurrency {
		workers.Go(func() {
			for running.Err() == nil {
				n := int(next.Add(1))
				node := n % len(t.Addrs)
				cfg := client.Config{
					Client: f.id(n), Addrs: t.Addrs[node : node+1], DisableReconnect: true,
					DialContext: sourceDialer(t.Addrs[node], n/len(t.Addrs)),
				}
				start := time.Now()
				c, err := login(running, &t, cfg, loginMost)
				switch {
				case err == nil:
					done.Add(1)
					if measuring.Load() {
						latency.add(w, time.Since(start))
					}
					_ = kit.Close(ctx, c) // only the login is measured
				case running.Err() == nil:
					mu.Lock()
					failed[codeOf(err)]++
					r.Lost++
					mu.Unlock()
					_ = kit.Pause(running, 10*time.Millisecond) // a node that refuses at once must not be flooded
				}
			}
		})
	}
	err := t.wait(ctx, "warming up", o.warm)
	if err == nil {
		before, used := done.Load(), startUsage(t.PIDs)
		measuring.Store(true)
		err = t.wait(ctx, "measuring", o.duration)
		measuring.Store(false)
		r.over(done.Load()-before, used())
	}
	stop()
	workers.Wait()
	r.quantiles(latency.sum())
	r.count(r.Lost, "login failed", "logins failed", ": "+joinCodes(failed))
	return r, err
}
