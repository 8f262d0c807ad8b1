package coordinator

import (
	"bytes"
	"testing"

	"github.com/hashicorp/raft"

	"imroute/node/internal/store"
	"imroute/node/internal/store/mqttstate"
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

// The copies apply a batch without these decisions as its writer did before level 15.
func TestBatchHasAllDecisions(t *testing.T) {
	want := mqttstate.Decisions{Indexed: true, WholeStreams: true, OpensOnce: true}
	k := Coordinator{cfg: atLevel(t, raftfsm.MinFeatureLevel)}
	k.writer.init(&k)
	ops, err := k.writer.withDecisions(&batches{mqttState: mqttstate.New()}, []store.Op{{Kind: store.Command}})
	if err != nil || len(ops) != 2 || !bytes.Equal(ops[1].Payload, want.Encode()) {
		t.Errorf("the batch is %+v with the error %v, want the decisions %+v", ops, err, want)
	}
}
