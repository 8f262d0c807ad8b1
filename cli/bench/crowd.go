package bench

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"imroute/cli/dev"
	"imroute/cli/kit"
	"imroute/node/client"
)

type crowdOptions struct {
	runOptions
	clients, generators int
	activity            float64
	leader              bool
	voters              int
	idle, most, backoff time.Duration
}

func newCrowdCmd(a *kit.App) *cobra.Command {
	o := &crowdOptions{App: a}
	c := &cobra.Command{
		Use: "crowd", Short: "Run a chat service at full size, and kill a node",
		Long: `Crowd spreads --clients connections over its own cluster. On average, each client sends an
acknowledged message every minute, stores one every 5 minutes, and logs in again every 30 minutes.
After --duration, one node is killed while the clients keep talking. Crowd measures how fast that
node's clients return, and then checks that every acknowledged message arrived or can be read back.

Unless --nodes and --generators are given, it starts as many processes as the limit of open files
requires, with capacity for the dead node's clients. Memory, CPU and disk are only known on Linux.`,
		Example: "  imctl bench crowd --clients 100000 --duration 30s",
		Args:    kit.Args(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := o.validate(); err != nil {
				return err
			}
			if err := o.divide(maxFiles(), cmd.Flags().Changed("nodes")); err != nil {
				return err
			}
			o.nodeArgs = []string{"--idle", o.idle.String(), "--target-voters", fmt.Sprint(o.voters)}
			return o.drive(cmd.Context(), 3, o.measure)
		},
	}
	o.flags(c)
	f := c.Flags()
	f.IntVar(&o.clients, "clients", 10_000, "number of connections")
	f.IntVar(&o.generators, "generators", 0, "number of processes that hold the clients (default: as few as possible)")
	f.Float64Var(&o.activity, "activity", 1, "factor on the rates of messages and logins")
	f.IntVar(&o.voters, "voters", 3, "number of voters to aim for: 3, 5 or 7")
	f.DurationVar(&o.idle, "idle", 30*time.Second, "--idle of the nodes; clients ping after a third of it, and at least once a minute")
	f.DurationVar(&o.backoff, "backoff", 0, "a client that has lost its node waits at random up to this long (default: as in the SDK)")
	f.BoolVar(&o.leader, "leader", false, "kill the Raft leader (default: another node)")
	f.DurationVar(&o.most, "most", time.Minute, "how long clients may take to be reachable again")
	f.Lookup("nodes").Usage = "number of nodes; without this flag, more if the limit of open files requires it"
	f.Lookup("pids").Hidden, f.Lookup("tokens").Hidden = true, true // they need --addr
	return c
}

func (o *crowdOptions) validate() error {
	switch {
	case len(o.Addrs) > 0:
		return kit.Usage("leave out --addr", `"bench crowd" kills a node, so it only works on its own cluster`)
	case o.clients < 10 || o.clients > 1_000_000:
		return kit.Usage("", "--clients %d: want 10 to 1000000", o.clients)
	case o.generators < 0 || o.generators > min(o.clients/2, maxGenerators):
		return kit.Usage("", "--generators %d: want 1 to %d", o.generators, min(o.clients/2, maxGenerators))
	case !(o.activity > 0 && o.activity <= 1000):
		return kit.Usage("", "--activity must be more than 0 and at most 1000")
	case o.voters != 3 && o.voters != 5 && o.voters != 7:
		return kit.Usage("", "--voters %d: want 3, 5 or 7", o.voters)
	case o.idle < time.Second:
		return kit.Usage("", "--idle must be at least 1s")
	case o.backoff < 0 || o.backoff >= o.most && o.most > 0:
		return kit.Usage("", "--backoff must be at least 0 and less than --most")
	case o.most <= 0 || o.most > runMost/2:
		return kit.Usage("", "--most must be more than 0 and at most %s", runMost/2)
	}
	return o.check(3)
}

const (
	maxGenerators = 64
	maxOwnNodes   = 15 // package dev starts no more
)

// divide chooses the numbers of processes for a limit of open files. It leaves 15 % of the files
// free, because returning clients do not spread evenly.
func (o *crowdOptions) divide(files int, nodesGiven bool) error {
	room := max((files-spareFiles)/100*85, 1)
	least := (o.clients + room - 1) / room
	if !nodesGiven {
		o.nodes = max(o.nodes, least+1)
	}
	if o.generators == 0 {
		o.generators = least
	}
	if o.nodes <= least || o.generators < least || least >= maxOwnNodes {
		return kit.Usage("raise the limit with ulimit -n", "with %d open files per process, %d clients need %d nodes and %d generators",
			files, o.clients, least+1, least)
	}
	return nil
}

