package livetest

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/auth"
	"imroute/node/client"
	"imroute/node/internal/api"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/tier"
)

// S8: several instances of a service on several nodes share its requests, whichever client asks at
// whichever node.
func TestServices(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three()
		alice := c.Dial("alice", n1)

		t.Log("a service without instances is offline after a linearizable read")
		alice.RefusedRequest(client.ToService("echo"), patience, wire.Offline)

		t.Log("each request goes to one instance")
		one, two, three := c.Dial("echo/1", n1), c.Dial("echo/2", n2), c.Dial("echo/3", n2)
		first := one.Serves("echo", testcluster.Echo("one"))
		alice.MustRequest(client.ToService("echo"), "a", "one:alice:a")
		two.Serves("echo", testcluster.Echo("two"))
		three.Serves("echo", testcluster.Echo("three"))
		c.Until("everybody knows", func() error {
			for _, n := range []*node.Node{n1, n2, n3} {
				if h := n.Parts().Table.Holders(wire.Topic{Kind: wire.TopicService, Name: "echo"}, nil); len(h) != 2 {
					return fmt.Errorf("%s: %v", n.Name(), h)
				}
			}
			return nil
		})
		answers := map[string]int{}
		for _, at := range []*node.Node{n1, n2, n3} {
			u := c.Dial("asks-at-"+at.Name(), at)
			for i := range 30 {
				r := u.MustRequest(client.ToService("echo"), fmt.Sprint(i), "")
				answers[r.From]++
			}
		}
		for _, u := range []*testcluster.User{one, two, three} {
			if n := answers[u.ID().ID]; n < 10 {
				t.Errorf("%v answered %d of 90", u.ID(), n)
			}
		}

		t.Log("many at once")
		var wg sync.WaitGroup
		var wrong atomic.Int32
		for i := range 200 {
			wg.Go(func() {
				r, err := alice.TryRequest(client.ToService("echo"), fmt.Sprint(i), patience)
				if err != nil || len(r.Payload) < 8 {
					wrong.Add(1)
					t.Errorf("%d: %v", i, err)
				}
			})
		}
		wg.Wait()

		t.Log("the requester learns of faults, errors and panics")
		failing := c.Dial("failing", n3)
		failing.Serves("failing", func(_ context.Context, r client.Request) ([]byte, error) {
			switch string(r.Payload) {
			case "fault":
				return nil, &client.Fault{Code: 404, Text: "no such thing"}
			case "panic":
				panic("at the disco")
			}
			return nil, errors.New("some error")
		})
		for text, want := range map[string]client.Fault{
			"fault": {Code: 404, Text: "no such thing"}, "error": {Code: client.FaultInternal, Text: "some error"},
			"panic": {Code: client.FaultInternal, Text: "the handler failed"},
		} {
			_, err := alice.TryRequest(client.ToService("failing"), text, patience)
			var f *client.Fault
			if !errors.As(err, &f) || *f != want {
				t.Errorf("%s: %v", text, err)
			}
		}

		t.Log("requests to a client, which answers a message")
		bob := c.Dial("bob", n2)
		answered := make(chan error, 1)
		go func() {
			ctx, cancel := context.WithTimeout(context.Background(), patience)
			defer cancel()
			for {
				m, err := bob.Receive(ctx)
				if err != nil || string(m.Payload) == "end" {
					answered <- err
					return
				}
				if string(m.Payload) == "bad" {
					m.ReplyFault(&client.Fault{Code: 7})
					continue
				}
				m.Reply([]byte("re " + string(m.Payload)))
			}
		}()
		alice.MustRequest(client.ToClient("bob"), "hello", "re hello")
		var f *client.Fault
		if _, err := alice.TryRequest(client.ToClient("bob"), "bad", patience); !errors.As(err, &f) || f.Code != 7 {
			t.Errorf("bad: %v", err)
		}
		alice.Sends("bob", "end", wire.AckOwner, wire.Delivered, patience)
		if err := <-answered; err != nil {
			t.Error(err)
		}
		alice.RefusedRequest(client.ToClient("nobody"), patience, wire.Offline)

		t.Log("the API")
		page, err := n3.Parts().Services(c.Ctx, admin.GroupQuery{Limit: 10})
		if err != nil || len(page.Services) != 2 || page.Services[0].Service != "echo" ||
			page.Services[0].Instances != 3 || fmt.Sprint(page.Services[0].Nodes) != "[n1 n2]" {
			t.Errorf("services: %+v, %v", page, err)
		}
		res, err := n3.Parts().SendMessage(c.Ctx, api.Message{
			Kind: wire.ToService, To: wire.ClientID{ID: "echo"}, ID: wire.MessageID{Instance: wire.NewID(), Counter: 1},
			Ack: wire.AckOwner, Timeout: patience, Payload: []byte("one way"),
		}, false, nil)
		if err != nil || res.Code != wire.Delivered {
			t.Errorf("API: %+v, %v", res, err)
		}

		t.Log("an instance that stops serving gets no more requests, and answers its open ones first")
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		defer cancel()
		if err := first.Close(ctx); err != nil {
			t.Error(err)
		}
		for range 20 {
			if r := alice.MustRequest(client.ToService("echo"), "x", ""); r.From == "echo/1" {
				t.Fatal("asked after it had stopped")
			}
		}
	})
}

