// Package coordinator is a node's part in stored conversations. It brings messages to
// the node that writes them, and gives clients what was stored. Package store has the store
// itself.
//
// Every node has one connection to the writer, see package writerconn. Ops go up; answers come down, and the
// changes that the node needs. So a client hears only of messages that are stored, and in the same
// order everywhere. DESIGN.md says more.
package coordinator

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/access/accounts"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/guard"
	"imroute/node/internal/base/work"
	"imroute/node/internal/hooks/sender"
	"imroute/node/internal/routing"
	"imroute/node/internal/routing/purge"
	"imroute/node/internal/routing/quorum"
	"imroute/node/internal/store"
	"imroute/node/internal/store/drivers"
	"imroute/node/internal/store/writerconn"
	"imroute/raftfsm"
)

// Config is what a Coordinator works with. Every field is required unless its comment says otherwise.
type Config struct {
	store.Host

	Dev bool // development mode
	// Unnoticed is how long a route can outlive the connection of its client.
	Unnoticed time.Duration
	// MaxOpenStreams limits the streamed messages that a user has open; 0: no limit.
	MaxOpenStreams uint32

	Quorum   *quorum.Client
	Router   *routing.Router
	Starter  Starter
	Lease    Lease
	Removals *purge.Sweeper      // takes recalled and deleted texts out of the node's queues
	Accounts *accounts.Directory // has the ACL file; nil: MQTT clients have no accounts
	Webhook  *sender.Sender      // receives messages to users who are away; nil: no back end does
}

// Lease is the node's right to deliver. *ownership.Lease implements it.
type Lease interface {
	Holds(at time.Duration) bool
}

// Coordinator stores and brings the messages of this node's clients. It does nothing until a message is
// to be stored in the cluster for the first time. Its methods are safe for concurrent use.
type Coordinator struct {
	cfg Config
	ctx context.Context // of all goroutines
	log *guard.Log      // for failures that repeat

	clients Clients // fixed by Attach

	group         work.Group
	savers        work.Workers // run Worker.save, within group
	begin         sync.Once
	founding      atomic.Bool
	driver        store.Driver
	writerConn    *writerconn.Client
	reads         *writerconn.Reader
	gathered      gathering // owned by the goroutine that reads writerConn
	writer        writer
	prover        prover
	compares      chan struct{} // capacity comparesAtOnce
	formerMembers formerMembers
	devices       localDevices
	stamper       stamper
	expelled      exclusions
	feeder        atomic.Pointer[feeder] // nil: this node posts no changes
	position      atomic.Uint64          // the last change that the sessions here have got
	flushed       atomic.Uint64          // likewise, once it has left gathered
	lastConnected atomic.Int64           // to the writer, or the time of Start; see storeIsAway
	replied       atomic.Uint64          // the last change in a reply of the writer; no later reply lacks it

	// See AwaitFirstConnection.
	followsStore  atomic.Bool
	firstWait     sync.Once
	firstWaitEnds time.Duration

	loads, saves stateBudget
	openStates   openStates

	admission admission
	starts    startSearch

	nextSender uint64 // owned by keepWriting, see retireSenders

	jobsDeferred atomic.Bool // see ExpectsJobs

	suspects suspects
	readers  readers
	wakers   wakers
}

// New returns a Coordinator that ends with ctx. Attach must follow, and Start if the cluster stores messages.
func New(ctx context.Context, cfg Config) *Coordinator {
	k := &Coordinator{cfg: cfg, ctx: ctx, log: cfg.Seldom}
	k.driver = drivers.Choose(cfg.Host, peers{k}, local{k})
	k.gathered.give = k.give
	k.writer.init(k)
	k.writerConn = k.newWriterConn()
	k.reads = writerconn.NewReader(k.writerConn.Writer, k.callWriter)
	k.admission = newAdmission()
	k.loads, k.saves = newStateBudget(), newStateBudget()
	k.prover.init(k)
	k.wakers.skipped = make(chan struct{}, 1)
	k.compares = make(chan struct{}, comparesAtOnce)
	cfg.Mesh.Handle(wire.CallHistory, wire.Answer(whileOpen(k, k.handleAsk)))
	cfg.Mesh.Handle(wire.CallStore, wire.Answer(whileOpen(k, k.handleMaintenance)))
	cfg.Mesh.Handle(wire.CallBackground, wire.Answer(k.handleBackground))
	cfg.Mesh.Handle(wire.CallStates, wire.Answer(k.handleStates))
	cfg.Mesh.Handle(wire.CallElected, k.handleElected)
	cfg.Webhook.Recheck(k.stillDue)
	return k
}

// Attach names the part that serves clients, which needs the Coordinator and so is made after it. Call it before
// Start, and before the node listens.
func (k *Coordinator) Attach(clients Clients) { k.clients = clients }

// whileOpen makes a handler that does not touch the copy after Close.
func whileOpen[Q, R any](k *Coordinator, f func(context.Context, wire.NodeID, Q) (R, error)) func(context.Context, wire.NodeID, Q) (R, error) {
	return func(ctx context.Context, from wire.NodeID, q Q) (r R, err error) {
		if !k.group.Run(func() { r, err = f(ctx, from, q) }) {
			err = wire.Errorf(wire.Unavailable, "this node is about to end")
		}
		return r, err
	}
}

