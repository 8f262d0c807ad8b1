// Package coordinator is not for users. It is a node's part in stored conversations. It brings messages to
// the node that writes them, and gives clients what was stored. Package store has the store
// itself.
//
// Every node has one line to the writer, see package writerconn. Ops go up; answers come down, and the
// changes that the node needs. So a client hears only of messages that are stored, and in the same
// order everywhere. DESIGN.md says more.
package coordinator

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh"
	"imroute/mesh/wire"
	"imroute/node/internal/base/guard"
	"imroute/node/internal/base/walltime"
	"imroute/node/internal/base/work"
	"imroute/node/internal/hooks/sender"
	"imroute/node/internal/routing"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/routing/purge"
	"imroute/node/internal/routing/quorum"
	"imroute/node/internal/store"
	"imroute/node/internal/store/drivers"
	"imroute/node/internal/store/writerconn"
	"imroute/raftfsm"
	"imroute/raftfsm/raftgroup"
)

// Config is what a Coordinator works with. Every field is required unless its comment says otherwise.
type Config struct {
	Self wire.NodeID
	Dir  string // for this node's copy
	// Database is the address of a PostgreSQL database that stores conversations. Empty: the nodes
	// do.
	Database     string
	DatabaseFile string // see node.Config.StoreFile
	Dev          bool   // development mode

	Log     *slog.Logger
	Table   *raftfsm.FSM
	Mesh    *mesh.Mesh
	Quorum  *quorum.Client
	Routing *raftgroup.Store // its voters store conversations, too
	Raft    raftgroup.Config // times and functions for the Raft group of the store

	Redundancy store.Redundancy

	// Generation returns how often the cluster was recovered, even if the table lags behind.
	Generation func() uint16
	// Owner and Superseded are those of store.Host. Only a Database needs them.
	Owner      func() store.Owner
	Superseded func() bool
	// WasMember tells whether this node has had a copy before, and NoteMember writes that down.
	WasMember  func() bool
	NoteMember func() error
	// HasRoom tells whether this node can store more messages. size is that of its copy in bytes,
	// without the log.
	HasRoom func(size uint64) bool
	Reserve uint64         // the free disk space in bytes that HasRoom requires
	Webhook *sender.Sender // hears of messages to users who are away; nil: no back end does
	// FreeDisk returns the free bytes on the disk of Dir.
	FreeDisk func() (uint64, error)
	// Unnoticed is how long a route can outlive the connection of its client.
	Unnoticed time.Duration
	// Timeline returns the present incarnation; nil: the node holds no ids.
	Timeline func() *routing.Incarnation
	// HasLease tells whether the node has a lease now; nil: it always has.
	HasLease func() bool
	// Hides returns the rule by which the queues of MQTT sessions skip a topic now, or nil. It may be nil itself.
	Hides func() func(client wire.ClientID, topic string) bool
	// ToFilters is routing.Router.ToFilters; nil: no session has a filter.
	ToFilters func(group wire.Topic, message func() *wire.Shared)
	// ToShares gets each message to a group that a sender here has stored; may be nil. It must not block.
	ToShares func(op *store.Op)
	// MaxOpenStreams limits the streamed messages that a user has open; 0: no limit.
	MaxOpenStreams uint32
	// Withdraw takes recalled and deleted texts out of the node's queues; may be nil. It must not block.
	Withdraw func(purge.Notice)
	// Skipped is called when the line leaves changes out, which sessions without sync then never get. It must not block,
	// and may be nil.
	Skipped func()
	// QueueStored gives a message to a session that does not use sync. The cork may be nil.
	QueueStored func(Session, *ownership.Multicast, *ownership.Cork) wire.Code

	Now func() time.Time // the cluster's time; nil: the machine's
	// LearnTime reports whether Now can be trusted yet, and may ask other nodes for that. Nil: always.
	LearnTime   func(context.Context) bool
	Corrections func() []walltime.Correction // the forward jumps of Now; may be nil

	Reviewer Reviewer // may be nil
}

// Coordinator stores and brings the messages of this node's clients. It does nothing until a message is
// to be stored in the cluster for the first time. Its methods are safe for concurrent use.
type Coordinator struct {
	cfg Config
	ctx context.Context // of all goroutines
	log *guard.Log      // for failures that repeat

	group         work.Group
	begin         sync.Once
	founding      atomic.Bool
	driver        store.Driver
	line          *writerconn.Client
	reads         *writerconn.Reader
	gathered      gathering // owned by the goroutine that reads the line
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
	followsStore  atomic.Bool            // see FollowsStore
	told          atomic.Uint64          // the last change in a reply of the writer; no later reply lacks it

	admission admission

	nextSender uint64 // owned by keepWriting, see retireSenders

	mu      sync.Mutex
	readers map[wire.ClientID][]*Reader // by user
}

