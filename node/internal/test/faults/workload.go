package faults

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/internal/test/kit/livecheck"
)

// LoadOptions configures a workload. A zero value selects the default.
type LoadOptions struct {
	Clients  int           // default 10
	Pause    time.Duration // average pause of a client between two operations; default 20 ms
	Timeout  time.Duration // of sends; default 3 s
	Lookers  int           // goroutines that look clients up, each on one node; default two per node; -1: none
	Couriers int           // clients that retry each message until its time-out; default one per node
	Calm     bool          // no moves, takeovers or kicks: only faults move clients

	Steady    int           // number of clients that never move and send only to the others; default none
	Takeovers int           // takeovers per thousand operations of the other clients, each at another node; default 6
	Swaps     int           // takeovers per thousand at the same node while the old connection closes; default none
	Burst     int           // maximum number of messages in a row; default 4
	AckDelay  time.Duration // time before a client acknowledges a message; default 0
	Programs  int           // programs that hold ids; needs Options.BySecret; default none
	jobsLater bool          // with Programs: the cluster has no queues yet, so the test calls runJobs itself
	buggy     bool          // with Programs: they have faults of their own, and the cluster has none
	Writers   int           // clients that send stored messages; default none
	Quotas    bool          // with Writers: tenants reach their quotas. The store itself must have room
	MQTT      bool          // MQTT clients work too; needs Options.MQTT
	values    bool          // with MQTT: several clients retain on one topic, and one runs into a quota
	hoarder   bool          // with MQTT: one client takes all shapes of filters that it can get
	club      bool          // with MQTT: clients try the rules of private groups

	live            liveMode
	withoutReceipts bool // see Evidence.WithoutReceipts

	sparse bool // with Writers: about three messages per second, to one device of each reader

	chat         bool // with Writers: users edit, react and stream
	rivals       bool // with chat: workers compete for answers, and pause for long enough to be replaced
	awaitSilence bool // with chat: the check waits half a minute for the store to end the streams of silent authors
}

// Workload runs the clients of a Cluster. Only the test's own goroutine may call its methods.
type Workload struct {
	c       *Cluster
	o       LoadOptions
	clients []string
	ctx     context.Context
	cancel  context.CancelFunc
	wg      sync.WaitGroup
	settled bool

	programs      programs
	conversations conversations
	deletions     deletions
	quotas        quotas
	chat          chat
	live          *live   // nil without LoadOptions.live
	things        *things // nil without LoadOptions.MQTT
}

// dialWait limits one login. The client retries after a failure.
const dialWait = 8 * time.Second

// Load starts clients and waits until all are logged in. The clients work until Finish.
func (c *Cluster) Load(t testing.TB, o LoadOptions) *Workload {
	t.Helper()
	if o.Clients == 0 {
		o.Clients = 10
	}
	if o.Pause == 0 {
		o.Pause = 20 * time.Millisecond
	}
	if o.Timeout == 0 {
		o.Timeout = 3 * time.Second
	}
	if o.Takeovers == 0 {
		o.Takeovers = 6
	}
	if o.Burst == 0 {
		o.Burst = 4
	}
	if o.Lookers == 0 {
		o.Lookers = 2 * len(c.Nodes)
	}
	if o.Couriers == 0 {
		o.Couriers = len(c.Nodes)
	}
	w := &Workload{c: c, o: o}
	w.ctx, w.cancel = context.WithCancel(context.Background())
	for i := range o.Clients {
		w.clients = append(w.clients, fmt.Sprintf("c%02d", i))
	}
	t.Cleanup(func() { w.stop() })
	for i := range w.clients {
		a := &actor{w: w, name: w.clients[i], steady: i < o.Steady, random: rand.New(rand.NewPCG(c.Seed, uint64(i)+100)), home: i % len(c.Nodes)}
		w.wg.Go(a.run)
	}
	for i := range o.Couriers {
		w.wg.Go(func() { w.courier(i) })
	}
	for i := range o.Lookers {
		random := rand.New(rand.NewPCG(c.Seed, uint64(i)+1000))
		w.wg.Go(func() { w.look(random, c.Nodes[i%len(c.Nodes)]) })
	}
	if o.Programs > 0 && !o.jobsLater {
		w.runJobs(t)
	}
	w.runPrograms(t, o.Programs)
	w.talk(t, o.Writers)
	if o.MQTT {
		w.useMQTT(t)
	}
	if o.live != noLive {
		w.useLive(t)
	}
	if o.live == liveBroken {
		w.usePhone()
	}
	w.AwaitServed(t, c.history.now(), startWait)
	return w
}

