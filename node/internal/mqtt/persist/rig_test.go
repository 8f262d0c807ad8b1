package persist

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/allnodes"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/base/walltime"
	"imroute/node/internal/base/work"
	"imroute/node/internal/store"
	"imroute/node/internal/store/mqttstate"
	"imroute/node/internal/store/mqttstate/mqttstatetest"
	"imroute/node/internal/store/writerconn"
)

func init() { clock.UseRuntime() }

// fate is what the way to the writer does to an op.
type fate int

const (
	arrives    fate = iota
	twice           // the writer changes before the answer
	lost            // it times out without an effect
	unanswered      // it times out, but has taken effect
	crowdedOut      // the connection to the writer has no space for it
)

// world has an MQTT state in memory and two nodes, of which the first is the writer. Time is virtual.
type world struct {
	t     *testing.T
	nodes [2]*Store
	rows  mqttstatetest.Memory
	group work.Group
	line  work.Queue[request]

	mqttState    atomic.Pointer[mqttstate.State]
	founded      atomic.Bool
	dead         atomic.Bool // the second node
	stuck        atomic.Bool // its live messages do not arrive
	ignoresCalls atomic.Bool // it takes no notices
	down         atomic.Bool // the store: no node reaches the writer, and the writer has only its memory
	forgot       atomic.Bool // and not even that
	online       atomic.Bool // the table has every client
	ops          atomic.Int64
	epoch        atomic.Uint64

	mu       sync.Mutex
	fate     func(*mqttstate.Command) fate
	wills    []*mqttmsg.Message
	again    []string // the payloads of Config.Republish
	restored time.Time
	publish  error         // of Config.Publish
	slow     time.Duration // Config.Publish takes so much longer for the will "slow"
}

type request struct {
	op     store.Op
	answer func(store.Answer, *wire.Error)
}

func inWorld(t *testing.T, test func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		w := &world{t: t}
		w.mqttState.Store(mqttstate.New())
		w.line = work.Queue[request]{Group: &w.group, Limit: 1 << 20, Batch: 1024, Do: w.write}
		for i := range w.nodes {
			v := view{w, wire.NodeID(i + 1)}
			w.nodes[i] = New(ctx, Config{
				Self: v.self, Log: slog.New(slog.DiscardHandler), Coordinator: v, Cluster: v, Policy: v, Clock: walltime.New(nil),
			})
			w.nodes[i].Attach(w)
		}
		defer func() {
			cancel()
			w.nodes[0].Wait()
			w.nodes[1].Wait()
			w.group.Wait()
		}()
		test(w)
	})
}

func (w *world) PublishWill(ctx context.Context, _ string, m *mqttmsg.Message, _ []string) error {
	takes := 50 * time.Millisecond
	if string(m.Payload) == "slow" {
		w.change(func() { takes += w.slow })
	}
	clock.Sleep(ctx, takes)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.wills = append(w.wills, m)
	return w.publish
}

func (w *world) Republish(_ context.Context, _ string, all []*mqttmsg.Message) error {
	w.change(func() {
		for _, m := range all {
			w.again = append(w.again, string(m.Payload))
		}
	})
	return nil
}

