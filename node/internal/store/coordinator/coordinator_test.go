package coordinator

import (
	"context"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/quorum"
	"imroute/node/internal/store"
	"imroute/node/internal/store/writerconn"
)

// copyAt is a store that has all changes up to a position.
type copyAt struct {
	ready
	at store.At
}

func (c *copyAt) Ask(_ context.Context, _ store.Query, known store.At) (store.Reply, error) {
	if known > c.at {
		return store.Reply{}, store.ErrBehind
	}
	return store.Reply{At: c.at}, nil
}

// openDriver is a driver whose store is open.
type openDriver struct {
	store.Driver
	storage store.Storage
}

func (openDriver) Exists() bool             { return true }
func (openDriver) OnNodes() bool            { return true }
func (openDriver) Mismatch() *wire.Error    { return nil }
func (h openDriver) Storage() store.Storage { return h.storage }

// ready is the base of a store that takes every batch.
type ready struct{ store.Storage }

func (ready) Screen([]store.Op) []error { return nil }

// callsTo is a mesh that brings every question to one Coordinator.
type callsTo struct{ *Coordinator }

func (k callsTo) Call(ctx context.Context, to wire.NodeID, _ wire.CallKind, req []byte) ([]byte, error) {
	return wire.Answer(k.handleAsk)(ctx, to, req)
}

// follower returns a Coordinator with its own copy, whose connection leads to a writer with another.
func follower(t *testing.T, own, written store.Storage) (k, writer *Coordinator) {
	writer = &Coordinator{}
	writer.driver = openDriver{storage: written}
	k = &Coordinator{cfg: withTable()}
	k.cfg.Self, k.cfg.Quorum = 1, quorum.New(t.Context(), quorum.Config{Mesh: callsTo{writer}})
	k.reads = writerconn.NewReader(func() wire.NodeID { return 2 }, k.callHistory)
	k.driver = openDriver{storage: own}
	return k, writer
}

// TestRulesComeFromWriter: a copy that has every change may still lack the latest rule or quota.
func TestRulesComeFromWriter(t *testing.T) {
	for _, q := range []store.Question{{Rules: true}, {Usage: true}} {
		k, _ := follower(t, &copyAt{at: 5}, &copyAt{at: 9})
		if r, err := k.Ask(t.Context(), q, false); err != nil || r.At != 9 {
			t.Errorf("the writer did not answer %+v: the reply is at %d: %v", q, r.At, err)
		}
	}
}

// TestRepliesNeverGoBack: after a reply of the writer, a node must not answer from an older copy.
// Otherwise messages would disappear between two pages.
func TestRepliesNeverGoBack(t *testing.T) {
	k, writer := follower(t, &copyAt{at: 5}, &copyAt{at: 9})
	k.begins(4)
	wants := func(fresh bool, want store.At) {
		t.Helper()
		if r, err := k.Ask(t.Context(), store.Question{}, fresh); err != nil || r.At != want {
			t.Errorf("the reply is at %d, want %d: %v", r.At, want, err)
		}
	}
	wants(false, 5)
	wants(true, 9)
	wants(false, 9)

	// A database that was set back must still answer.
	writer.driver = openDriver{storage: &copyAt{at: 3}}
	k.driver = writer.driver
	k.begins(3)
	wants(false, 3)
}
