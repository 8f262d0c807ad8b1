package faults

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/guest"
	"imroute/node/hold"
)

const (
	programsCluster = "programs"
	programsSecret  = "correct horse battery staple"
	programIDs      = 3 // ids that the programs take from each other
)

// bySecret returns the flags with which nodes find each other by a secret that programs know, too.
func (c *Cluster) bySecret(t testing.TB) []string {
	t.Helper()
	file := filepath.Join(c.dir, "secret")
	if err := os.WriteFile(file, []byte(programsSecret), 0o600); err != nil {
		t.Fatal(err)
	}
	var join []string
	for _, n := range c.Nodes {
		join = append(join, n.mesh)
	}
	return []string{"--join", strings.Join(join, ","), "--cluster", programsCluster, "--secret-file", file, "--discover-wait", "500ms"}
}

// programs hold ids in this process, through the nodes of the cluster. They take the ids from each
// other all the time. An id must be lost for one program before another one has it, and no
// handler may begin at a former holder. Other ids are started on demand.
type programs struct {
	jobs *jobs // nil: there are no programs

	mu    sync.Mutex
	held  map[string]*hold.Held // the latest holder of each id
	begun map[string]wire.Epoch // the highest epoch under which a handler of each id has begun
	holds int
	wrong []Violation

	counters *increments // nil: there are no programs
	commits  commits
}

// violations follows the end of the workload.
func (p *programs) violations(o LoadOptions) []Violation {
	if p.jobs != nil {
		p.wrong = append(p.wrong, p.jobs.violations()...)
	}
	if p.counters == nil {
		return nil
	}
	return slices.Concat(p.counters.violations(!o.buggy), p.commits.violations(), p.wrong)
}

func (w *Workload) meshAddresses() (all []string) {
	for _, n := range w.c.Nodes {
		all = append(all, n.mesh)
	}
	return all
}

// runPrograms starts n programs that end with the workload.
func (w *Workload) runPrograms(t testing.TB, n int) {
	t.Helper()
	w.programs.begun = map[string]wire.Epoch{}
	w.programs.held = map[string]*hold.Held{}
	join := w.meshAddresses()
	for i := range n {
		ctx, cancel := context.WithTimeout(w.ctx, startWait)
		g, err := guest.Start(ctx, guest.Config{Join: join, Cluster: programsCluster, Secret: programsSecret, Name: fmt.Sprint("p", i)},
			slog.New(slog.DiscardHandler))
		if err == nil {
			err = g.Declare(ctx, hold.Kind{Pattern: "started*", Open: w.programs.open, Idle: 50 * time.Millisecond})
		}
		if err == nil {
			err = w.runCounters(ctx, g, i)
		}
		if err == nil {
			err = w.runCommits(ctx, g, i)
		}
		cancel()
		if err != nil {
			t.Fatal(err)
		}
		random := rand.New(rand.NewPCG(w.c.Seed, uint64(i)+2000))
		w.wg.Go(func() {
			defer g.Close()
			for w.ctx.Err() == nil {
				w.holdOne(g, random)
			}
		})
	}
}

// runCounters gives the i-th program its part in the counters. ctx counts for the declaration only.
func (w *Workload) runCounters(ctx context.Context, g *guest.Guest, i int) error {
	if i == 0 {
		w.programs.counters = newIncrements()
	}
	counters := w.programs.counters
	if w.o.buggy && i == w.o.Programs-1 {
		w.wg.Go(func() { counters.trouble(w.ctx, g) })
		return g.Declare(ctx, counters.brokenKind())
	}
	err := g.Declare(ctx, counters.kind())
	if i < 2 {
		w.wg.Go(func() { counters.increment(w.ctx, g, fmt.Sprint("p", i)) })
	}
	return err
}

// runCommits gives the i-th program a counter to call, and its part in holding them. ctx counts for the declaration only.
func (w *Workload) runCommits(ctx context.Context, g *guest.Guest, i int) error {
	id, check := fmt.Sprint("committed-", i), w.programs.commits.withoutKeys
	if i%2 == 0 {
		check = w.programs.commits.withKeys
	}
	w.wg.Go(func() { check(w.ctx, id, incrementBy(g, id)) })
	return g.Declare(ctx, committingKind())
}