// AwaitServed waits until every client has received a message sent at or after since.
// AwaitServed returns the time from since until the last client was reached.
func (w *Workload) AwaitServed(t testing.TB, since, timeout time.Duration) time.Duration {
	t.Helper()
	var last time.Duration
	w.c.Await(t, "every client to be reached", timeout, func(context.Context) error {
		at := w.c.history.served(since)
		var missing []string
		last = 0
		for _, name := range w.clients {
			if v, ok := at[name]; ok {
				last = max(last, v-since)
			} else {
				missing = append(missing, name)
			}
		}
		if len(missing) > 0 {
			return fmt.Errorf("not reached yet: %s", strings.Join(missing, " "))
		}
		return nil
	})
	return last
}

// Outcome holds the results of a run.
type Outcome struct {
	Operations int
	Violations []Violation
	Results    map[wire.Code]int // acknowledged sends by result, if the SDK waited for the outcome
	Errands    string            // summary of the errands
}

// Finish waits for a stable cluster, ends the workload and reports violations to t.
func (w *Workload) Finish(t testing.TB) Outcome {
	t.Helper()
	o := w.Judge(t)
	for _, v := range o.Violations {
		t.Errorf("violation (seed %d): %s", w.c.Seed, v)
	}
	t.Logf("%d operations; acknowledged sends: %v; %s", o.Operations, o.Results, o.Errands)
	return o
}

// Judge does the same as Finish but does not report the violations to t.
func (w *Workload) Judge(t testing.TB) Outcome {
	t.Helper()
	silent := w.judgeLive(t)
	broken, published := w.things.judge(t)
	lost, stored := w.readBack(t)
	w.stop()
	e, err := w.c.evidence()
	if err != nil {
		t.Fatal(err)
	}
	e.WithoutReceipts = w.o.withoutReceipts
	o := Outcome{Results: map[wire.Code]int{}}
	h := e.History
	o.Operations = len(h.Sends) + len(h.Lookups) + len(h.Kicks) // errands are counted as sends
	for _, s := range h.SDKs {
		for _, st := range s.States {
			if st.Connected {
				o.Operations++
			}
		}
	}
	for _, s := range h.Sends {
		if s.Ack != wire.AckNone && !s.GivenUp {
			o.Results[s.Code]++
		}
	}
	o.Errands = errands(&e)
	o.Violations = slices.Concat(Check(&e), w.programs.violations(w.o), lost, broken, silent)
	o.Operations += w.programs.holds + stored + published
	if len(o.Violations) > 0 {
		w.c.keep(t, &e)
	}
	return o
}

func (w *Workload) stop() {
	if !w.settled {
		w.settled = true
		w.cancel()
		w.conversations.senders.Wait()
		w.wg.Wait()
	}
}

// look looks clients up on a node that may be down, and records only answers. The time-out is
// long enough for a suspended node to answer after it resumes, because a stale answer would come
// then.
func (w *Workload) look(random *rand.Rand, n *Node) {
	for w.ctx.Err() == nil {
		w.c.lookUp(w.ctx, w.clients[random.IntN(len(w.clients))], n)
		w.rest(random, 60*time.Millisecond)
	}
}

// lookUp looks a client up on n and records the answer, if any.
func (c *Cluster) lookUp(ctx context.Context, name string, n *Node) {
	ctx, cancel := context.WithTimeout(ctx, 4*time.Second)
	defer cancel()
	call := c.history.now()
	r, err := n.admin.Route(ctx, wire.ClientID{ID: name}, "", false)
	if err != nil {
		return
	}
	l := Lookup{Client: name, Asked: n.Name, Call: call, Return: c.history.now(), Owner: r.Node}
	if r.Found {
		l.Epoch = r.Epoch
	}
	c.history.note(func(s *Snapshot, _ time.Duration) { s.Lookups = append(s.Lookups, l) })
}

// rest waits for about d, or until the workload ends.
func (w *Workload) rest(random *rand.Rand, d time.Duration) {
	timer := time.NewTimer(d/2 + time.Duration(random.Int64N(int64(d))))
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-w.ctx.Done():
	}
}

// actor is one client id. One goroutine owns the actor.
type actor struct {
	w      *Workload
	name   string
	random *rand.Rand
	home   int // the node for the next login
	steady bool
	line   *livecheck.Line // nil: it never breaks
	now    *member
	seq    int
}