func (w *world) change(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func (w *world) sentWills() (payloads []string) {
	w.change(func() {
		for _, m := range w.wills {
			payloads = append(payloads, string(m.Payload))
		}
	})
	return payloads
}

// write stores a batch, which takes 5 ms.
func (w *world) write(batch []request) {
	time.Sleep(5 * time.Millisecond)
	var ops []store.Op
	fates, places := make([]fate, len(batch)), make([]int, len(batch))
	for i, r := range batch {
		var c mqttstate.Command
		_ = wire.UnmarshalLong(r.op.Payload, &c)
		w.change(func() {
			if w.fate != nil {
				fates[i] = w.fate(&c)
			}
		})
		for range map[fate]int{arrives: 1, twice: 2, unanswered: 1}[fates[i]] {
			places[i], ops = len(ops), append(ops, r.op)
		}
	}
	ops = append(ops, store.DecisionsOp(&mqttstate.Decisions{}))
	name := func(string, string) string { return "" }
	d := store.NewTxn(ops, func(string, string, store.Address) string { return "" }, name)
	d.Time = time.Now()
	answers := make([]store.Answer, len(ops))
	if err := d.ApplyMQTTState(w.mqttState.Load(), &w.rows, answers, w.rows.Commit); err != nil {
		w.t.Error(err)
	}
	for i, r := range batch {
		if fates[i] == crowdedOut {
			r.answer(store.Answer{}, wire.Errorf(wire.Overloaded, "no room"))
		} else if fates[i] >= lost {
			r.answer(store.Answer{}, wire.Errorf(wire.Timeout, "no answer"))
		} else {
			r.answer(answers[places[i]], nil)
		}
	}
}

// view is the world as one node sees it.
type view struct {
	*world
	self wire.NodeID
}

func (v view) Stores() bool                         { return v.founded.Load() }
func (view) Leader() wire.NodeID                    { return 1 }
func (view) ID() uint64                             { return 1 }
func (view) Incarnation() wire.Incarnation          { return 1 }
func (view) Refresh(context.Context) error          { return nil }
func (view) ForMembers(_ string, topic string) bool { return topic == "private" }

func (view) WhileWriter(ctx context.Context, _ wire.NodeID) (context.Context, context.CancelFunc) {
	return context.WithCancel(ctx)
}

func (v view) Online(wire.ClientID) bool { return v.online.Load() }

func (v view) Flush(ctx context.Context) error {
	for v.self == 2 && v.stuck.Load() && clock.Sleep(ctx, 10*time.Millisecond) {
	}
	return ctx.Err()
}

func (view) Term() uint64 { return 1 }

func (view) DiscardsByNumber() bool { return true }

func (view) Announces() bool { return true }

func (v view) Leased() wire.Incarnation {
	if v.self == 2 && v.dead.Load() {
		return 0
	}
	return 1
}

func (v view) Everywhere(ctx context.Context, ask allnodes.Ask) bool {
	return ask(ctx, 1) == nil && (v.dead.Load() || !v.ignoresCalls.Load() && ask(ctx, 2) == nil)
}

func (v view) Writer() wire.NodeID {
	if v.down.Load() {
		return 0
	}
	return 1
}

func (v view) Restored() (at time.Time) {
	v.change(func() { at = v.restored })
	return at
}

func (v view) Alive(o mqttstate.Owner) bool { return o.Node == 1 || o.Node == 2 && !v.dead.Load() }

func (view) MayReadTopic(_ context.Context, client wire.ClientID, _ string) (bool, error) {
	return client.User() == "member", nil
}

func (v view) Do(op store.Op, _ time.Duration, answer func(store.Answer, *wire.Error)) {
	if v.down.Load() {
		answer(store.Answer{}, writerconn.ErrNoWriter)
		return
	}
	v.ops.Add(1)
	v.founded.Store(true)
	v.nodes[0].Start()
	v.nodes[1].Start()
	if v.line.Add(request{op, answer}) != nil {
		answer(store.Answer{}, errEnding)
	}
}

func (v view) ReadMQTTState(_ context.Context, _ bool, read func(*mqttstate.State, mqttstate.Rows) error) error {
	if v.forgot.Load() {
		return writerconn.ErrNoWriter
	}
	return read(v.mqttState.Load(), &v.rows)
}

func (v view) Ask(ctx context.Context, to wire.NodeID, question, reply any) error {
	time.Sleep(time.Millisecond)
	b, err := wire.Marshal(question)
	if err == nil {
		b, err = v.nodes[to-1].Handle(ctx, v.self, b)
	}
	if err != nil {
		return err
	}
	time.Sleep(time.Millisecond)
	return wire.UnmarshalLong(b, reply)
}

// client implements Receiver.
type client struct {
	*Session
	Publisher
	w *world

	mu       sync.Mutex
	got      []string
	capacity int // negative: any number
	drained  chan struct{}
	acks     bool
}

// connect opens a session at a node.
func (w *world) connect(node int, id string, o Options) *client {
	w.t.Helper()
	c := &client{w: w, capacity: -1, drained: make(chan struct{})}
	var err error
	if c.Session, err = w.nodes[node].Open(w.t.Context(), wire.ClientID{ID: id}, wire.Epoch(w.epoch.Add(1)), o, c); err != nil {
		w.t.Fatal(err)
	}
	return c
}

// subscriber starts a session that stays, at the second node.
func (w *world) subscriber(id string, filters ...string) *client {
	w.t.Helper()
	c := w.connect(1, id, Options{Expiry: Never})
	for _, f := range filters {
		if _, err := c.Subscribe(w.t.Context(), mqttmsg.Subscription{Filter: f, QoS: 2}, true); err != nil {
			w.t.Fatal(err)
		}
	}
	c.Start()
	return c
}

func (c *client) take(what string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.capacity == 0 {
		return false
	}
	c.capacity--
	c.got = append(c.got, what)
	return true
}

func (c *client) Stored(m *mqttmsg.Message, _ mqttmsg.Match, id uint16, dup bool) bool {
	taken := c.take(fmt.Sprint(id, map[bool]string{false: "=", true: " again="}[dup], string(m.Payload)))
	if taken {
		c.Writing(id)
	}
	c.mu.Lock()
	acks := taken && c.acks
	c.mu.Unlock()
	if acks {
		c.Acked(id)
	}
	return taken
}

func (c *client) Withholds(*mqttmsg.Message) bool { return false }

func (c *client) Released(id uint16) bool { return c.take(fmt.Sprint(id, " released")) }
func (c *client) Lost(*wire.Error)        { c.take("lost") }

func (c *client) Drained() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.drained
}

func (c *client) set(capacity int, acks bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	close(c.drained)
	c.capacity, c.acks, c.drained = capacity, acks, make(chan struct{})
}

// news returns what has come within some time that is shorter than every retry.
func (c *client) news() (got []string) {
	time.Sleep(100 * time.Millisecond)
	c.mu.Lock()
	defer c.mu.Unlock()
	got, c.got = c.got, nil
	return got
}

func text(topic string, qos uint8, payload any) *mqttmsg.Message {
	return &mqttmsg.Message{Topic: topic, From: "pub", QoS: qos, Payload: fmt.Append(nil, payload)}
}

// publishAll publishes without waiting in between, and returns the results in the order in which they come.
func (w *world) publishAll(p *Publisher, messages ...*mqttmsg.Message) (results []string) {
	all := make(chan string, len(messages))
	for _, m := range messages {
		w.nodes[1].Publish(p, Publication{Message: m}, func(r Published, why *wire.Error) {
			switch {
			case why != nil:
				all <- why.Code.String()
			case r.At == 0:
				all <- "live"
			default:
				all <- "stored"
			}
		})
	}
	for range messages {
		results = append(results, <-all)
	}
	return results
}

func (w *world) want(what string, got, want any) {
	w.t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		w.t.Errorf("%s: %.500v, want %.500v", what, fmt.Sprint(got), want)
	}
}
