package coordinator

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/backoff"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/store"
	"imroute/node/internal/store/writerconn"
	"imroute/raftfsm/raftgroup"
)

// This file joins the Coordinator to both ends of the connection to the writer.

func (k *Coordinator) newWriterConn() *writerconn.Client {
	return writerconn.NewClient(k.ctx, writerconn.ClientConfig{
		Self: k.cfg.Self, Log: k.cfg.Log, Group: &k.group, Mesh: k.cfg.Mesh,
		Local: k.writer.server, Receiver: &receiver{k: k}, Node: local{k},
	})
}

// local implements store.Local and writerconn.Node: it is how the driver and the connection see each other.
type local struct{ k *Coordinator }

func (l local) Started() bool                  { return l.k.started() }
func (l local) Position() store.At             { return store.At(l.k.position.Load()) }
func (l local) FullChanged()                   { l.k.writerConn.Wake() }
func (l local) Full() bool                     { return l.k.driver.Full() }
func (l local) Cause() string                  { return l.k.cause() }
func (l local) Voters() ([]wire.NodeID, error) { return l.k.storeVoters() }

func (l local) Leader() wire.NodeID {
	if l.k.driver.Storage() != nil {
		if id, ok := l.k.driver.Election().Leader(); ok {
			return id
		}
	}
	return 0
}

// callHistory is the writerconn.Call for conversations.
func (k *Coordinator) callHistory(ctx context.Context, to wire.NodeID, query, reply any) error {
	return k.cfg.Quorum.Ask(ctx, to, wire.CallHistory, query, reply)
}

// Opened makes the writer send this node the messages for a session. Call it before the session
// is registered, and Closed and CloseInbox after its end.
func (k *Coordinator) Opened(s Session) {
	k.devices.count(s.Client(), 1)
	k.writerConn.Want(writerconn.InboxOf(s.Client()))
}

// CloseInbox undoes Opened, once the session has no replay list that collects direct messages.
func (k *Coordinator) CloseInbox(id wire.ClientID) {
	k.writerConn.Unwant(writerconn.InboxOf(id))
	k.devices.count(id, -1)
}

// Exists reports whether the cluster stores messages.
func (k *Coordinator) Exists() bool { return k.driver.Exists() }

// Occupied records that a topic has got its first member on this node, or has lost its last one. It
// does not block.
func (k *Coordinator) Occupied(t wire.Topic, occupied bool) {
	wanted := writerconn.MessagesOf(t)
	if t.Kind == wire.TopicFilter {
		wanted = writerconn.GroupsOf(t.Tenant)
	}
	switch {
	case t.Kind != wire.TopicGroup && t.Kind != wire.TopicFilter:
	case occupied:
		k.writerConn.Want(wanted)
	default:
		k.writerConn.Unwant(wanted)
	}
}

// positionAt returns a position before every change that was stored after m.
func (k *Coordinator) positionAt(m writerconn.Moment) store.At {
	return k.writerConn.PositionAt(m, func(when time.Duration) (store.At, error) {
		ctx, cancel := context.WithTimeout(k.ctx, proofWait)
		defer cancel()
		var r store.Reply
		err := k.reads.AskNow(ctx, &askRequest{When: when}, &r)
		return r.At, err
	})
}

// firstConnectionWait leaves a returning session the time to fetch its replay afterwards.
const firstConnectionWait = 2 * time.Second

var changePauses = backoff.Policy{First: time.Millisecond, Max: 50 * time.Millisecond}

// AwaitFirstConnection returns once this node has had a connection to the writer. Before that, it does not know the
// store's position, and may never get the messages that are stored. All calls share one deadline, which the first one
// sets, so a store that is down delays only the node's first clients.
func (k *Coordinator) AwaitFirstConnection(ctx context.Context) {
	for n := 0; !k.followsStore.Load() && k.driver.Exists(); n++ {
		k.firstWait.Do(func() { k.firstWaitEnds = clock.Now() + firstConnectionWait })
		if clock.Now() >= k.firstWaitEnds || !clock.Sleep(ctx, changePauses.Pause(n)) {
			return
		}
	}
}

// AwaitChanges returns nil when the sessions here have got the changes up to a position. 0 stands for the last change
// that any node answered before the call.
func (k *Coordinator) AwaitChanges(ctx context.Context, position uint64) error {
	if !k.driver.Exists() {
		return nil
	}
	if position == 0 {
		last, err := k.lastChange(ctx)
		if err != nil {
			return err
		}
		position = uint64(last)
	}
	if k.flushed.Load() < position {
		k.writerConn.AskForPosition()
	}
	for n := 0; k.flushed.Load() < position; n++ {
		if !clock.Sleep(ctx, changePauses.Pause(n)) {
			return context.Cause(ctx)
		}
	}
	return nil
}

// lastChange returns the last change that any node answered before the call, or a later one.
func (k *Coordinator) lastChange(ctx context.Context) (last store.At, err error) {
	err = k.reads.Repeat(ctx, defaultTimeout, func() (final bool, err error) {
		found := k.prover.prove(ctx)
		last = found.last
		return k.driver.Mismatch() != nil, found.err
	})
	return last, err
}

// receiver implements writerconn.Receiver.
type receiver struct {
	k       *Coordinator
	current live
}

func (r *receiver) Position() store.At { return store.At(r.k.position.Load()) }
func (r *receiver) Skip(at store.At)   { r.k.position.Store(uint64(at)) }

func (r *receiver) Begin(at store.At) {
	if r.Position() != at {
		r.k.clients.StoreSkipped()
	}
	r.k.begins(at)
	r.k.followsStore.Store(true)
}

func (r *receiver) Flush() {
	r.k.gathered.flush()
	r.k.flushed.Store(r.k.position.Load())
	if r.k.writerConn.Writer() != 0 {
		r.k.lastConnected.Store(int64(clock.Now()))
	}
}

func (r *receiver) Dispatch(c *store.Change) {
	r.current = live{Change: *c}
	r.k.dispatch(&r.current)
}

// Lead implements writerconn.Writer, as do the following methods.
func (w *writer) Lead() *writerconn.Term {
	c := w.k.driver.Storage()
	if c == nil {
		return nil
	}
	term, err := w.lead(c)
	if err != nil {
		return nil
	}
	return &writerconn.Term{Number: term, Store: c}
}

func (w *writer) Guess() wire.NodeID { return w.k.writerConn.Guess() }
func (w *writer) Cause() string      { return w.k.cause() }
func (w *writer) CutOff() error      { return w.k.cutOff() }

func (w *writer) Add(from context.Context, op store.Op, done func(store.Answer, error)) error {
	return w.add(written{op, done, from})
}

func (w *writer) Rejection(err error) (cause string, rejected bool) {
	f := store.FailureOf(err)
	if f == nil || !f.Refused {
		return "", false
	}
	return f.Cause, true
}

// AwaitEnd returns when this node no longer writes in a term. If it leads again, it may have lost some
// of a connection's ops in between.
func (w *writer) AwaitEnd(ctx context.Context, term uint64) error {
	for l := (raftgroup.Leadership{Leading: true, Term: term}); l.Term < term || l.Leading && l.Term == term; {
		var err error
		if l, err = w.k.driver.Election().WaitLeadership(ctx, l); err != nil {
			return err
		}
	}
	return store.ErrNotWriter
}