// member is one SDK of an actor.
type member struct {
	sdk *SDK
	c   *client.Client
}

func (a *actor) run() {
	defer a.leave()
	for a.w.ctx.Err() == nil {
		if !a.loggedIn(true) {
			continue
		}
		moves, o := !a.w.o.Calm && !a.steady, &a.w.o
		switch k := a.random.IntN(1000); {
		case moves && k < 6:
			a.leave()
			a.home = a.random.IntN(len(a.w.c.Nodes))
		case moves && k < 6+o.Takeovers:
			a.replace()
		case moves && k < 6+o.Takeovers+o.Swaps:
			a.swap()
		case moves && k < 9+o.Takeovers+o.Swaps:
			a.kick()
		default:
			a.send()
		}
		a.w.rest(a.random, a.w.o.Pause)
	}
}

// loggedIn logs in if the actor has no open session. With move true, the login goes to a random
// node.
func (a *actor) loggedIn(move bool) bool {
	if a.now != nil {
		select {
		case <-a.now.c.Done():
			a.leave()
			if move {
				a.home = a.random.IntN(len(a.w.c.Nodes))
			}
		default:
			return true
		}
	}
	if a.now = a.dial(); a.now == nil {
		a.home = (a.home + 1) % len(a.w.c.Nodes)
	}
	return a.now != nil
}

// dial logs in and tries the home node first. dial returns nil if no node accepted the login.
func (a *actor) dial() *member {
	h := a.w.c.history
	m := &member{sdk: h.newSDK(a.name)}
	var addrs []string
	ws := a.random.IntN(3) == 0 // fixed for this SDK, because the cluster sends it only addresses of the same kind
	for i := range a.w.c.Nodes {
		n := a.w.c.Nodes[(a.home+i)%len(a.w.c.Nodes)]
		if ws {
			addrs = append(addrs, "ws://"+n.ClientWS)
		} else {
			addrs = append(addrs, n.ClientTCP)
		}
	}
	ctx, cancel := context.WithTimeout(a.w.ctx, dialWait)
	defer cancel()
	dial := a.w.c.dial
	if a.line != nil {
		dial = a.line.DialContext
	}
	var err error
	m.c, err = client.Dial(ctx, client.Config{
		Addrs: addrs, Client: a.name, DialContext: dial, ConcurrentDials: true, ManualAck: true,
		Timeout: a.w.o.Timeout, DialTimeout: 500 * time.Millisecond, LoginTimeout: 3 * time.Second,
		BackoffMin: 10 * time.Millisecond, BackoffMax: 200 * time.Millisecond,
		OnState: func(s client.State) {
			if s.Kind == client.Waiting {
				return
			}
			h.note(func(_ *Snapshot, now time.Duration) {
				m.sdk.States = append(m.sdk.States, SDKState{At: now, Connected: s.Kind == client.Connected, Epoch: s.Epoch, Node: s.Node, Code: s.Code})
			})
		},
		OnRefused: func(r client.Result) {
			h.note(func(s *Snapshot, now time.Duration) { s.Refused = append(s.Refused, Refusal{r.ID, now, r.Code}) })
		},
	})
	if err != nil {
		return nil
	}
	h.note(func(*Snapshot, time.Duration) { m.sdk.Instance = m.c.Instance() })
	a.w.wg.Go(func() { a.w.receive(m) })
	return m
}

// receive records every message that an SDK has read, also those that are left when it has ended.
func (w *Workload) receive(m *member) {
	for {
		msg, err := m.c.Receive(context.Background())
		if err != nil {
			return
		}
		w.c.history.note(func(s *Snapshot, now time.Duration) {
			s.Received = append(s.Received, Received{SDK: m.sdk.Number, To: m.sdk.Client, From: msg.From, ID: msg.ID, Epoch: msg.Epoch, At: now})
		})
		if w.o.AckDelay > 0 && m.c.Err() == nil {
			w.c.Wait(w.o.AckDelay)
		}
		msg.Ack()
	}
}

// leave closes the current SDK, if any.
func (a *actor) leave() {
	if a.now == nil {
		return
	}
	a.w.end(a.now)
	a.now = nil
}

func (w *Workload) end(m *member) {
	w.c.history.closed(m.sdk)
	closeNow(m.c)
}

