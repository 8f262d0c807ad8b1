package hold_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/auth"
	"imroute/node/client"
	"imroute/node/hold"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/wait"
)

// The tests that depend on time-outs run in virtual time, in package faults.

func TestDeclareRefuses(t *testing.T) {
	n := testcluster.Start(t, 1).Nodes[0]
	declareRooms(t, n)
	open := func(context.Context, *hold.Held) (hold.Handler, error) { return echo, nil }
	for _, pattern := range []string{"", "*", "room", "a*b*", "*-room", "room/*", "node:*", strings.Repeat("a", 65) + "*"} {
		if err := n.Declare(t.Context(), hold.Kind{Pattern: pattern, Open: open}); !strings.Contains(fmt.Sprint(err), "a star") {
			t.Errorf("%q: %v", pattern, err)
		}
	}
	for want, k := range map[string]hold.Kind{
		"already":           {Pattern: "room-*", Open: open},
		"no Open":           {Pattern: "a*"},
		"pass Sync to Hold": {Pattern: "a*", SelfHeld: true, Sync: &hold.Sync{}},
		"Limit":             {Pattern: "a*", Open: open, Limit: -1},
	} {
		if err := n.Declare(t.Context(), k); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

func TestClientsAndBackEndsStartIDs(t *testing.T) {
	c := testcluster.Start(t, 1, func(cfg *node.Config) { cfg.Dev = false })
	n, ctx := c.Nodes[0], t.Context()
	declareRooms(t, n)
	dial := func(id wire.ClientID) *client.Client {
		sign := c.Admin.ClientToken
		if strings.HasPrefix(id.ID, "kind:") { // only a server may have such a name
			sign = c.Admin.ServerToken
		}
		token, err := sign(ctx, id, time.Hour, auth.Lists{Send: &[]string{"client:room-a*", "client:hall"}})
		if err != nil {
			t.Fatal(err)
		}
		cl, err := client.Dial(ctx, client.Config{
			Client: id.ID, Token: token.Token, Addrs: []string{n.Addrs().ClientTCP}, Timeout: time.Minute,
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = cl.Close(context.Background()) })
		return cl
	}
	ann, foreign := dial(wire.ClientID{ID: "ann"}), dial(wire.ClientID{Tenant: "acme", ID: "ann"})
	dial(wire.ClientID{ID: "kind:room-a/phone"}) // a client's name declares nothing
	dial(wire.ClientID{ID: "kind:hall/phone"})
	for _, try := range []struct {
		from *client.Client
		to   string
		want wire.Code
	}{
		{ann, "room-a1", wire.Delivered},
		{ann, "room-b", wire.Forbidden},
		{ann, "hall", wire.Offline},
		{foreign, "room-a2", wire.Offline},
	} {
		result, _ := try.from.Send(ctx, try.to, nil)
		route, err := n.Where(ctx, try.to)
		if result.Code != try.want || route.Found != (try.want == wire.Delivered) {
			t.Errorf("%s: %v, want %v; held: %v, %v", try.to, result.Code, try.want, route.Found, err)
		}
	}
	sent, err := c.Admin.Send(ctx, admin.SendRequest{To: "room-c", Payload: new("hello"), Ack: "client", TimeoutMS: 50_000})
	if sent.Code != wire.Delivered {
		t.Errorf("over HTTP: %+v, %v", sent, err)
	}
}

// A room releases itself after every call, and loses none.
func TestCallsMeetReleases(t *testing.T) {
	n := testcluster.Start(t, 1).Nodes[0]
	saved := make(chan int, 1)
	saved <- 0
	open := func(_ context.Context, room *hold.Held) (hold.Handler, error) {
		count := <-saved
		return hold.Handler{
			Message: func(client.Message) {
				count++
				_ = room.Release()
			},
			Finish:        func(context.Context) { saved <- count },
			FinishTimeout: time.Minute,
		}, nil
	}
	if err := n.Declare(t.Context(), hold.Kind{Pattern: "room-*", Open: open}); err != nil {
		t.Fatal(err)
	}
	var callers sync.WaitGroup
	for range 4 {
		callers.Go(func() {
			for range 20 {
				if _, err := n.Send(t.Context(), "room-1", nil, client.WithTimeout(time.Minute)); err != nil {
					t.Error(err)
				}
			}
		})
	}
	callers.Wait()
	select {
	case count := <-saved:
		if count != 80 {
			t.Errorf("%d of 80 calls were counted", count)
		}
	case <-time.After(wait.Patience):
		t.Error("the room has not saved its count")
	}
}

func TestEpochsAbove(t *testing.T) {
	for _, known := range []wire.Epoch{7, wire.MakeEpoch(101, 1<<48-1)} {
		n := testcluster.Start(t, 1, func(cfg *node.Config) { cfg.EpochsAbove = known }).Nodes[0]
		room, err := n.Hold(t.Context(), "room", echo)
		if err != nil {
			t.Fatal(err)
		}
		if room.Epoch() <= known {
			t.Errorf("epoch %d is not above %d", room.Epoch(), known)
		}
		wait.For(t, "a stored message", func() error {
			_, err := n.Send(t.Context(), "ann", []byte("hello"), client.Keep())
			return err
		})
		if err := n.Leave(t.Context()); !strings.Contains(fmt.Sprint(err), "last node") {
			t.Errorf("the only node leaves: %v", err)
		}
	}
}