func (o *crowdOptions) measure(ctx context.Context, t Target, own *dev.Cluster) (Result, error) {
	r := Result{Name: "imroute-crowd", Pairs: o.clients, Size: crowdPayload, Cluster: t.Cluster}
	r.Offered = float64(o.clients) * o.activity / liveEvery.Seconds()
	r.crowd = &crowdResult{Nodes: o.nodes, Generators: o.generators, BackoffMS: o.backoff.Milliseconds()}
	if err := foundStore(ctx, t); err != nil {
		return r, fmt.Errorf("store a first message: %w", err)
	}
	all, err := o.startGenerators(ctx, t)
	defer all.stop()
	if err != nil {
		return r, err
	}
	if err := o.arrive(t, all, &r); err != nil {
		return r, err
	}
	if err := o.talk(ctx, t, all, &r); err != nil {
		return r, err
	}
	if err := o.kill(ctx, t, own, all, &r); err != nil {
		return r, err
	}
	t.Phase("checking the acknowledged messages")
	got, err := all.ask(crowdOrder{Step: stepCheck})
	r.crowdVerdict(got)
	return r, err
}

// foundStore keeps the start of the store out of the measurements.
func foundStore(ctx context.Context, t Target) error {
	c, err := login(ctx, &t, client.Config{Client: "bench-founder", Addrs: t.Addrs, Timeout: time.Minute}, time.Minute)
	if err != nil {
		return err
	}
	defer kit.Close(ctx, c) // its message has a result by then
	_, err = c.SendTo(ctx, client.ToUser("bench-nobody"), []byte("first"), client.Keep())
	return err
}

func (o *crowdOptions) arrive(t Target, all *generators, r *Result) error {
	t.Phase("logging in")
	r.crowd.RSSBefore = sumOf(t.PIDs, rssOf) / int64(o.nodes)
	began := time.Now()
	_, err := all.ask(crowdOrder{Step: stepLogin})
	r.crowd.ConnectMS = time.Since(began).Milliseconds()
	return err
}

// talk measures the healthy cluster.
func (o *crowdOptions) talk(ctx context.Context, t Target, all *generators, r *Result) error {
	for _, step := range []string{stepCollect, stepTalk} {
		if _, err := all.ask(crowdOrder{Step: step}); err != nil {
			return err
		}
	}
	if err := t.wait(ctx, "warming up", o.warm); err != nil {
		return err
	}
	if _, err := all.ask(crowdOrder{Step: stepTally}); err != nil {
		return err
	}
	used, loadBefore, written := startUsage(t.PIDs), cpuOf(all.pids), startWrites(t.PIDs)
	if err := t.wait(ctx, "measuring", o.duration); err != nil {
		return err
	}
	got, err := all.ask(crowdOrder{Step: stepTally})
	if err != nil {
		return err
	}
	u := used()
	u.self = cpuOf(all.pids) - loadBefore
	r.over(int64(len(got.Live)), u)
	r.quantiles(histogramOf(got.Live))
	out, seconds := r.crowd, u.took.Seconds()
	out.Steady = trafficOf(got, u.took)
	out.NodeCores, out.LoadCores = u.servers.Seconds()/seconds, u.self.Seconds()/seconds
	out.DiskRate = float64(written()) / seconds
	out.RSSAfter, out.LoadRSS = sumOf(t.PIDs, rssOf)/int64(o.nodes), sumOf(all.pids, rssOf)
	return nil
}

// kill ends one node, and waits until its clients are back.
func (o *crowdOptions) kill(ctx context.Context, t Target, own *dev.Cluster, all *generators, r *Result) error {
	victim, err := leaderOf(ctx, own.Nodes())
	for try := 0; err != nil && try < 20 && kit.Pause(ctx, time.Second) == nil; try++ { // a busy cluster may be electing
		victim, err = leaderOf(ctx, own.Nodes())
	}
	if err != nil {
		return err
	}
	if !o.leader {
		victim = (victim + 1) % o.nodes
	}
	name := own.Nodes()[victim].Name
	t.Phase("killing " + name)
	if _, err := all.ask(crowdOrder{Step: stepTally, Victim: name}); err != nil {
		return err
	}
	killed := time.Now()
	own.Kill(victim)
	if _, err := all.ask(crowdOrder{Step: stepAwait, Most: o.most}); err != nil {
		return err
	}
	took := time.Since(killed)
	got, err := all.ask(crowdOrder{Step: stepEnd})
	out := r.crowd
	out.Victim, out.WasLeader = name, o.leader
	out.Meanwhile = trafficOf(got, took)
	out.setReturns(killed, got.Back, got.Away)
	r.count(got.Away, "client was not back", "clients were not back", " after "+o.most.String())
	return err
}

func sumOf(pids []int, figure func(pid int) int64) (sum int64) {
	for _, pid := range pids {
		sum += figure(pid)
	}
	return sum
}

// startWrites returns a function that reports the most bytes that one process has written to disk since.
func startWrites(pids []int) func() int64 {
	before := map[int]int64{}
	for _, pid := range pids {
		before[pid] = writtenBy(pid)
	}
	return func() (most int64) {
		for _, pid := range pids {
			most = max(most, writtenBy(pid)-before[pid])
		}
		return most
	}
}
