package livetest

import (
	"bytes"
	"context"
	cryptorand "crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/hold"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/ports"
)

// TestHold: programs and clients hold ids and reach each other. An id has one holder.
func TestHold(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three()
		heard := make(chan string, 100)
		handler := func(name string) hold.Handler {
			return hold.Handler{Message: func(m client.Message) {
				heard <- fmt.Sprintf("%s got %s from %s", name, m.Payload, m.From)
				m.Reply([]byte("yes"))
			}}
		}
		hears := func(want string) {
			t.Helper()
			select {
			case got := <-heard:
				if got != want {
					t.Fatalf("%s, want %s", got, want)
				}
			case <-c.Ctx.Done():
				t.Fatal("nobody heard")
			}
		}
		first, err := n1.Hold(c.Ctx, "room", handler("first"))
		if err != nil {
			t.Fatal(err)
		}
		if r, err := n3.Send(c.Ctx, "room", []byte("hello")); r.Code != wire.Delivered {
			t.Fatalf("%+v, %v", r, err)
		}
		hears("first got hello from node:n3")
		alice := c.Dial("alice", n2)
		alice.Sends("room", "hi", wire.AckClient, wire.Delivered, patience)
		hears("first got hi from alice")
		if r, err := n2.Request(c.Ctx, client.ToClient("room"), []byte("there?")); err != nil || string(r.Payload) != "yes" {
			t.Fatalf("%+v, %v", r, err)
		}
		hears("first got there? from node:n2")
		if _, err := first.Send(c.Ctx, "alice", []byte("welcome")); err != nil {
			t.Fatal(err)
		}
		if m := alice.Hears("welcome"); m.From != "room" {
			t.Errorf("from %s", m.From)
		}

		second, err := n2.Hold(c.Ctx, "room", handler("second"))
		if err != nil {
			t.Fatal(err)
		}
		select {
		case <-first.Lost():
		default:
			t.Error("the first holder was not told before the second one")
		}
		if second.Epoch() <= first.Epoch() {
			t.Errorf("epoch %d after %d", second.Epoch(), first.Epoch())
		}
		if r, err := n1.Where(c.Ctx, "room"); err != nil || r.Node != "n2" || r.Epoch != second.Epoch() {
			t.Errorf("%+v, %v", r, err)
		}
		if err := second.Release(); err != nil {
			t.Error(err)
		}
		if r, _ := n1.Send(c.Ctx, "room", []byte("gone?")); r.Code != wire.Offline {
			t.Errorf("after the release: %+v", r)
		}
		_ = first.Release()
	})
}

// A node without a quorum loses its lease. Its programs lose their ids at that moment, because the
// cluster gives them away a little later.
func TestHoldEndsWithTheLease(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three()
		h, err := n1.Hold(c.Ctx, "room", hold.Handler{})
		if err != nil {
			t.Fatal(err)
		}
		c.Stop(n2)
		c.Stop(n3)
		select {
		case <-h.Lost():
			ctx, cancel := context.WithTimeout(c.Ctx, time.Second)
			defer cancel()
			r, err := n1.Send(ctx, "room", nil)
			if e, ok := errors.AsType[*wire.Error](err); !ok || e.Code != r.Code || e.Code.Class() == wire.Final {
				t.Errorf("without a quorum: %+v, %v", r, err)
			}
			if left := n1.Parts().Lease.Left(clock.Now()); left > 0 {
				t.Errorf("the lease held for another %v", left)
			}
		case <-c.Ctx.Done():
			t.Fatal("the program still believes that it holds the id")
		}
		_ = h.Release()
	})
}

// Programs can leave an id to its present holder, and wait for it.
func TestHoldIfFree(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three()
		first, err := n1.HoldIfFree(c.Ctx, "room", hold.Handler{})
		if err != nil {
			t.Fatal(err)
		}
		for _, n := range []*node.Node{n1, n2, n3} {
			_, err := n.HoldIfFree(c.Ctx, "room", hold.Handler{})
			if refused, ok := errors.AsType[*wire.Error](err); !ok || refused.Code != wire.AlreadyOnline {
				t.Errorf("at %s: %v", n.Name(), err)
			}
		}
		got := make(chan *hold.Held)
		for _, n := range []*node.Node{n1, n2} {
			go func() {
				h, err := n.HoldWhenFree(c.Ctx, "room", hold.Handler{})
				if err != nil {
					t.Error(err)
				}
				got <- h
			}()
		}
		for range 2 {
			if _, err := n3.HoldIfFree(c.Ctx, "room", hold.Handler{}); err == nil {
				t.Fatal("the id was free")
			}
			select {
			case <-got:
				t.Fatal("the id has two holders")
			case <-first.Lost():
				t.Fatal("the holder was replaced")
			default:
			}
			if err := first.Release(); err != nil {
				t.Error(err)
			}
			if first = <-got; first == nil {
				return
			}
		}
		_ = first.Release()
	})
}

