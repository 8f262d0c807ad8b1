package faults

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/guest"
	"imroute/node/hold"
	"imroute/node/internal/test/kit/simnet"
	"imroute/testdata/kit/seed"
)

// guestHost is the simulated machine of all guests.
const guestHost = 3

// programRig is three simulated nodes that admit guests.
type programRig struct {
	*simulation
	guests []*guest.Guest
}

func withPrograms(t *testing.T, test func(*testing.T, *programRig)) {
	if raceEnabled {
		t.Skip("the race detector may crash in virtual time")
	}
	now := virtualClock(t)
	simnet.Run(t, func(t *testing.T) {
		s := newSimulationOf(t, guestHost+1, seed.Of(t), now)
		s.nodes, s.c.Nodes = s.nodes[:guestHost], s.c.Nodes[:guestHost]
		s.net.Plug(guestHost)
		s.c.Timings = DefaultTimings()
		s.discover = node.Discover{Mode: "off", Cluster: programsCluster, Secret: programsSecret}
		r := &programRig{simulation: s}
		defer s.end()
		defer s.logIfFailed()
		defer func() {
			for _, g := range r.guests {
				g.Close()
			}
		}()
		s.begin()
		test(t, r)
	})
}

func (r *programRig) node(i int) *node.Node { return r.nodes[i].n }

// guest starts one that knows these nodes.
func (r *programRig) guest(nodes ...int) *guest.Guest {
	r.t.Helper()
	cfg := guest.Config{Cluster: programsCluster, Secret: programsSecret, ListenPacket: r.host(guestHost).ListenPacket}
	for _, i := range nodes {
		cfg.Join = append(cfg.Join, r.nodes[i].addr(7900))
	}
	g, err := guest.Start(r.ctx, cfg, nil)
	r.ok(err)
	r.guests = append(r.guests, g)
	return g
}

func (r *programRig) ok(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *programRig) hold(at hold.IDs, id string, h hold.Handler) *hold.Held {
	r.t.Helper()
	held, err := at.Hold(r.ctx, id, h)
	r.ok(err)
	return held
}

// call makes a request, and expects a code. It returns the answer or the error's text.
func (r *programRig) call(from hold.IDs, id string, want wire.Code) string {
	r.t.Helper()
	reply, err := from.Request(r.ctx, client.ToClient(id), nil)
	got := &wire.Error{Code: wire.OK, Text: string(reply.Payload)}
	if err != nil {
		got = wire.ErrorOf(err, wire.Internal)
	}
	if got.Code != want {
		r.t.Errorf("a call of %s at %v: %v, want %v", id, r.since(), got, want)
	}
	return got.Text
}

// counters are rooms that count their calls in memory, and save the count only in Finish.
type counters struct {
	mu    sync.Mutex
	saved map[string]int
	opens int
	at    map[string]string // the instance of each open room
}

func newCounters() *counters { return &counters{saved: map[string]int{}, at: map[string]string{}} }

func (c *counters) kind(instance string) hold.Kind {
	return hold.Kind{Pattern: "room-*", Open: func(_ context.Context, h *hold.Held) (hold.Handler, error) {
		c.mu.Lock()
		defer c.mu.Unlock()
		id := h.ID().ID
		if other := c.at[id]; other != "" || h.Epoch() == 0 {
			return hold.Handler{}, fmt.Errorf("opened under epoch %d, and still open at %q", h.Epoch(), other)
		}
		c.opens++
		c.at[id] = instance
		count := c.saved[id]
		return hold.Handler{
			Message: func(m client.Message) {
				time.Sleep(150 * time.Millisecond)
				count++
				m.Reply([]byte(strconv.Itoa(count)))
			},
			Finish: func(context.Context) {
				c.mu.Lock()
				defer c.mu.Unlock()
				c.saved[id] = count
				delete(c.at, id)
			},
		}, nil
	}}
}

// spread returns how many rooms each instance has.
func (c *counters) spread() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	rooms := map[string]int{}
	for _, instance := range c.at {
		rooms[instance]++
	}
	return fmt.Sprint(rooms)
}

// load calls counters without a pause until stop. Each call must be counted exactly once.
func (r *programRig) load(from hold.IDs, rooms int) (stop func()) {
	ctx, cancel := context.WithCancel(r.ctx)
	var callers sync.WaitGroup
	for i := range rooms {
		callers.Go(func() {
			for n := 1; ctx.Err() == nil; n++ {
				if got := r.call(from, fmt.Sprint("room-", i), wire.OK); got != strconv.Itoa(n) {
					r.t.Errorf("room %d answers call %d with %q", i, n, got)
					return
				}
			}
		})
	}
	return func() {
		cancel()
		callers.Wait()
	}
}