// Each answer lets the next waiting request in, so the instance never waits for the end of a pause.
func TestBurstKeepsAServiceBusy(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		const requests, atOnce, work = 100, 4, 20 * time.Millisecond
		n1, n2, _ := c.Three()
		c.Dial("worker", n2).Serves("slow", func(context.Context, client.Request) ([]byte, error) {
			time.Sleep(work)
			return nil, nil
		}, client.WithConcurrency(atOnce))
		for _, at := range []*node.Node{n1, n2} {
			alice := c.Dial("asks-at-"+at.Name(), at)
			alice.MustRequest(client.ToService("slow"), "first", "")
			began := time.Now()
			var callers sync.WaitGroup
			for i := range requests {
				callers.Go(func() {
					if _, err := alice.TryRequest(client.ToService("slow"), fmt.Sprint(i), patience); err != nil {
						t.Errorf("%d: %v", i, err)
					}
				})
			}
			callers.Wait()
			if took, least := time.Since(began), requests/atOnce*work; took > least*5/4 {
				t.Errorf("at %s, work of %v took %v", at.Name(), least, took)
			}
		}
	})
}

// A busy instance leaves requests to others. If all are busy, the requester is told. A request is
// not repeated if its instance took it and died.
func TestServiceFailures(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three()
		alice := c.Dial("alice", n3)
		slow, quick := c.Dial("slow", n1), c.Dial("quick", n2)
		release := make(chan struct{})
		taken := make(chan struct{}, 10)
		slow.Serves("work", func(ctx context.Context, r client.Request) ([]byte, error) {
			taken <- struct{}{}
			select {
			case <-release:
			case <-ctx.Done():
				return nil, ctx.Err()
			}
			return []byte("slow"), nil
		}, client.WithConcurrency(1))

		t.Log("one request at a time: the second is refused within its time-out")
		firstDone := make(chan error, 1)
		go func() {
			_, err := alice.TryRequest(client.ToService("work"), "1", patience)
			firstDone <- err
		}()
		<-taken
		c.Until("overloaded", func() error { // on a busy machine, the refusal may come too late
			_, err := alice.TryRequest(client.ToService("work"), "x", 3*time.Second)
			if e, ok := errors.AsType[*wire.Error](err); !ok || e.Code != wire.Overloaded {
				return fmt.Errorf("the second request: %v", err)
			}
			return nil
		})

		t.Log("the second goes to another instance")
		quickly := quick.Serves("work", func(context.Context, client.Request) ([]byte, error) { return []byte("quick"), nil })
		for range 10 {
			alice.MustRequest(client.ToService("work"), "2", "quick")
		}

		t.Log("a waiting request goes to the first instance that joins")
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		defer cancel()
		if err := quickly.Close(ctx); err != nil {
			t.Fatal(err)
		}
		waited := make(chan error, 1)
		go func() {
			r, err := alice.TryRequest(client.ToService("work"), "3", patience)
			if err == nil && string(r.Payload) != "slow" {
				err = fmt.Errorf("answered %q", r.Payload)
			}
			waited <- err
		}()
		close(release)
		if err := errors.Join(<-firstDone, <-waited); err != nil {
			t.Error(err)
		}

		t.Log("an instance dies with a request: the outcome is unknown, and no other instance gets the request")
		var runs atomic.Int32
		hang := func(ctx context.Context, _ client.Request) ([]byte, error) {
			runs.Add(1)
			taken <- struct{}{}
			<-ctx.Done()
			return nil, ctx.Err()
		}
		d1 := c.Dial("d1", n1)
		d1.Serves("die", hang)
		dead := make(chan error, 1)
		go func() {
			_, err := alice.TryRequest(client.ToService("die"), "x", 3*time.Second)
			dead <- err
		}()
		for len(taken) > 0 {
			<-taken
		}
		c.Until("the instance has the request", func() error {
			if runs.Load() == 0 {
				return errors.New("not yet")
			}
			return nil
		})
		c.Dial("d2", n2).Serves("die", hang)
		d1.HangUp()
		var we *wire.Error
		if err := <-dead; !errors.As(err, &we) || we.Code != wire.Timeout && we.Code != wire.Unknown {
			t.Errorf("dead: %v", err)
		}
		if n := runs.Load(); n != 1 {
			t.Errorf("%d runs", n)
		}

		t.Log("a node ends: the requests go to other nodes")
		e1 := c.Dial("e1", n1)
		cfg2, e2 := testcluster.DialConfig("e2", n2)
		cfg2.DisableReconnect = true // otherwise the instance would reconnect to another node
		if err := c.TryDial(cfg2, e2); err != nil {
			t.Fatal(err)
		}
		e1.Serves("echo", testcluster.Echo("e1"))
		e2.Serves("echo", testcluster.Echo("e2"))
		c.Stop(n2)
		c.Until("n3 knows", func() error {
			if h := n3.Parts().Table.Holders(wire.Topic{Kind: wire.TopicService, Name: "echo"}, nil); len(h) != 1 {
				return fmt.Errorf("%v", h)
			}
			return nil
		})
		for i := range 10 {
			if r := alice.MustRequest(client.ToService("echo"), fmt.Sprint(i), ""); r.From != "e1" {
				t.Errorf("answered by %s", r.From)
			}
		}

		t.Log("an instance that moves continues to serve")
		cfg, moving := testcluster.DialConfig("moving", n1, n3)
		if err := c.TryDial(cfg, moving); err != nil {
			t.Fatal(err)
		}
		moving.Serves("moves", testcluster.Echo("m"))
		alice.MustRequest(client.ToService("moves"), "x", "m:alice:x")
		if _, err := n3.Parts().DrainNode(c.Ctx, "n1", admin.DrainRequest{}); err != nil {
			t.Fatal(err)
		}
		c.Until("the instance serves on n3", func() error {
			if n3.Parts().Routed.Topics.Count(wire.Topic{Kind: wire.TopicService, Name: "moves"}) != 1 {
				return errors.New("not yet")
			}
			return nil
		})
		alice.MustRequest(client.ToService("moves"), "y", "m:alice:y")
	})
}

