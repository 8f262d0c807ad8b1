package coordinator

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"imroute/mesh/wire"
	"imroute/node/internal/base/guard"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/hooks/sender"
	"imroute/node/internal/routing/quorum"
	"imroute/node/internal/store"
	"imroute/node/internal/store/mqttstate"
	"imroute/node/webhook"
	"imroute/raftfsm"
	"imroute/raftfsm/raftgroup"
)

// lateRules is the cluster of a node whose table gets some rules only when it asks the leader.
type lateRules struct {
	table   *raftfsm.FSM
	rules   []raftfsm.GroupRule
	noReply bool
}

func (*lateRules) Leader() (wire.NodeID, bool) { return 2, true }

func (*lateRules) WaitLeadership(ctx context.Context, known raftgroup.Leadership) (raftgroup.Leadership, error) {
	<-ctx.Done()
	return known, ctx.Err()
}

func (l *lateRules) Call(ctx context.Context, from wire.NodeID, _ wire.CallKind, req []byte) ([]byte, error) {
	return wire.Answer(func(_ context.Context, _ wire.NodeID, q *wire.ReadRequest) (*wire.ReadReply, error) {
		if l.noReply {
			return nil, errors.New("no leader")
		}
		return &wire.ReadReply{Code: wire.OK, Index: 2, Owners: make([]wire.Owner, len(q.Clients))}, nil
	})(ctx, from, req)
}

func (l *lateRules) WaitApplied(_ context.Context, index uint64) error {
	entry, err := raftfsm.Encode(&raftfsm.Command{Kind: raftfsm.KindGroupRules, GroupRules: l.rules, Scopes: wire.ScopeAdmin})
	l.table.Apply(&raft.Log{Index: index, Term: 1, Data: entry})
	return err
}

// appended is a store that keeps the ops of its last batch.
type appended struct {
	batches
	ops []store.Op
}

func (a *appended) Append(ops []store.Op, done func([]store.Answer, error)) {
	a.ops = ops
	a.batches.Append(ops, done)
}

func (*appended) Ask(context.Context, store.Query, store.At) (store.Reply, error) {
	return store.Reply{}, nil
}

// lateWriter is a writer whose table lacks that the club is private, and that eve is muted in the lobby.
type lateWriter struct {
	Coordinator
	cluster lateRules
	stored  appended
}

func withLateWriter(t *testing.T, hasLease bool, test func(*testing.T, *lateWriter)) {
	synctest.Test(t, func(t *testing.T) {
		w := &lateWriter{}
		w.ctx, w.cfg = t.Context(), atLevel(t, raftfsm.MinFeatureLevel)
		w.cluster = lateRules{table: w.cfg.Table, rules: []raftfsm.GroupRule{
			{Group: "club", Flags: raftfsm.GroupPrivate}, {Group: "lobby", User: "eve", Flags: raftfsm.GroupMuted},
		}}
		w.log = guard.NewLog(slog.New(slog.DiscardHandler))
		w.cfg.Lease = fixedLease(hasLease)
		w.cfg.Quorum = quorum.New(w.ctx, quorum.Config{Self: 1, Mesh: &w.cluster, Raft: &w.cluster, Table: &w.cluster, ReadTimeout: defaultTimeout})
		w.stored.mqttState = mqttstate.New()
		w.driver = openDriver{storage: &w.stored}
		w.writer.init(&w.Coordinator)
		test(t, w)
	})
}

func (w *lateWriter) write(op store.Op) (answer store.Answer, err error) {
	w.writer.append([]written{{op, func(a store.Answer, e error) { answer, err = a, e }, w.ctx}})
	return answer, err
}

var (
	evesJoin    = store.Op{Kind: store.Join, From: "eve", Sender: 7, To: store.AddressOf(wire.ToGroup, "club")}
	evesPublish = store.CommandOf(mqttstate.Op{
		Client:  wire.ClientID{ID: "eve"},
		Command: (&mqttstate.Command{Epoch: 1, Publish: &mqttstate.Publish{Message: (&mqttmsg.Message{Topic: "lobby", QoS: 1}).Append(nil)}}).Encode(),
	})
)

func TestWriterWithoutALeaseFetchesTheRules(t *testing.T) {
	withLateWriter(t, false, func(t *testing.T, w *lateWriter) {
		if a, err := w.write(evesJoin); a.Code != wire.Forbidden || err != nil {
			t.Errorf("the join of a private group has the answer %+v, %v", a, err)
		}
	})
	withLateWriter(t, false, func(t *testing.T, w *lateWriter) {
		if _, err := w.write(evesPublish); err != nil {
			t.Fatal(err)
		}
		want := mqttstate.DecisionsOf(w.rules(), []mqttstate.Speech{{Client: wire.ClientID{ID: "eve"}, Topic: "lobby"}})
		if len(want.Barred) != 1 || !bytes.Contains(w.stored.ops[1].Payload, want.Barred[0]) {
			t.Errorf("the decisions of the batch %+v do not bar a muted user", w.stored.ops)
		}
	})
}

func TestWriterNeedsALeaseOrALeader(t *testing.T) {
	for hasLease, want := range map[bool]error{false: store.ErrNotWriter, true: nil} {
		withLateWriter(t, hasLease, func(t *testing.T, w *lateWriter) {
			w.cluster.noReply = true
			for range 3 { // more than the writer has slots
				if _, err := w.write(evesPublish); !errors.Is(err, want) || (len(w.stored.ops) > 0) != hasLease {
					t.Errorf("lease %v: the error is %v, want %v; %d ops are stored", hasLease, err, want, len(w.stored.ops))
				}
			}
		})
	}
}

func TestCallThatABlockConcernsNeedsTheRules(t *testing.T) {
	withLateWriter(t, false, func(t *testing.T, w *lateWriter) {
		w.cluster.noReply = true
		direct := store.Op{Kind: store.Send, From: "eve", To: store.AddressOf(wire.ToClient, "bob")}
		if _, err := w.DoAll(w.ctx, defaultTimeout, direct); !errors.Is(err, errStarting) {
			t.Errorf("the error is %v", err)
		}
	})
}

func TestNoPushWithoutTheRules(t *testing.T) {
	withLateWriter(t, false, func(t *testing.T, w *lateWriter) {
		w.cluster.noReply = true
		if due, err := w.stillDue(w.ctx, []webhook.Event{{Client: "bob", From: "eve"}}); err == nil || errors.Is(err, sender.ErrGivenUp) {
			t.Errorf("%v are due, with the error %v; want one after which the webhook tries again", due, err)
		}
	})
}
