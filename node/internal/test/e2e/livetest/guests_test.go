package livetest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/guest"
	"imroute/node/hold"
	"imroute/node/internal/test/kit/testcluster"
)

func startGuest(c *testcluster.Cluster, cfg guest.Config) *guest.Guest {
	c.T.Helper()
	cfg.Cluster, cfg.Secret = "programs", sharedSecret
	if c.Net != nil && cfg.ListenPacket == nil {
		cfg.ListenPacket = c.ListenPacket
	}
	g, err := guest.Start(c.Ctx, cfg, slog.New(slog.NewTextHandler(c.T.Output(), nil)))
	if err != nil {
		c.T.Fatal(err)
	}
	c.T.Cleanup(g.Close)
	return g
}

// A guest can do what a node's program can.
func TestGuest(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		nodes, join := sharing(c)
		one, two := startGuest(c, guest.Config{Join: join[:1]}), startGuest(c, guest.Config{Join: join[1:2], Name: "two"})
		heard := make(chan string, 1)
		echo := hold.Handler{
			Message: func(m client.Message) {
				heard <- m.From
				m.Reply(m.Payload)
			},
			Stream: func(_ context.Context, s net.Conn) {
				_, _ = io.Copy(s, s)
				_ = s.(interface{ CloseWrite() error }).CloseWrite()
			},
		}
		room, err := one.Hold(c.Ctx, "room", echo)
		if err != nil {
			t.Fatal(err)
		}
		if r, err := nodes[2].Send(c.Ctx, "room", []byte("hi")); r.Code != wire.Delivered || <-heard != "node:n3" {
			t.Errorf("%+v, %v", r, err)
		}
		if r, err := two.Request(c.Ctx, client.ToClient("room"), []byte("hi")); err != nil ||
			string(r.Payload) != "hi" || !strings.HasPrefix(<-heard, "guest:two-") {
			t.Errorf("%+v, %v", r, err)
		}
		if at, err := two.Where(c.Ctx, "room"); err != nil || at.Node != "n1" || at.Epoch != room.Epoch() {
			t.Errorf("%+v, %v", at, err)
		}
		sent := bytes.Repeat([]byte("stream"), 200_000)
		for name, from := range map[string]interface {
			Dial(context.Context, string) (net.Conn, error)
		}{"the holder": one, "a guest elsewhere": two, "its host": nodes[0], "another node": nodes[2]} {
			s, err := from.Dial(c.Ctx, "room")
			if err != nil {
				t.Fatalf("from %s: %v", name, err)
			}
			go func() {
				_, _ = s.Write(sent)
				_ = s.(interface{ CloseWrite() error }).CloseWrite()
			}()
			if got, err := io.ReadAll(s); err != nil || !bytes.Equal(got, sent) {
				t.Errorf("from %s: %d bytes, %v", name, len(got), err)
			}
			_ = s.Close()
		}
		for id, want := range map[string]wire.Code{"nobody": wire.Offline, "guest:two": wire.Offline} {
			_, err := one.Dial(c.Ctx, id)
			if e, ok := errors.AsType[*wire.Error](err); !ok || e.Code != want {
				t.Errorf("to %s: %v, want %v", id, err, want)
			}
		}

		t.Log("the id changes hands")
		if _, err := two.HoldIfFree(c.Ctx, "room", echo); err == nil {
			t.Error("two holders")
		}
		theirs, err := nodes[1].Hold(c.Ctx, "room", echo)
		if err != nil {
			t.Fatal(err)
		}
		select {
		case <-room.Lost():
		default:
			t.Error("the guest was not told before the next holder")
		}
		go func() { _ = theirs.Release() }()
		if room, err = one.HoldWhenFree(c.Ctx, "room", echo); err != nil {
			t.Fatal(err)
		}

		t.Log("the host ends, and the guest goes on at another node")
		three := startGuest(c, guest.Config{Join: join})
		ids, err := three.Hold(c.Ctx, "three", echo)
		if err != nil {
			t.Fatal(err)
		}
		at, err := three.Where(c.Ctx, "three")
		if err != nil {
			t.Fatal(err)
		}
		c.Stop(c.Named(at.Node))
		if next, err := three.Where(c.Ctx, "three"); err != nil || next.Node == at.Node || ids.Context().Err() != nil {
			t.Errorf("the id is at %q, after %q: %v, %v", next.Node, at.Node, err, context.Cause(ids.Context()))
		}
		three.Close()
		two.Close()
		one.Close()
		select {
		case <-room.Lost():
		default:
			t.Error("the guest is closed and still holds an id")
		}
	})
}

