package cluster

import (
	"slices"
	"testing"

	"imroute/mesh/wire"
	"imroute/raftfsm"
)

func TestAddressesOutlastARestart(t *testing.T) {
	d, e := folder(t), entries{t: t, fsm: newTable(t)}
	e.apply(&raftfsm.Command{Kind: raftfsm.KindInit, ClusterID: 7})
	e.apply(&raftfsm.Command{Kind: raftfsm.KindNodeJoin, Node: 2, Name: "n2", Addrs: wire.Addrs{Mesh: "n2.test:1"}})
	e.apply(&raftfsm.Command{Kind: raftfsm.KindNodeJoin, Node: 3, Name: "n3", Addrs: wire.Addrs{Mesh: "127.0.0.3:1"}})
	start := func() *Peers {
		p, err := newPeers(d, e.fsm)
		if err == nil {
			err = p.update()
		}
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	if missing, err := start().noteSeen(map[wire.NodeID]string{2: "127.0.1.2:1", 3: "127.0.1.3:1"}); missing || err != nil {
		t.Fatal(missing, err)
	}
	p := start()
	if missing, _ := p.noteSeen(nil); !missing {
		t.Error("nobody is missing without connections")
	}
	p.noteReported(map[wire.NodeID]string{2: "127.0.2.2:1", 3: "127.0.2.3:1"})
	p.Found(2, "another.test:1")
	if got := p.Alternatives(2); !slices.Equal(got, []string{"127.0.2.2:1", "127.0.1.2:1", "n2.test:1"}) {
		t.Errorf("a member with a name: %v", got)
	}
	if got := p.Alternatives(3); got != nil {
		t.Errorf("a member with an IP address: %v", got)
	}
}
