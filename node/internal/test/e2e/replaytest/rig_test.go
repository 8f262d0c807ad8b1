package replaytest

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/internal/test/kit/livecheck"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

func TestMain(m *testing.M) {
	tier.PackageCI()
	testcluster.Main(m)
}

var room = client.ToGroup("room")

type rig struct {
	*testcluster.Cluster
	record livecheck.Record
}

// three runs a test on three nodes, with the default timings. Holds end after fixed times, so time must be virtual.
func three(t *testing.T, test func(*testing.T, *rig), changes ...func(*node.Config)) {
	testcluster.NeedsVirtualTime(t)
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		c.Timings = node.Timings{}
		c.Start(3, changes...)
		test(t, &rig{Cluster: c})
	})
}

func (r *rig) config(name string, at int, resume bool, groups ...string) client.Config {
	return client.Config{
		Client: name, Addrs: []string{r.Nodes[at].Addrs().ClientTCP}, DialContext: r.DialContext, DisableResume: !resume, Groups: groups,
	}
}

func (r *rig) closeLater(c *client.Client) {
	r.T.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_ = c.Close(ctx)
	})
}

func (r *rig) member(cfg client.Config, more ...client.Address) *livecheck.Member {
	r.T.Helper()
	m, err := r.record.Join(r.Ctx, cfg, more...)
	r.Must(err)
	r.closeLater(m.Client)
	return m
}

// every repeats a step until stop is called.
func every(pause time.Duration, step func()) (stop func()) {
	done := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() {
		for tick := time.Tick(pause); ; {
			select {
			case <-tick:
				step()
			case <-done:
				return
			}
		}
	})
	return sync.OnceFunc(func() {
		close(done)
		running.Wait()
	})
}

// complete waits until every member has every message, without a gap.
func (r *rig) complete() livecheck.Totals {
	r.T.Helper()
	r.Until("all messages", r.record.Check)
	totals := r.record.Totals()
	if totals.Gaps > 0 || totals.Delivered <= totals.Sent*9/10 {
		r.T.Fatalf("%+v", totals)
	}
	return totals
}

// app is a client that lists its payloads, its returns as "back", and its gaps as "gap".
type app struct {
	*client.Client
	livecheck.Line
	r      *rig
	pinned atomic.Pointer[node.Node] // see returnTo

	mu     sync.Mutex
	events []string
}

func (r *rig) app(cfg client.Config) *app {
	r.T.Helper()
	a := &app{r: r}
	dial := cfg.DialContext
	a.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
		if n := a.pinned.Load(); n != nil {
			addr = n.Addrs().ClientTCP
		}
		return dial(ctx, network, addr)
	}
	cfg.DialContext = a.DialContext
	cfg.OnMessage = func(m client.Message) { a.add(fmt.Sprintf("%.20s", m.Payload)) }
	cfg.OnResume = func(gap bool) { a.add(map[bool]string{false: "back", true: "gap"}[gap]) }
	var err error
	a.Client, err = client.Dial(r.Ctx, cfg)
	r.Must(err)
	r.closeLater(a.Client)
	time.Sleep(time.Second) // for its ticket
	return a
}

func (a *app) add(event string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.events = append(a.events, event)
}

func (a *app) seen() []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.events)
}

// leave returns when the node has noticed that the line is broken.
func (a *app) leave() {
	a.Cut()
	time.Sleep(time.Second)
}

// returnTo restores the line, and waits for the login. All further connections go to one node: the SDK would choose any.
func (a *app) returnTo(at int) {
	a.r.T.Helper()
	a.pinned.Store(a.r.Nodes[at])
	time.Sleep(100 * time.Millisecond) // an attempt that has chosen its node must still find the line broken
	a.Restore()
	wait.Until(a.r.T, "the login", func() bool { return a.State().Kind == client.Connected })
}

// sees restores the line, and compares all events since the last call.
func (a *app) sees(want ...string) {
	a.r.T.Helper()
	a.Restore()
	wait.Until(a.r.T, "an event", func() bool { return len(a.seen()) > 0 })
	time.Sleep(2 * time.Second)
	a.mu.Lock()
	defer a.mu.Unlock()
	if !slices.Equal(a.events, want) {
		a.r.T.Fatalf("the events are %q, want %q", a.events, want)
	}
	a.events = nil
}

func (a *app) say(to client.Address, text string) client.Result {
	result, _ := a.SendTo(a.r.Ctx, to, []byte(text), client.WithAck(wire.AckOwner))
	return result
}

// store returns the number of the stored message.
func (a *app) store(text string, to client.Address) uint64 {
	a.r.T.Helper()
	result, err := a.SendTo(a.r.Ctx, to, []byte(text), client.Keep())
	a.r.Must(err)
	return result.Seq
}

func wantResult(t *testing.T, got client.Result, code wire.Code, count, missed int) {
	t.Helper()
	if got.Code != code || got.Count != count || got.Missed != missed {
		t.Fatalf("the result is %+v, want %s with count %d and %d missed", got, code, count, missed)
	}
}
