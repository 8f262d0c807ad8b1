package keep

import (
	"bytes"
	"testing"

	"github.com/hashicorp/raft"

	"imroute/node/internal/history"
	"imroute/node/internal/history/ledger"
	"imroute/raftfsm"
)

// atLevel returns the Config of a cluster that was founded at a feature level.
func atLevel(t *testing.T, level uint32) Config {
	t.Helper()
	found, err := raftfsm.Encode(&raftfsm.Command{Kind: raftfsm.KindInit, ClusterID: 1, Level: level})
	if err != nil {
		t.Fatal(err)
	}
	cfg := withTable()
	cfg.Table.Apply(&raft.Log{Index: 1, Term: 1, Data: found})
	return cfg
}

// A copy of an older release would ignore a fact, and so store other rows than the writer.
func TestFactsWaitForTheirLevel(t *testing.T) {
	for level, want := range map[uint32]ledger.Facts{
		raftfsm.ChatFeatureLevel - 1:       {},
		raftfsm.DeliveryFeatureLevel - 1:   {Indexed: true},
		raftfsm.MembershipFeatureLevel - 1: {Indexed: true, WholeStreams: true},
		raftfsm.MembershipFeatureLevel:     {Indexed: true, WholeStreams: true, OpensOnce: true},
	} {
		k := Keeper{cfg: atLevel(t, level)}
		k.writer.init(&k)
		ops, err := k.writer.withFacts(&batches{ledger: ledger.New()}, []history.Op{{Kind: history.Command}})
		if err != nil || len(ops) != 2 || !bytes.Equal(ops[1].Payload, want.Encode()) {
			t.Errorf("level %d: the batch is %+v with the error %v, want the facts %+v", level, ops, err, want)
		}
	}
}