// New returns a Coordinator that ends with ctx. Start must be called if the cluster stores messages.
func New(ctx context.Context, cfg Config) *Coordinator {
	k := &Coordinator{cfg: cfg, ctx: ctx, log: guard.NewLog(cfg.Log), readers: map[wire.ClientID][]*Reader{}}
	host := k.host()
	host.Reserve = cfg.Reserve
	k.driver = drivers.Choose(host)
	k.gathered.give = k.give
	k.writer.init(k)
	k.line = k.newLine()
	k.reads = writerconn.NewReader(k.line.Writer, k.callWriter)
	k.admission = newAdmission()
	k.prover.init(k)
	k.compares = make(chan struct{}, comparesAtOnce)
	cfg.Mesh.Handle(wire.CallHistory, wire.Answer(whileOpen(k, k.handleAsk)))
	cfg.Mesh.Handle(wire.CallStore, wire.Answer(whileOpen(k, k.handleMaintenance)))
	cfg.Mesh.Handle(wire.CallBackground, wire.Answer(k.handleBackground))
	cfg.Mesh.Handle(wire.CallElected, k.handleElected)
	cfg.Webhook.Recheck(k.stillDue)
	return k
}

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
		all := k.cfg.Timeline() != nil
		k.group.Go(k.runDriver)
		k.group.Go(k.followElections)
		k.group.Go(k.keepWriting)
		k.group.Go(k.keepPushing)
		k.group.Go(k.keepEnding)
		k.group.Go(func() { k.writer.lines.Accept(k.cfg.Mesh) })
		k.group.Go(func() { k.line.Run(all) })
	})
}

// choose notes in the routing table where the conversations are. Only the first choice counts.
func (k *Coordinator) choose(where raftfsm.SettingsChange) error {
	ctx, cancel := context.WithTimeout(k.ctx, quorum.ProposeTimeout)
	defer cancel()
	_, err := k.cfg.Quorum.Propose(ctx, &raftfsm.Command{Kind: raftfsm.KindSetSettings, Settings: where})
	return err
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
	k.prover.confirm.Wait()
	return k.driver.Close()
}

// found makes the cluster store messages. It returns why that is impossible.
func (k *Coordinator) found() *wire.Error {
	switch wrong := k.driver.Mismatch(); {
	case wrong != nil || k.driver.Exists():
		return wrong
	case k.cfg.Timeline() == nil:
		return errStarting
	}
	if why := k.cannotFound(); why != nil || !k.founding.CompareAndSwap(false, true) {
		return why
	}
	k.group.Go(func() {
		defer k.founding.Store(false)
		voters, err := k.storeVoters()
		if err == nil {
			err = k.choose(raftfsm.SettingsChange{History: voters})
		}
		if err == nil {
			k.nudge()
		}
		if err != nil && k.ctx.Err() == nil {
			k.cfg.Log.Warn("the store for conversations could not be founded; the next message tries again", "err", err)
		}
	})
	return nil
}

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
	notes := func(q store.Query) (store.Reply, error) { return k.askStore(ctx, q, r.At, false) }
	err = store.AddDataToReply(notes, q, &r)
	return r, err
}

func (k *Coordinator) askStore(ctx context.Context, q store.Query, least store.At, fresh bool) (store.Reply, error) {
	if wrong := k.driver.Mismatch(); wrong != nil {
		return store.Reply{}, wrong
	}
	if !k.driver.Exists() {
		if k.cfg.Timeline() == nil {
			return store.Reply{}, errStarting
		}
		return store.Reply{}, nil
	}
	known := store.At(max(k.position.Load(), k.told.Load(), uint64(least)))
	fresh = fresh || store.OnlyAtWriter(q)
	if c := k.driver.Storage(); c != nil && (!fresh || k.reads.Writer() == k.cfg.Self) {
		if r, err := c.Ask(ctx, q, known); !errors.Is(err, store.ErrBehind) {
			return r, err
		}
	}
	var r store.Reply
	err := k.reads.AskNow(ctx, &askRequest{Question: store.QuestionOf(q), Known: known}, &r)
	for told := k.told.Load(); told < uint64(r.At) && !k.told.CompareAndSwap(told, uint64(r.At)); {
		told = k.told.Load()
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
		return &store.Reply{At: k.writer.lines.StoredAt(q.When)}, nil
	}
	c := k.driver.Storage()
	if c == nil {
		return nil, wire.Errorf(wire.Unavailable, "this node has no copy of the stored conversations")
	}
	r, err := c.Ask(ctx, store.QueryOf(q.Question), q.Known)
	if err != nil {
		return nil, wire.Errorf(wire.Unavailable, "%v", err)
	}
	return &r, nil
}

// defaultTimeout is how long an op without a time-out may take.
const defaultTimeout = 5 * time.Second
