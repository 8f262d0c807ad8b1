// Package persist is a node's part in what MQTT stores: persistent sessions, retained messages and
// wills.
//
// Package mqttstate has the rules, and the writer of the store applies them. This package sends it the
// commands of the node's connections, and brings their queues to them. On the writer's node it also
// does the maintenance: it ends the connections of dead nodes, keeps deadlines, and sends wills.
// ../../store/mqttstate/DESIGN.md follows a message.
package persist

import (
	"cmp"
	"context"
	"hash/maphash"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/allnodes"
	"imroute/node/internal/base/backoff"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/guard"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/base/recent"
	"imroute/node/internal/base/walltime"
	"imroute/node/internal/base/work"
	"imroute/node/internal/routing/purge"
	"imroute/node/internal/store"
	"imroute/node/internal/store/mqttstate"
	"imroute/node/internal/store/writerconn"
	"imroute/node/internal/telemetry/refusal"
	"imroute/node/internal/telemetry/trace"
)

// Coordinator is the node's way to the store.
type Coordinator interface {
	Stores() bool
	Writer() wire.NodeID
	// WhileWriter returns a context that ends once another node is known to write.
	WhileWriter(ctx context.Context, writer wire.NodeID) (context.Context, context.CancelFunc)
	Term() uint64 // see writerconn.Witness
	Restored() time.Time
	Do(op store.Op, timeout time.Duration, answer func(store.Answer, *wire.Error))
	ReadMQTTState(ctx context.Context, proven bool, read func(*mqttstate.State, mqttstate.Rows) error) error
}

// Policy decides who reads what is stored. *access.Policy implements it, and describes the methods.
type Policy interface {
	ForMembers(tenant, topic string) bool
	MayReadTopic(ctx context.Context, client wire.ClientID, topic string) (bool, error)
}

// Cluster is what the Store must know of the routing table. Only Refresh, Flush, Everywhere and Ask may block.
type Cluster interface {
	ID() uint64
	// Incarnation returns that of this node, or 0.
	Incarnation() wire.Incarnation
	// Leased is Incarnation while the node's lease is valid, and otherwise 0.
	Leased() wire.Incarnation
	// Everywhere is allnodes.Await, and reports whether no node has stayed silent.
	Everywhere(ctx context.Context, ask allnodes.Ask) bool
	// Leader returns the leader of the table, or 0.
	Leader() wire.NodeID
	// Alive reports whether the table has a node as up in this incarnation.
	Alive(mqttstate.Owner) bool
	// Online reports whether the table has a route for a client.
	Online(wire.ClientID) bool
	// Flush is routing.Router.Flush.
	Flush(ctx context.Context) error
	// Refresh returns once the table has every change that was acknowledged before the call.
	Refresh(ctx context.Context) error
	// Ask makes a call that reaches Store.Handle of a node.
	Ask(ctx context.Context, to wire.NodeID, question, reply any) error
}

// Config is what a Store works with. Every field but Trace, Refusals, WebhookQueues and ACL is required.
type Config struct {
	Self        wire.NodeID
	Log         *slog.Logger
	Coordinator Coordinator
	Cluster     Cluster
	Policy      Policy
	Clock       *walltime.Clock
	Trace       *trace.Log

	Refusals      *refusal.Log
	WebhookQueues *WebhookQueues
	ACL           ACL
}

// Subscribers reaches the live subscribers on all nodes. *handler.Clients implements it.
type Subscribers interface {
	// PublishWill brings them a will, but for the shares in skip. It returns once every node has it.
	PublishWill(ctx context.Context, tenant string, m *mqttmsg.Message, skip []string) error
	// Republish does the same for retained messages that some nodes may have had. They keep their order, and
	// go to no share.
	Republish(ctx context.Context, tenant string, all []*mqttmsg.Message) error
}