// Start takes part in the store from now on. It may be repeated.
func (k *Coordinator) Start() {
	if !k.driver.Exists() {
		return
	}
	k.begin.Do(func() {
		all := k.started()
		k.lastConnected.Store(int64(clock.Now()))
		k.group.Go(k.runDriver)
		k.group.Go(k.followElections)
		k.group.Go(k.keepWriting)
		k.group.Go(k.keepExpiring)
		k.group.Go(k.keepPushing)
		k.group.Go(k.keepEnding)
		k.group.Go(k.keepSendingDue)
		k.group.Go(k.keepWaking)
		k.group.Go(k.keepCounting)
		k.group.Go(func() { k.writer.server.Accept(k.cfg.Mesh) })
		k.group.Go(func() { k.writerConn.Run(all) })
	})
}

// nudge adds an entry to the routing table's log. Without one, the other founders learn of a choice
// up to 100 ms later, while a client waits.
func (k *Coordinator) nudge() {
	ctx, cancel := context.WithTimeout(k.ctx, quorum.ProposeTimeout)
	defer cancel()
	_, _ = k.cfg.Quorum.Propose(ctx, &raftfsm.Command{Kind: raftfsm.KindNoop}) // it only saves time
}

// Close returns when every goroutine has ended. The context given to New must have ended.
func (k *Coordinator) Close() error {
	k.group.Wait()
	k.savers.Close()
	k.prover.confirm.Wait()
	return k.driver.Close()
}

// found makes the cluster store messages. It returns why that is impossible.
func (k *Coordinator) found() *wire.Error {
	switch wrong := k.driver.Mismatch(); {
	case wrong != nil || k.driver.Exists():
		return wrong
	case !k.started():
		return errStarting
	}
	if why := k.cannotFound(); why != nil || !k.founding.CompareAndSwap(false, true) {
		return why
	}
	k.group.Go(func() {
		defer k.founding.Store(false)
		voters, err := k.storeVoters()
		if err == nil {
			err = peers{k}.Choose(raftfsm.SettingsChange{History: voters})
		}
		if err == nil {
			k.nudge()
		}
		if err != nil && k.ctx.Err() == nil {
			k.cfg.Log.Warn("the store for conversations could not be bootstrapped; the next message tries again", "err", err)
		}
	})
	return nil
}

// started reports whether the node holds ids. Before that, its table may be old.
func (k *Coordinator) started() bool { return k.cfg.Router.Incarnation() != nil }

// errStarting means that this node may not know the settings of the cluster yet.
var errStarting = wire.Errorf(wire.Unavailable, "this node is starting, or cut off from the others: try again")

// Ask answers a question. The reply has every change up to the present position, and every change
// that an earlier reply had. With fresh, it comes from the node that this one takes for the writer.
// Either may be outdated, so use Read for what users get to see.
func (k *Coordinator) Ask(ctx context.Context, q store.Question, fresh bool) (store.Reply, error) {
	return k.ask(ctx, store.QueryOf(q), 0, fresh)
}

// ask is Ask for a reply that also has every change up to least.
func (k *Coordinator) ask(ctx context.Context, q store.Query, least store.At, fresh bool) (store.Reply, error) {
	release, err := k.reads.Admit(ctx)
	if err != nil {
		return store.Reply{}, err
	}
	defer release()
	r, err := k.askStore(ctx, q, least, fresh)
	if err != nil {
		return r, err
	}
	attributes := func(q store.Query) (store.Reply, error) { return k.askStore(ctx, q, r.At, false) }
	err = store.AddDataToReply(attributes, q, &r)
	return r, err
}

func (k *Coordinator) askStore(ctx context.Context, q store.Query, least store.At, fresh bool) (store.Reply, error) {
	if wrong := k.driver.Mismatch(); wrong != nil {
		return store.Reply{}, wrong
	}
	if !k.driver.Exists() {
		if !k.started() {
			return store.Reply{}, errStarting
		}
		return store.Reply{}, nil
	}
	known := store.At(max(k.position.Load(), k.replied.Load(), uint64(least)))
	fresh = fresh || store.OnlyAtWriter(q)
	if c := k.driver.Storage(); c != nil && (!fresh || k.reads.Writer() == k.cfg.Self) {
		if r, err := c.Ask(ctx, q, known); !errors.Is(err, store.ErrBehind) {
			return r, err
		}
	}
	var r store.Reply
	err := k.reads.AskNow(ctx, &askRequest{Question: store.QuestionOf(q), Known: known}, &r)
	for replied := k.replied.Load(); replied < uint64(r.At) && !k.replied.CompareAndSwap(replied, uint64(r.At)); {
		replied = k.replied.Load()
	}
	return r, err
}

// askRequest is a Question on its way to the writer.
type askRequest struct {
	Question store.Question `cbor:"1,keyasint"`
	Known    store.At       `cbor:"2,keyasint,omitempty"`
	// When replaces the question: see positionAt.
	When time.Duration `cbor:"9,keyasint,omitempty"`
}

func (k *Coordinator) handleAsk(ctx context.Context, _ wire.NodeID, q *askRequest) (*store.Reply, error) {
	if q.When != 0 {
		return &store.Reply{At: k.writer.server.StoredAt(q.When)}, nil
	}
	c := k.driver.Storage()
	if c == nil {
		return nil, wire.Errorf(wire.Unavailable, "this node has no replica of the stored conversations")
	}
	r, err := c.Ask(ctx, store.QueryOf(q.Question), q.Known)
	if err != nil {
		return nil, wire.Errorf(wire.Unavailable, "%v", err)
	}
	return &r, nil
}

// defaultTimeout is how long an op without a time-out may take.
const defaultTimeout = 5 * time.Second
