package faults

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/internal/test/kit/release"
)

// BenchmarkVanish closes the connections of 15,000 clients at once, while their 150 rooms get 200 messages of 32 KiB per
// second. It reports the latency of other clients' direct messages in the next 15 s, and the most memory that a node has
// used for replays. The crowd resumes, except at the last release, where that was not the default.
//
//	go test -tags long -run '^$' -bench Vanish -benchtime 1x ./node/internal/test/faults
func BenchmarkVanish(b *testing.B) {
	b.Run("current", func(b *testing.B) { benchmarkVanish(b, Binary(b), 1) })
	b.Run("release", func(b *testing.B) { benchmarkVanish(b, release.Binary(b, release.Last), 0) })
}

const vanishRooms = 150

func vanishRoom(i int) string { return fmt.Sprint("room", i%vanishRooms) }

func benchmarkVanish(b *testing.B, binary string, resume wire.Flag) {
	c := Start(b, Options{Binary: binary, Timings: DefaultTimings(), Args: []string{"--journal=", "--log-level", "error"}})
	var staying []*client.Client
	for i, n := range c.Nodes { // each room has a member on each node, so that its messages travel in any case
		member, err := client.Dial(b.Context(), client.Config{
			Addrs: []string{n.ClientTCP}, Client: fmt.Sprint("staying", i), DisableResume: true, OnMessage: func(client.Message) {},
		})
		if err != nil {
			b.Fatal(err)
		}
		defer closeNow(member)
		concurrently(b, vanishRooms, func(room int) error { return member.Join(b.Context(), vanishRoom(room)) })
		staying = append(staying, member)
	}
	ann, bob := dialDefault(b, "ann", c.Nodes[0]), dialDefault(b, "bob", c.Nodes[1])
	defer closeNow(ann)
	defer closeNow(bob)
	for b.Loop() {
		crowd := make([]net.Conn, 15_000)
		concurrently(b, len(crowd), func(i int) (err error) {
			crowd[i], err = joinRoom(c.Nodes[i/vanishRooms%len(c.Nodes)], i, resume)
			return err
		})
		if b.Failed() {
			return
		}
		ctx, cancel := context.WithTimeout(b.Context(), 15*time.Second)
		var load sync.WaitGroup
		var latencies []time.Duration
		load.Go(func() { fillRooms(ctx, staying[2]) })
		load.Go(func() { latencies = timeSends(ctx, b, ann) })
		for _, conn := range crowd {
			_ = conn.Close()
		}
		most := 0.0
		for ; ctx.Err() == nil; c.Wait(time.Second) {
			for _, n := range c.Nodes {
				most = max(most, n.metric(b, "imroute_replay_bytes"))
			}
		}
		load.Wait()
		cancel()
		slices.Sort(latencies)
		b.ReportMetric(latencies[len(latencies)/2].Seconds()*1000, "p50-ms")
		b.ReportMetric(latencies[len(latencies)*99/100].Seconds()*1000, "p99-ms")
		b.ReportMetric(most/(1<<20), "replay-MiB")
	}
}

// joinRoom logs a member in without an SDK, so that the crowd costs this process little.
func joinRoom(at *Node, i int, resume wire.Flag) (net.Conn, error) {
	conn, err := net.Dial("tcp", at.ClientTCP)
	if err != nil {
		return nil, err
	}
	out, last := wire.AppendFrame(nil, &wire.Frame{
		Type: wire.TypeLogin, Client: fmt.Sprint("user", i), Instance: wire.NewID(), Attempt: 1,
		Version: wire.ProtocolVersion, Groups: []string{vanishRoom(i)}, Resume: resume,
	}), wire.TypeWelcome
	if resume != 0 {
		out, last = wire.AppendFrame(out, &wire.Frame{Type: wire.TypeResume}), wire.TypeResume
	}
	_, err = conn.Write(out)
	frames := wire.NewFrameReader(conn, 0)
	defer frames.Close()
	for f := new(wire.Frame); err == nil && f.Type != last; {
		err = frames.Next(f)
	}
	if err != nil {
		_ = conn.Close()
	}
	return conn, err
}

func fillRooms(ctx context.Context, from *client.Client) {
	payload, tick := make([]byte, 32<<10), time.Tick(5*time.Millisecond)
	for i := 0; ctx.Err() == nil; i++ {
		_, _ = from.SendTo(ctx, client.ToGroup(vanishRoom(i)), payload, client.WithAck(wire.AckNone)) // only the load counts
		<-tick
	}
}

// timeSends sends on a schedule, so that a stall counts for every message that it delays.
func timeSends(ctx context.Context, b *testing.B, from *client.Client) (latencies []time.Duration) {
	var mu sync.Mutex
	var open sync.WaitGroup
	for due := time.Now(); ctx.Err() == nil; due = due.Add(5 * time.Millisecond) {
		time.Sleep(time.Until(due))
		began := due
		open.Add(1)
		done := func(r client.Result) {
			defer open.Done()
			if r.Code != wire.Delivered {
				b.Error(r)
			}
			mu.Lock()
			defer mu.Unlock()
			latencies = append(latencies, time.Since(began))
		}
		if _, err := from.SendAsync("bob", nil, wire.AckClient, 30*time.Second, done); err != nil {
			done(client.Result{Text: err.Error()})
		}
	}
	open.Wait()
	return latencies
}
