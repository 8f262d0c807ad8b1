package keep

import (
	"context"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/history"
	"imroute/node/internal/line"
	"imroute/node/quorum"
	"imroute/raftfsm"
)

// copyAt is a store that has all changes up to a position.
type copyAt struct {
	history.Store
	at history.At
}

func (c *copyAt) Ask(_ context.Context, _ history.Question, known history.At) (history.Reply, error) {
	if known > c.at {
		return history.Reply{}, history.ErrBehind
	}
	return history.Reply{At: c.at}, nil
}

// callsTo is a mesh that brings every question to one Keeper.
type callsTo struct{ *Keeper }

func (k callsTo) Call(ctx context.Context, to wire.NodeID, _ wire.CallKind, req []byte) ([]byte, error) {
	return wire.Answer(k.handleAsk)(ctx, to, req)
}

// follower returns a Keeper with its own copy, whose line leads to a writer with another.
func follower(t *testing.T, own, written history.Store) (k, writer *Keeper) {
	writer = &Keeper{}
	writer.copy.Store(&home{Store: written})
	k = &Keeper{cfg: Config{
		Self: 1, Database: "some", Table: raftfsm.NewFSM(raftfsm.FSMConfig{}),
		Quorum: quorum.New(t.Context(), quorum.Config{Mesh: callsTo{writer}}),
	}}
	k.reads = line.NewReader(func() wire.NodeID { return 2 }, k.callHistory)
	k.copy.Store(&home{Store: own})
	return k, writer
}

// TestRulesComeFromWriter: a copy that has every change may still lack the latest rule or quota.
func TestRulesComeFromWriter(t *testing.T) {
	for _, q := range []history.Question{{Rules: true}, {Usage: true}} {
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
	wants := func(fresh bool, want history.At) {
		t.Helper()
		if r, err := k.Ask(t.Context(), history.Question{}, fresh); err != nil || r.At != want {
			t.Errorf("the reply is at %d, want %d: %v", r.At, want, err)
		}
	}
	wants(false, 5)
	wants(true, 9)
	wants(false, 9)

	// A database that was set back must still answer.
	writer.copy.Store(&home{Store: &copyAt{at: 3}})
	k.copy.Store(writer.copy.Load())
	k.begins(3)
	wants(false, 3)
}
