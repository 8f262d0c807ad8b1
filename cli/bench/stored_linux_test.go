package bench

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sync/errgroup"

	"imroute/cli/clitest"
	"imroute/cli/dev"
	"imroute/mesh/wire"
	"imroute/node/client"
)

// These benchmarks measure stored messages through real clients, on three node processes.

// startNodes starts a cluster, and stores the first message, which founds the store.
func startNodes(b *testing.B) Target {
	w := &clitest.World{Dir: b.TempDir(), Exe: filepath.Join(b.TempDir(), "imctl")}
	if out, err := exec.Command("go", "build", "-o", w.Exe, "../imctl").CombinedOutput(); err != nil {
		b.Fatalf("%v: %s", err, out)
	}
	c, err := dev.StartCluster(b.Context(), w.App(io.Discard, io.Discard), 3, 18900, "error")
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = c.Stop() })
	t := Target{Phase: func(string) {}}
	for _, n := range c.Nodes() {
		t.Addrs, t.PIDs = append(t.Addrs, n.ClientTCP), append(t.PIDs, n.PID)
	}
	store(b, t, 1, 1, func(int) string { return "nobody" })
	return t
}

// store lets senders store messages of 300 random bytes, 16 at a time each. It returns the last
// change.
func store(b *testing.B, t Target, senders, each int, to func(n int) string) uint64 {
	f := newFleet(senders, "s")
	defer f.close()
	if err := f.dial(b.Context(), &t, func(i int, cfg *client.Config) { cfg.Addrs = t.Addrs[i%3:][:1] }); err != nil {
		b.Fatal(err)
	}
	var g errgroup.Group
	ats := make([]uint64, senders*each)
	g.SetLimit(16 * senders)
	for n := range ats {
		g.Go(func() error {
			payload := make([]byte, 300)
			_, _ = rand.Read(payload) // never fails
			r, err := f.clients[n%senders].Send(b.Context(), to(n), payload, client.Keep(), client.WithTimeout(sendTimeout))
			ats[n] = r.At
			return err
		})
	}
	if err := g.Wait(); err != nil {
		b.Fatal(err)
	}
	return slices.Max(ats)
}

// BenchmarkBesideStore compares live messages and logins beside stored messages with those in
// peace. The two take turns, and the result is the median ratio of their p50.
func BenchmarkBesideStore(b *testing.B) {
	t := startNodes(b)
	p50 := func(r Result, err error) float64 {
		if err != nil || len(r.Problems) > 0 {
			b.Fatal(err, r.Problems)
		}
		if r.Send != nil {
			return r.Send.SentP50
		}
		return r.P50
	}
	others := func() (live, login float64) {
		const warm, duration = 500 * time.Millisecond, 1500 * time.Millisecond
		o := SendOptions{Pairs: 16, Size: 128, Rate: 1000, Window: 100, Placement: Across, Warm: warm, Duration: duration}
		return p50(Send(b.Context(), t, o)), p50((&runOptions{warm: warm, duration: duration}).logins(b.Context(), t, 1))
	}
	for _, rate := range []float64{1000, 5000, 0} {
		b.Run(fmt.Sprint("rate=", rate), func(b *testing.B) {
			var lives, logins []float64
			for b.Loop() {
				live, login := others()
				ctx, stop := context.WithCancel(b.Context())
				stored := make(chan Result)
				go func() {
					r, _ := Send(ctx, t, SendOptions{ // the error is that of ctx
						Pairs: 16, Size: 300, Rate: rate, Window: 16, Ack: wire.AckOwner, Keep: true, Placement: Mix, Duration: time.Hour,
					})
					stored <- r
				}()
				busyLive, busyLogin := others()
				stop()
				r := <-stored
				if r.Rate < .9*rate || r.Received == 0 || len(r.Problems) > 0 {
					b.Fatalf("%.0f messages were stored in a second: %v", r.Rate, r.Problems)
				}
				b.Logf("%.0f stored/s with p50 %.0f µs: live %.0f → %.0f µs, login %.0f → %.0f µs", r.Rate, r.P50, live, busyLive, login, busyLogin)
				lives, logins = append(lives, busyLive/live), append(logins, busyLogin/login)
			}
			b.ReportMetric(median(lives), "live/peace")
			b.ReportMetric(median(logins), "login/peace")
		})
	}
}

func median(all []float64) float64 { return slices.Sorted(slices.Values(all))[len(all)/2] }

// BenchmarkWritten reports what a node writes to its disk for a message: log, state and compaction.
// The messages cannot be compressed, and belong to 10,000 conversations.
func BenchmarkWritten(b *testing.B) {
	t := startNodes(b)
	written := func() (sum float64) {
		for _, pid := range t.PIDs {
			p, _ := procfs.NewProc(pid) // IO fails, too
			counts, err := p.IO()
			if err != nil {
				b.Fatal(err)
			}
			sum += float64(counts.WriteBytes)
		}
		return sum
	}
	const senders, each = 16, 40_000
	before := written()
	for b.Loop() {
		store(b, t, senders, each, func(n int) string { return fmt.Sprint("r", n%10_000) })
	}
	b.ReportMetric((written()-before)/float64(len(t.PIDs)*b.N*senders*each), "bytes/message")
}

// BenchmarkDeviceReturns: a device comes back to 1,000 conversations, 20 of them changed. The time
// runs from dialling to the last missed message, so it includes the login.
func BenchmarkDeviceReturns(b *testing.B) {
	t := startNodes(b)
	since := store(b, t, 1000, 10, func(int) string { return "bob" })
	store(b, t, 20, 1, func(int) string { return "bob" })
	var took []float64
	for b.Loop() {
		var missed atomic.Int32
		all, began := make(chan struct{}), time.Now()
		c, err := client.Dial(b.Context(), client.Config{
			Client: "bob", Addrs: t.Addrs[len(took)%3:][:1], Sync: &client.Sync{Since: since},
			OnMessage: func(client.Message) {
				if missed.Add(1) == 20 {
					close(all)
				}
			},
		})
		if err != nil {
			b.Fatal(err)
		}
		select {
		case <-all:
		case <-time.After(sendTimeout):
			b.Fatalf("%d of 20 messages came", missed.Load())
		}
		took = append(took, time.Since(began).Seconds()*1e3)
		if err := c.Close(b.Context()); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(took[0], "ms/first")
	b.ReportMetric(median(took), "ms/later")
}