// TestDial: streams reach the holder of an id on any node, and end with the holder.
func TestDial(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three()
		h, err := n1.Hold(c.Ctx, "echo", hold.Handler{Stream: func(_ context.Context, s net.Conn) {
			_, _ = io.Copy(s, s)
			_ = s.(interface{ CloseWrite() error }).CloseWrite()
		}})
		if err != nil {
			t.Fatal(err)
		}
		sent := make([]byte, 3<<20)
		_, _ = cryptorand.Read(sent)
		for _, n := range []*node.Node{n1, n2, n3} {
			s, err := n.Dial(c.Ctx, "echo")
			if err != nil {
				t.Fatal(err)
			}
			go func() {
				_, _ = s.Write(sent)
				_ = s.(interface{ CloseWrite() error }).CloseWrite()
			}()
			if got, err := io.ReadAll(s); err != nil || !bytes.Equal(got, sent) {
				t.Errorf("from %s: %d bytes, %v", n.Name(), len(got), err)
			}
			_ = s.Close()
		}

		t.Log("an HTTP client can use the streams")
		srv := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, "hello ", r.URL.Path) })}
		web := hold.NewListener("web")
		go func() { _ = srv.Serve(web) }()
		defer srv.Close()
		if _, err := n2.Hold(c.Ctx, "web", hold.Handler{Stream: web.Serve}); err != nil {
			t.Fatal(err)
		}
		way := &http.Transport{DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) {
			host, _, _ := net.SplitHostPort(addr)
			return n3.Dial(ctx, host)
		}}
		defer way.CloseIdleConnections()
		r, err := (&http.Client{Transport: way}).Get("http://web/page")
		if err != nil {
			t.Fatal(err)
		}
		if b, err := io.ReadAll(r.Body); err != nil || string(b) != "hello /page" {
			t.Errorf("%q, %v", b, err)
		}
		_ = r.Body.Close()

		t.Log("a stream ends when its holder loses the id")
		open, err := n3.Dial(c.Ctx, "echo")
		if err != nil {
			t.Fatal(err)
		}
		if _, err := n2.Hold(c.Ctx, "echo", hold.Handler{}); err != nil {
			t.Fatal(err)
		}
		_ = open.SetReadDeadline(time.Now().Add(patience))
		if _, err := open.Read(make([]byte, 1)); err == nil || errors.Is(err, io.EOF) || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("after the takeover: %v", err)
		}
		_ = h.Release()
		_ = c.Dial("alice", n1)
		for id, want := range map[string]wire.Code{
			"echo": wire.Forbidden, "alice": wire.Forbidden, "nobody": wire.Offline, "a\xffb": wire.BadRequest, "": wire.BadRequest,
		} {
			_, err := n1.Dial(c.Ctx, id)
			if e, ok := errors.AsType[*wire.Error](err); !ok || e.Code != want {
				t.Errorf("to %s: %v, want %v", id, err, want)
			}
		}
	})
}

// Streams that nobody reads do not hold up messages.
func TestUnreadStreams(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, _ := c.Three()
		h, err := n1.Hold(c.Ctx, "room", hold.Handler{
			Message: func(client.Message) {},
			Stream:  func(ctx context.Context, _ net.Conn) { <-ctx.Done() },
		})
		if err != nil {
			t.Fatal(err)
		}
		var stuck sync.WaitGroup
		var written atomic.Int64
		for range 5 {
			s, err := n2.Dial(c.Ctx, "room")
			if err != nil {
				t.Fatal(err)
			}
			stuck.Go(func() {
				block := make([]byte, 16<<10)
				for err == nil {
					_, err = s.Write(block)
					written.Add(int64(len(block)))
				}
			})
		}
		c.Until("the streams to be full", func() error {
			if n := written.Load(); n < 5*(16<<10) { // each takes 32 KiB
				return fmt.Errorf("%d bytes were written", n)
			}
			return nil
		})
		for i := range 10 {
			if r, err := n2.Send(c.Ctx, "room", make([]byte, 100_000)); r.Code != wire.Delivered {
				t.Fatalf("message %d: %+v, %v", i, r, err)
			}
		}
		_ = h.Release()
		stuck.Wait()
	})
}

const sharedSecret = "correct horse battery"

// sharing starts three programs that find each other by a secret, and returns their addresses.
func sharing(c *testcluster.Cluster) (nodes []*node.Node, join []string) {
	c.T.Helper()
	var cfgs []node.Config
	for i := range 3 {
		cfg := c.Config(fmt.Sprintf("n%d", i+1))
		testcluster.KeepLease(&cfg) // programs lose their ids with the lease of their node
		cfg.Mesh.Bind = ports.Free(c.T)
		cfg.ClientTCP, cfg.ClientWS, cfg.Admin = node.Bind{}, node.Bind{}, node.Bind{}
		cfg.Discover = node.Discover{Cluster: "programs", Secret: sharedSecret, Wait: 500 * time.Millisecond}
		join, cfgs = append(join, cfg.Mesh.Bind), append(cfgs, cfg)
	}
	nodes = make([]*node.Node, len(cfgs))
	var wg sync.WaitGroup
	for i, cfg := range cfgs {
		cfg.Join = join
		wg.Go(func() {
			var err error
			if nodes[i], err = node.Start(c.Ctx, c.Attach(cfg), c.Log(cfg.Name)); err != nil {
				c.T.Error(err)
				return
			}
			c.Add(nodes[i])
		})
	}
	wg.Wait()
	if c.T.Failed() {
		c.T.FailNow()
	}
	c.AwaitVoters(len(nodes), nodes...) // a node is ready before it votes
	return nodes, join
}

// TestStart: programs find each other by a secret, and open no port but the mesh's.
func TestStart(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		nodes, _ := sharing(c)
		if a := nodes[0].Bound(); a.ClientTCP+a.ClientWS+a.Admin != "" {
			t.Errorf("it listens at %+v", a)
		}
		h, err := nodes[0].Hold(c.Ctx, "agent", hold.Handler{Message: func(client.Message) {}})
		if err != nil {
			t.Fatal(err)
		}
		if r, err := nodes[2].Send(c.Ctx, "agent", []byte("work")); r.Code != wire.Delivered {
			t.Errorf("%+v, %v", r, err)
		}
		if err := c.Close(nodes[0]); err != nil {
			t.Error(err)
		}
		select {
		case <-h.Lost():
		default:
			t.Error("the node has ended, and the holder was not told")
		}
		_ = h.Release()
	})
}