// Store serves the connections of one node. Its methods are safe for concurrent use.
type Store struct {
	cfg   Config
	ctx   context.Context // of all goroutines
	log   *guard.Log      // for failures that repeat
	group work.Group
	start sync.Once
	reads *writerconn.Reader
	// opens is for the logins that need the store. They may wait for a long batch, and must leave others a turn.
	opens *writerconn.Reader

	subscribers Subscribers // fixed by Attach

	admission   *admission
	ahead       atomic.Int64 // see maxAhead
	scans       scans
	outage      *outage
	republishes republishes

	jobs       work.Queue[*job]
	waiting    atomic.Int64 // bytes in jobs
	offered    atomic.Int64 // bytes in offers
	acks       work.Queue[*Session]
	fetches    work.Queue[*Session]
	retries    work.Queue[func()]
	offers     work.Queue[*offer]
	pins       work.Queue[pinsRequest]
	rereads    work.Queue[reread]
	closing    atomic.Int64             // sessions whose end is not stored yet, and calls of HoldFlush
	hint       atomic.Pointer[string]   // see Hints
	nearLimits atomic.Pointer[[]string] // likewise

	summary       summary
	announcements work.Queue[announcement] // each has a caller who waits
	withdrawals   atomic.Uint64            // calls of Withdraw

	// Owned by the goroutine of jobs.
	stream *stream
	seed   maphash.Seed
	wanted recent.Map[uint64, time.Duration] // until when a topic, by its hash, counts as wanted

	mu        sync.Mutex
	sessions  map[uint64]*Session // the started ones, by number
	listening bool
	restored  uint64 // see recordRestore
	watchers  map[purge.Withdrawer]struct{}
	purges    recent.Map[wire.ClientID, interrupted]

	pausing backoff.Crowd // sessions that wait for a will, or for a busy writer
}

const (
	// opTimeout outlasts a change of writer.
	opTimeout = 10 * time.Second
	// retryPause follows a failure of something that must succeed in the end.
	retryPause = 250 * time.Millisecond
)

// New returns a Store that ends with ctx. It has no goroutine before Start or its first use.
func New(ctx context.Context, cfg Config) *Store {
	cfg.WebhookQueues = cmp.Or(cfg.WebhookQueues, &WebhookQueues{})
	st := &Store{
		cfg: cfg, ctx: ctx, log: guard.NewLog(cfg.Log),
		seed: maphash.MakeSeed(), wanted: recent.Map[uint64, time.Duration]{Limit: 1 << 16}, sessions: map[uint64]*Session{},
		admission: newAdmission(), scans: scans{paid: recent.Map[wire.ClientID, time.Duration]{Limit: maxScanners}},
	}
	st.outage = newOutage()
	st.purges.Limit = 1 << 10
	st.opens = writerconn.NewReader(st.answerer, st.call)
	st.reads = writerconn.NewReader(st.answerer, st.call)
	// A session is in each queue once at most. Publishes are limited by their bytes.
	st.jobs = work.Queue[*job]{Group: &st.group, Limit: math.MaxInt, Batch: 4096, Do: st.submit}
	st.acks = work.Queue[*Session]{Group: &st.group, Limit: math.MaxInt, Batch: math.MaxInt, Do: sendAcks}
	st.fetches = work.Queue[*Session]{Group: &st.group, Limit: math.MaxInt, Batch: 1024, Do: st.fetch}
	st.offers = work.Queue[*offer]{Group: &st.group, Limit: math.MaxInt, Batch: 256, Do: st.settleOffers}
	st.pins = work.Queue[pinsRequest]{Group: &st.group, Limit: math.MaxInt, Batch: 256, Do: st.askPins}
	st.rereads = work.Queue[reread]{Group: &st.group, Limit: maxRereads, Batch: maxRereads, Do: st.reread}
	st.announcements = work.Queue[announcement]{Group: &st.group, Limit: math.MaxInt, Batch: announcedAtOnce, Do: st.announce}
	st.retries = work.Queue[func()]{Group: &st.group, Limit: math.MaxInt, Batch: math.MaxInt, Do: st.retry}
	return st
}

// Attach names the part that serves clients, which needs the Store and so is made after it. Call it before Start.
func (st *Store) Attach(subscribers Subscribers) { st.subscribers = subscribers }