// holdOne takes an id, keeps it for a moment, and writes to another one.
func (w *Workload) holdOne(g *guest.Guest, random *rand.Rand) {
	id, take := fmt.Sprint("held", random.IntN(programIDs)), g.Hold
	if random.IntN(2) == 0 {
		take = g.HoldWhenFree
	}
	ctx, cancel := context.WithTimeout(w.ctx, 3*time.Second)
	defer cancel()
	h, err := take(ctx, id, w.programs.handler(id))
	if err != nil {
		return // no quorum, or no node
	}
	w.programs.took(id, h)
	for _, to := range []string{id, fmt.Sprint("started", random.IntN(programIDs))} {
		for range 5 { // a backlog, which the next move meets
			_, _ = g.Send(ctx, to, nil, client.WithAck(wire.AckNone))
		}
	}
	_, _ = h.Send(ctx, fmt.Sprint("held", random.IntN(programIDs)), []byte("hello")) // any outcome will do
	w.rest(random, 50*time.Millisecond)
	if random.IntN(2) == 0 {
		_ = h.Release()
	}
}

func (p *programs) open(_ context.Context, h *hold.Held) (hold.Handler, error) {
	p.took(h.ID().ID, h)
	return p.handler(h.ID().ID), nil
}

func (p *programs) handler(id string) hold.Handler {
	return hold.Handler{FinishTimeout: time.Second, Message: func(m client.Message) {
		p.began(id, m.Epoch)
		time.Sleep(10 * time.Millisecond) // the work
	}}
}

// began compares a handler with the earlier ones of its id. The faults pause nodes, but never these programs.
func (p *programs) began(id string, epoch wire.Epoch) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if epoch < p.begun[id] {
		p.wrong = append(p.wrong, Violation{Check: "programs", Text: fmt.Sprintf(
			"%s: a handler began under epoch %d after one under epoch %d", id, epoch, p.begun[id])})
	}
	p.begun[id] = max(p.begun[id], epoch)
}

// took compares a new holder with the latest one.
func (p *programs) took(id string, h *hold.Held) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.holds++
	former, latter := p.held[id], h
	if former != nil && former.Epoch() > h.Epoch() {
		former, latter = h, former
	}
	p.held[id] = latter
	if former != nil && former.Context().Err() == nil {
		p.wrong = append(p.wrong, Violation{Check: "programs", Text: fmt.Sprintf(
			"%s: the holder of epoch %d was not told before that of epoch %d", id, former.Epoch(), latter.Epoch())})
	}
}

// programFaults are faults of nodes through which programs hold ids.
func programFaults() (all []Fault) {
	for _, f := range []Fault{
		one("kill -9 a follower", (*Cluster).Follower, served, fromStart((*Node).Kill), (*Node).comeBack),
		one("kill -9 the leader, restarted at once", (*Cluster).Leader, servedLeader, fromStart((*Node).Restart), nil),
		one("SIGSTOP a follower, 3 × lease", (*Cluster).Follower, nil, fromEnd(paused(3)), nil),
		one("SIGSTOP the leader, 3 × lease", (*Cluster).Leader, nil, fromEnd(paused(3)), nil),
		one("stop a follower, start it again", (*Cluster).Follower, served, fromStart(stopAndStart), nil),
		withOptions(diskFull("a follower's disk is full", (*Cluster).Follower, served), Options{DiskBytes: storeDisk}, needsDisks),
		network("a follower cut off", 1.5, func(t testing.TB, c *Cluster) { c.Net.Isolate(c.Follower(t).Index) }),
		network("the leader cut off", 1.5, func(t testing.TB, c *Cluster) { c.Net.Isolate(c.Leader(t).Index) }),
		network("a follower cannot send", 1.5, func(t testing.TB, c *Cluster) { c.Net.Mute(c.Follower(t).Index) }),
		{Name: "a poison message, a broken deploy and a hot id", Load: LoadOptions{buggy: true}, Do: func(_ testing.TB, c *Cluster) time.Duration {
			c.Wait(2 * c.Timings.Lease)
			return Now()
		}},
	} {
		f.Name = "programs hold ids: " + f.Name
		f.Options.BySecret, f.Load.Programs = true, 6
		if f.Load.buggy {
			f.Options.Timings = CalmTimings() // no call may fail, so a busy machine must cost no lease
		}
		all = append(all, f)
	}
	return all
}
