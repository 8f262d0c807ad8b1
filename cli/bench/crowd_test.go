package bench

import (
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
)

func TestCrowdLeavesRoomForADeadNode(t *testing.T) {
	for _, c := range []struct{ clients, files, nodes, generators int }{
		{100, 1024, 3, 1},
		{100_000, 20_000, 7, 6},
		{100_000, 1 << 20, 3, 1},
	} {
		o := crowdOptions{nodes: 3, clients: c.clients}
		if err := o.divide(c.files, false); err != nil || o.nodes != c.nodes || o.generators != c.generators {
			t.Errorf("%+v: %d nodes, %d generators, %v", c, o.nodes, o.generators, err)
		}
	}
	o := crowdOptions{nodes: 6, clients: 100_000}
	if o.divide(20_000, true) == nil {
		t.Error("five survivors cannot hold the crowd")
	}
}

func TestCrowdFindsBrokenPromises(t *testing.T) {
	const good, lost, twice, unknown = 0, 1, 2, 3
	c := newCrowd(crowdShare{Clients: 2})
	c.messages = []crowdMessage{{to: 1}, {to: 1}, {to: 1}, {to: 1}}
	for _, number := range []int{good, twice, twice} {
		c.received(1, 0, crowdText(number))
	}
	c.received(1, 0, crowdText(lost)[1:])
	for _, number := range []int{good, lost, twice} {
		c.answered(number, client.Result{Code: wire.Delivered})
	}
	c.answered(unknown, client.Result{Code: wire.Unknown})
	r := Result{crowd: &crowdResult{}}
	r.crowdVerdict(c.check(t.Context()))
	if r.crowd.Checked != 3 || r.Lost != 1 || r.Duplicated != 1 || r.Damaged != 1 || len(r.Problems) != 3 {
		t.Errorf("checked %d: %+v", r.crowd.Checked, r)
	}
}

func TestCrowdCountsOnlyTheVictimsClients(t *testing.T) {
	c := newCrowd(crowdShare{Clients: 3})
	c.takeTally("n2")
	for i, node := range []string{"n1", "n2", "n2"} {
		c.changed(i, 0, client.State{Kind: client.Connected, Node: node})
		c.changed(i, 0, client.State{Kind: client.Closed})
	}
	for i := range 2 {
		c.changed(i, 0, client.State{Kind: client.Connected, Node: "n3"})
	}
	if got := c.takeTally(""); len(got.Back) != 1 || got.Away != 1 || len(c.verdict.Faults) != 1 {
		t.Errorf("%+v, faults %v", got, c.verdict.Faults)
	}
}

func TestCrowdCountsSpareLoginsApart(t *testing.T) {
	c := newCrowd(crowdShare{Clients: 1})
	c.changed(0, 0, client.State{Kind: client.Connected, Node: "n1"})
	c.changed(0, 0, client.State{Kind: client.Closed, Code: wire.Superseded})
	if c.verdict.Switched != 1 || len(c.verdict.Faults) != 0 {
		t.Errorf("%+v", c.verdict)
	}
}

func TestCrowdReturnRate(t *testing.T) {
	var r crowdResult
	r.setReturns(time.Unix(0, 0), []time.Time{time.Unix(8, 0), time.Unix(4, 0), time.Unix(5, 0)}, 0)
	if r.FirstBackMS != 4000 || r.HalfBackMS != 5000 || r.LastBackMS != 8000 || r.ReturnRate != 0.5 {
		t.Errorf("%+v", r)
	}
}
