package faults

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/internal/base/work"
	"imroute/node/internal/test/kit/livecheck"
)

// liveMode says what happens to the clients that exchange live messages to many.
type liveMode uint8

const (
	noLive liveMode = iota
	// liveBroken: all resume. Their lines break, also during a return, and absent members are removed from a group.
	liveBroken
	// liveDrained: half of them resume, and only the cluster moves them. So there may be no loss and no gap.
	liveDrained
)

// live has members that also send, so that senders move too.
type live struct {
	livecheck.Record
	mode   liveMode
	ending atomic.Bool
}

func (w *Workload) useLive(t testing.TB) {
	t.Helper()
	w.live = &live{mode: w.o.live}
	w.live.AttemptsMayFail = w.o.live == liveBroken
	var steps []func()
	for i := range 4 {
		name, home := fmt.Sprint("live", i), i%len(w.c.Nodes)
		cfg := w.c.clientConfig(name, slices.Concat(w.c.Nodes[home:], w.c.Nodes[:home]))
		removed := make(chan struct{}, 1)
		cfg.Groups, cfg.DisableResume = []string{"live"}, w.o.live == liveDrained && i%2 == 1
		if i == 2 && w.o.Writers > 0 { // sync does not cover its group, so it depends on the replay too
			cfg.Sync = &client.Sync{}
		}
		cfg.OnLeft = func(string, *wire.Error) { work.Wake(removed) }
		ctx, cancel := context.WithTimeout(w.ctx, startWait)
		m, err := w.live.Join(ctx, cfg, client.ToPrefix("live"))
		cancel()
		if err != nil {
			t.Fatalf("%s logging in: %v", name, err)
		}
		w.wg.Go(func() { w.rejoinLive(m, removed) })
		steps = append(steps, func() { w.sendLive(m, rand.New(rand.NewPCG(w.c.Seed, uint64(i)+7000))) })
		if w.o.live == liveBroken && i > 0 {
			steps = append(steps, func() { w.breakLine(m, rand.New(rand.NewPCG(w.c.Seed, uint64(i)+7100))) })
		}
	}
	for _, step := range steps {
		w.wg.Go(step)
	}
}

func (w *Workload) liveGoesOn() bool { return w.ctx.Err() == nil && !w.live.ending.Load() }

func (w *Workload) sendLive(m *livecheck.Member, random *rand.Rand) {
	addresses := []client.Address{client.ToGroup("live"), client.ToGroup("live"), client.ToPrefix("live")}
	for ; w.liveGoesOn(); w.rest(random, 120*time.Millisecond) {
		w.live.Send(m.Client, addresses[random.IntN(len(addresses))], wire.AckOwner+wire.AckMode(random.IntN(2)))
		if w.o.Writers > 0 && random.IntN(3) == 0 { // other loads must not found a store
			w.live.Store(m.Client, addresses[0])
		}
	}
}

func (w *Workload) breakLine(m *livecheck.Member, random *rand.Rand) {
	for w.rest(random, time.Second); w.liveGoesOn(); {
		m.Deafen()
		w.rest(random, 200*time.Millisecond)
		m.Cut()
		if random.IntN(16) == 0 {
			ctx, cancel := context.WithTimeout(w.ctx, time.Second)
			_, _ = w.c.Nodes[0].admin.CloseGroup(ctx, "", "live", "") // the node may be down
			cancel()
		}
		w.rest(random, 300*time.Millisecond)
		m.Restore()
		w.rest(random, []time.Duration{150 * time.Millisecond, 3 * time.Second}[random.IntN(2)])
	}
}

// rejoinLive does what an application does that is told of its removal. It closes the client in the end.
func (w *Workload) rejoinLive(m *livecheck.Member, removed <-chan struct{}) {
	defer closeNow(m.Client)
	for {
		select {
		case <-removed:
		case <-w.ctx.Done():
			return
		}
		for m.Join(w.ctx, "live") != nil && w.ctx.Err() == nil {
			w.c.Wait(100 * time.Millisecond)
		}
		m.Resumed(true)
	}
}

// judgeLive needs a cluster without faults.
func (w *Workload) judgeLive(t testing.TB) []Violation {
	l := w.live
	if l == nil {
		return nil
	}
	l.ending.Store(true)
	err := l.Check()
	for end := time.Now().Add(30 * time.Second); err != nil && time.Now().Before(end); err = l.Check() {
		w.c.Wait(50 * time.Millisecond)
	}
	totals := l.Totals()
	t.Logf("live messages to many: %+v", totals)
	if err == nil && l.mode == liveDrained && totals.Gaps > 0 {
		err = fmt.Errorf("%d gaps, although no node has failed", totals.Gaps)
	}
	if err != nil {
		return []Violation{{"live", err.Error()}}
	}
	return nil
}