// Start makes this node do the maintenance whenever it is the writer. It does nothing while the cluster
// has no store, and may be repeated.
func (st *Store) Start() {
	if st.cfg.Coordinator.Stores() {
		st.start.Do(func() {
			st.group.Go((&maintenance{st: st}).run)
			st.group.Go(st.watchOutages)
			st.group.Go(st.republishAll)
			st.group.Go(st.compareACLs)
			st.group.Go((&summaryLoader{st: st}).run)
		})
	}
}

// flushWait bounds the time that a node needs longer to end. The last node of a cluster has no writer.
const flushWait = time.Second

// HoldFlush makes Flush wait for release too, which must be called once.
func (st *Store) HoldFlush() (release func()) {
	st.closing.Add(1)
	return func() { st.closing.Add(-1) }
}

// Flush waits a moment until the ends of all closed sessions are stored.
func (st *Store) Flush(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, flushWait)
	defer cancel()
	for st.closing.Load() > 0 && st.ctx.Err() == nil && clock.Sleep(ctx, 5*time.Millisecond) {
	}
}

// Wait returns when every goroutine has ended. The context given to New must have ended.
func (st *Store) Wait() { st.group.Wait() }

// later calls f after a pause, unless the node ends.
func (st *Store) later(f func()) { _ = st.retries.Add(f) }

func (st *Store) retry(all []func()) {
	if !clock.Sleep(st.ctx, retryPause) {
		return
	}
	for _, f := range all {
		f()
	}
}

// done gets the result of a command. Without an error, the answer's code is OK.
type done func(mqttstate.Answer, *wire.Error)

// reasons explain the MQTT state's refusals.
var reasons = map[wire.Code]string{
	wire.NotOwner:   "another connection has the session, or the store has lost it",
	wire.Forbidden:  "this client has just been banned, muted or removed from the group",
	wire.Overloaded: "the store is busy with the retained messages of other subscriptions",
	wire.OutOfOrder: "an earlier message of this node could not be stored",
	wire.Unknown:    "the writer has changed, and the message may not be stored",
	wire.BadRequest: "the store does not understand the command",
}

// send brings an op to the writer. answered is called once, from any goroutine, and must not block.
func (st *Store) send(op mqttstate.Op, answered done) {
	st.cfg.Coordinator.Do(store.CommandOf(op), opTimeout, func(a store.Answer, why *wire.Error) {
		if why == nil && a.Code == wire.Full {
			why, a.At = &wire.Error{Code: a.Code, Text: store.LimitOf(a)}, 0
		} else if why == nil && a.Code != wire.OK {
			why = &wire.Error{Code: a.Code, Text: reasons[a.Code]}
		}
		answered(a.OfCommand(), why)
	})
}

// await begins a command and waits for its result.
func await(ctx context.Context, begin func(done)) (mqttstate.Answer, error) {
	type result struct {
		answer mqttstate.Answer
		why    *wire.Error
	}
	results := make(chan result, 1)
	begin(func(a mqttstate.Answer, why *wire.Error) { results <- result{a, why} })
	select {
	case r := <-results:
		if r.why != nil {
			return r.answer, r.why
		}
		return r.answer, nil
	case <-ctx.Done():
		return mqttstate.Answer{}, errNoAnswer
	}
}

// do carries out a command that may be repeated.
func (st *Store) do(ctx context.Context, client wire.ClientID, c *mqttstate.Command) (mqttstate.Answer, error) {
	return await(ctx, func(answered done) { st.send(mqttstate.Op{Client: client, Command: c.Encode()}, answered) })
}

// hasCode reports whether err is a *wire.Error with this code.
func hasCode(err error, code wire.Code) bool {
	return err != nil && wire.ErrorOf(err, wire.None).Code == code
}

var (
	errEnding   = wire.Errorf(wire.Unavailable, "this node is about to end")
	errNoAnswer = wire.Errorf(wire.Timeout, "the store has not answered in time")
)

func (st *Store) now() time.Time                    { return st.cfg.Clock.Now() }
func (st *Store) corrections() walltime.Corrections { return st.cfg.Clock.Corrections() }