// Outside development mode a client may serve only what its token lists. It sees friends only if a
// source names them.
func TestMayServeAndWatch(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Found("n1", func(cfg *node.Config) {
			cfg.Dev = false
			cfg.Friends = func(context.Context, wire.ClientID) ([]string, error) { return []string{"clock/1"}, nil }
		})
		dial := func(id string, g auth.Lists) *testcluster.User {
			token, err := n.Parts().ClientToken(c.Ctx, wire.ClientID{ID: id}, time.Hour, g)
			if err != nil {
				t.Fatal(err)
			}
			cfg, u := testcluster.DialConfig(id, n)
			cfg.Token = token.Token
			if err := c.TryDial(cfg, u); err != nil {
				t.Fatal(err)
			}
			return u
		}
		clock, alice := dial("clock/1", auth.Lists{Join: &[]string{"service:clock"}}), dial("alice", auth.Lists{})
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		defer cancel()
		var we *wire.Error
		for _, name := range []string{"bank", "clock/1", "cloc"} {
			if _, err := clock.Serve(ctx, name, testcluster.Echo("x")); !errors.As(err, &we) || we.Code != wire.Forbidden {
				t.Errorf("%s: %v", name, err)
			}
		}
		clock.Serves("clock", testcluster.Echo("tick"))
		alice.MustRequest(client.ToService("clock"), "?", "tick:alice:?")
		worker := dial("worker/7", auth.Lists{Send: &[]string{"service:clock"}, Join: &[]string{"service:bank*"}})
		if _, err := worker.Serve(ctx, "worker", testcluster.Echo("x")); !errors.As(err, &we) || we.Code != wire.Forbidden {
			t.Errorf("the token says which services, the id no longer does: %v", err)
		}
		worker.Serves("bank/eu", testcluster.Echo("paid"))
		alice.MustRequest(client.ToService("bank/eu"), "1", "paid:alice:1")
		worker.MustRequest(client.ToService("clock"), "?", "tick:worker/7:?")
		worker.RefusedRequest(client.ToService("bank/eu"), patience, wire.Forbidden)
		if err := <-alice.Watches("clock").Result; !errors.As(err, &we) || we.Code != wire.Forbidden {
			t.Errorf("watching by name: %v", err)
		}
		alice.Watches().SeesOnline("clock/1", "n1")
	})
}