// closeNow closes a client whose node may be down.
func closeNow(c *client.Client) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	_ = c.Close(ctx) // the node may be down, so errors are expected
}

// replacedWait is the time that a replaced SDK stays open. A node that wrongly continues to
// serve the SDK needs this time to show the fault.
const replacedWait = 2 * time.Second

// replace logs a second SDK in at another node. The first SDK stays open until the cluster ends
// its session.
func (a *actor) replace() {
	a.home = a.random.IntN(len(a.w.c.Nodes))
	next := a.dial()
	if next == nil {
		return
	}
	old := a.now
	a.now = next
	a.w.wg.Go(func() {
		timer := time.NewTimer(replacedWait)
		defer timer.Stop()
		select {
		case <-old.c.Done():
		case <-timer.C:
		case <-a.w.ctx.Done():
		}
		a.w.end(old)
	})
}

// swap logs a second SDK in at the same node while the first one closes. The node may see these
// two events in either order.
func (a *actor) swap() {
	old, later := a.now, time.Duration(a.random.Int64N(int64(3*time.Millisecond)))
	a.now = nil
	a.w.wg.Go(func() {
		a.w.c.Wait(later)
		a.w.end(old)
	})
	a.now = a.dial()
}

func (a *actor) kick() {
	name, n := a.someone(), a.w.c.Nodes[a.random.IntN(len(a.w.c.Nodes))]
	ctx, cancel := context.WithTimeout(a.w.ctx, time.Second)
	defer cancel()
	call := a.w.c.history.now()
	if r, err := n.admin.Kick(ctx, wire.ClientID{ID: name}, "test"); err == nil {
		a.w.c.history.note(func(s *Snapshot, now time.Duration) { s.Kicks = append(s.Kicks, Kick{name, r.Epoch, call, now}) })
	}
}

func (a *actor) someone() string {
	others := a.w.clients
	if a.steady {
		others = others[a.w.o.Steady:]
	}
	for {
		if name := others[a.random.IntN(len(others))]; name != a.name || len(others) == 1 {
			return name
		}
	}
}

// send sends several messages in a row to one recipient without waiting for outcomes.
func (a *actor) send() {
	to := a.someone()
	for range 1 + a.random.IntN(a.w.o.Burst) {
		err := a.post(to, wire.AckMode(a.random.IntN(3)), a.w.o.Timeout, func(client.Result) {})
		if err != nil && !errors.Is(err, client.ErrOverloaded) {
			return // the SDK has just ended
		}
	}
}

func (a *actor) post(to string, ack wire.AckMode, timeout time.Duration, done func(client.Result)) error {
	a.seq++
	h, s := a.w.c.history, &Send{SDK: a.now.sdk.Number, From: a.name, To: to, Ack: ack, Timeout: timeout}
	h.sending(s)
	id, err := a.now.c.SendAsync(to, fmt.Appendf(nil, "%s|%s|%d", a.name, to, a.seq), ack, timeout, func(r client.Result) {
		h.note(func(_ *Snapshot, now time.Duration) {
			s.ID, s.Return, s.Code, s.Owner, s.Text, s.GivenUp = r.ID, now, r.Code, r.Owner, r.Text, errors.Is(r.Err(), client.ErrClosed)
		})
		done(r)
	})
	h.sent(s, id, err == nil)
	return err
}

// Dial logs in one more client, which tries the given nodes in turn. The history does not record
// this client. The caller closes it.
func (c *Cluster) Dial(t testing.TB, name string, nodes ...*Node) *client.Client {
	t.Helper()
	cl, err := c.TryDial(name, dialWait, nodes...)
	if err != nil {
		t.Fatalf("%s logging in: %v", name, err)
	}
	return cl
}

// TryDial does the same as Dial but returns an error instead of failing the test.
func (c *Cluster) TryDial(name string, timeout time.Duration, nodes ...*Node) (*client.Client, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return client.Dial(ctx, c.clientConfig(name, nodes))
}

func (c *Cluster) clientConfig(name string, nodes []*Node) client.Config {
	var addrs []string
	for _, n := range nodes {
		addrs = append(addrs, n.ClientTCP)
	}
	return client.Config{
		Addrs: addrs, Client: name, DialContext: c.dial, ConcurrentDials: true, DialTimeout: 500 * time.Millisecond, LoginTimeout: 3 * time.Second,
		BackoffMin: 10 * time.Millisecond, BackoffMax: 200 * time.Millisecond, OnMessage: func(client.Message) {},
	}
}
