package faults

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"slices"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/client"
)

// BenchmarkReturn reports the time until 20 clients of a follower can send again, after it has crashed and
// restarted. They were given either the addresses of all three nodes, or only that of their own. In "former", they
// have learned ten addresses that no longer answer. In "shipped", the nodes also have --secret-file, as in the printed
// systemd unit. Those times should be at most 1.2 times those of "plain".
//
//	go test -run '^$' -bench Return -benchtime 5x ./node/internal/test/faults
func BenchmarkReturn(b *testing.B) {
	var former formerNodes
	for i := range 10 {
		former = append(former, fmt.Sprintf("former%d.invalid:7901", i))
	}
	b.Run("plain", func(b *testing.B) { benchmarkReturn(b, false, nil) })
	b.Run("former", func(b *testing.B) { benchmarkReturn(b, false, former) })
	b.Run("shipped", func(b *testing.B) { benchmarkReturn(b, true, former) })
}

func benchmarkReturn(b *testing.B, bySecret bool, former formerNodes) {
	c := Start(b, Options{Timings: DefaultTimings(), BySecret: bySecret, prepare: func(c *Cluster, _ testing.TB) {
		for _, n := range c.Nodes {
			n.args = []string{"--advertise-mesh", n.mesh, "--journal="}
		}
	}})
	if bySecret {
		c.args = c.bySecret(b) // for the restarts
	}
	first := dialDefault(b, "first", c.Nodes[0])
	concurrently(b, 1, func(int) error { return sendCall(first, "absent", client.Keep())(b.Context()) }) // the store gets a writer
	closeNow(first)
	waits := &longestWaits{}
	for b.Loop() {
		victim := c.withRoles(b, false, false)
		others := c.Others(victim)
		all := former.logIn(b, "all", victim.ClientTCP, others[0].ClientTCP, others[1].ClientTCP)
		one := former.logIn(b, "one", victim.ClientTCP)
		alice := dialDefault(b, "alice", others[0])
		waits.measure(b, map[string]timedCall{"all-addresses": eachSends(all), "one-address": eachSends(one)}, func() {
			victim.Kill(b)
			c.Wait(restartPause)
			victim.Start(b)
		})
		for _, user := range append(slices.Concat(all, one), alice) {
			closeNow(user)
		}
	}
	waits.report(b)
}

func eachSends(users []*client.Client) timedCall {
	return func(ctx context.Context) error {
		for _, user := range users {
			if err := sendCall(user, "alice", client.WithAck(wire.AckClient))(ctx); err != nil {
				return err
			}
		}
		return nil
	}
}

// formerNodes are addresses that each welcome names, and that never answer.
type formerNodes []string

func (f formerNodes) logIn(b *testing.B, prefix string, addrs ...string) (users []*client.Client) {
	for i := range 20 {
		user, err := client.Dial(b.Context(), client.Config{Addrs: addrs, Client: fmt.Sprint(prefix, i), DialContext: f.dial, ConcurrentDials: true})
		if err != nil {
			b.Fatal(err)
		}
		users = append(users, user)
	}
	return users
}

func (f formerNodes) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	if slices.Contains(f, addr) {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	conn, err := new(net.Dialer).DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	return &namingConn{Conn: conn, former: f, frames: wire.NewFrameReader(conn, 0)}, nil
}

// namingConn adds the former nodes to the welcome.
type namingConn struct {
	net.Conn
	former formerNodes
	frames *wire.FrameReader
	unread bytes.Buffer
}

func (c *namingConn) Read(b []byte) (int, error) {
	if c.unread.Len() == 0 {
		var f wire.Frame
		if err := c.frames.Next(&f); err != nil {
			return 0, err
		}
		if f.Type == wire.TypeWelcome {
			f.Addrs = slices.Concat(f.Addrs, c.former)
		}
		c.unread.Write(wire.AppendFrame(nil, &f))
	}
	return c.unread.Read(b)
}