func TestGuestRefused(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		_, join := sharing(c)
		for text, cfg := range map[string]guest.Config{
			"another secret": {Join: join, Cluster: "programs", Secret: "wrong horse battery"},
			"Join is empty":  {Cluster: "programs", Secret: sharedSecret},
		} {
			cfg.ListenPacket = c.ListenPacket
			_, err := guest.Start(c.Ctx, cfg, c.Log("guest"))
			if err := testcluster.IsError(err, text); err != nil {
				t.Error(err)
			}
		}
	})
}

// cut is a socket that stops carrying packets.
type cut struct {
	net.PacketConn
	off atomic.Bool
}

func (c *cut) WriteTo(b []byte, to net.Addr) (int, error) {
	if c.off.Load() {
		return len(b), nil
	}
	return c.PacketConn.WriteTo(b, to)
}

func (c *cut) ReadFrom(b []byte) (int, net.Addr, error) {
	for {
		n, from, err := c.PacketConn.ReadFrom(b)
		if err != nil || !c.off.Load() {
			return n, from, err
		}
	}
}

// A guest that is cut off loses its ids before others get them.
func TestGuestCutOff(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		nodes, join := sharing(c)
		var line *cut
		g := startGuest(c, guest.Config{Join: join[:1], ListenPacket: func(string) (net.PacketConn, error) {
			conn, err := c.ListenPacket("127.0.0.1:0")
			line = &cut{PacketConn: conn}
			return line, err
		}})
		h, err := g.Hold(c.Ctx, "room", hold.Handler{})
		if err != nil {
			t.Fatal(err)
		}
		line.off.Store(true)
		taken := make(chan struct{})
		var next *hold.Held
		go func() {
			defer close(taken)
			next, err = nodes[0].Hold(c.Ctx, "room", hold.Handler{})
		}()
		for i := range 3 { // the host has other logins, too
			if _, err := nodes[0].Hold(c.Ctx, fmt.Sprint("another", i), hold.Handler{}); err != nil {
				t.Fatal(err)
			}
		}
		select {
		case <-taken:
			t.Error("the other ids waited for the guest's")
		default:
		}
		if <-taken; err != nil {
			t.Fatal(err)
		}
		select {
		case <-h.Lost():
		default:
			t.Error("the id has two holders")
		}
		_ = next.Release()
		g.Close()
	})
}

// TestManyGuests: twenty programs come and go, and the cluster's members stay the same. On a slow
// machine, a hundred handshakes at once all time out, again and again.
func TestManyGuests(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		nodes, join := sharing(c)
		const many = 20
		guests := make([]*guest.Guest, many)
		each := func(f func(i int)) {
			var wg sync.WaitGroup
			for i := range many {
				wg.Go(func() { f(i) })
			}
			wg.Wait()
		}
		began := time.Now()
		each(func(i int) {
			g, err := guest.Start(c.Ctx, guest.Config{Join: join, Cluster: "programs", Secret: sharedSecret, ListenPacket: c.ListenPacket}, c.Log("guest"))
			if err != nil {
				t.Error(err)
				return
			}
			guests[i] = g
			if _, err := g.Hold(c.Ctx, fmt.Sprint("agent-", i), hold.Handler{Message: func(client.Message) {}}); err != nil {
				t.Error(err)
			}
		})
		if t.Failed() {
			return
		}
		t.Logf("all hold their ids after %v", time.Since(began))
		each(func(i int) { // on a busy machine, a guest may lose its node and look for another one
			c.Until(fmt.Sprint("agent-", i, " reaches the next one"), func() error {
				r, err := guests[i].Send(c.Ctx, fmt.Sprint("agent-", (i+1)%many), []byte("work"))
				if r.Code == wire.Delivered {
					return nil
				}
				return fmt.Errorf("%+v, %v", r, err)
			})
		})
		if n := len(nodes[0].Parts().Table.Nodes()); n != len(nodes) {
			t.Errorf("%d members", n)
		}
		each(func(i int) { // one of them holds 1,000 ids
			for k := range 49 + min(i, 1) { // it holds one already
				if _, err := guests[0].Hold(c.Ctx, fmt.Sprint("more-", i, "-", k), hold.Handler{}); err != nil {
					t.Error(err)
				}
			}
		})
		each(func(i int) { guests[i].Close() })
		c.Until("no trace of the guests", func() error {
			if n := nodes[0].Parts().Table.Stats().Routes; n != 0 {
				return fmt.Errorf("%d ids are held", n)
			}
			return nil
		})
	})
}
