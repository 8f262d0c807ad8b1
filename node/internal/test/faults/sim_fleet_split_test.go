package faults

import (
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/internal/cluster"
)

const (
	splitKind = "split DNS"
	// splitEvery is the number of events from one split to the next.
	splitEvery = 12
	// bothServe is how long an empty cluster may serve once it can see the fleet. The two exchange a proof, an offer
	// and its acceptance.
	bothServe = 8 * time.Second
)

// splitIsDue draws nothing, so the other events of a seed stay as they are until then.
func (m *simMachines) splitIsDue(f *fleet) bool {
	events := 0
	for _, count := range f.counts {
		events += count
	}
	return m.bySecret() && events > f.counts[splitKind]*splitEvery+2 && len(f.running())+fewest <= f.most
}

// splitDNS lets new machines found a cluster of their own, and then shows them the fleet. The simulation has no name
// server, so the split is a lack of paths. Every other time, the younger cluster has stored a message. Then
// both must keep serving, until an operator gives the younger one up.
func (m *simMachines) splitDNS(f *fleet) (kind string) {
	s, machines, older := m.s, f.pick(f.stopped(), fewest), f.running()
	stores := f.counts[splitKind]%2 == 1
	f.tell(splitKind, machines)
	for _, n := range machines {
		for _, other := range s.c.Nodes {
			if !slices.Contains(machines, other) {
				s.net.Paths.CutBetween(n.Index, other.Index)
			}
		}
	}
	younger := m.foundApart(machines, f.pick(older, 1)[0])
	stop := func() {
		m.each(machines, func(n *simNode) {
			_ = younger[n.i].Close(context.Background()) // its leader may be gone
			s.net.Unplug(n.i)
		})
	}
	defer func() {
		if kind == "" { // the test has failed
			stop()
		}
	}()
	if stores {
		m.storeAt(younger[machines[0].Index])
	}
	f.status() // only a cluster with a quorum stops another one
	s.net.Paths.Heal()
	s.c.Wait(bothServe)
	if stores {
		for _, n := range machines {
			if why := younger[n.Index].Parts().Member.Superseded(); why != "" {
				s.blame("%s of the younger cluster, which has a message: %s", n.Name, why)
			}
		}
		if missed, err := younger[machines[0].Index].Parts().Member.GiveUp(s.ctx, 0); err != nil || len(missed) > 0 {
			s.t.Fatalf("giving the younger cluster up: %v; not told: %q", err, missed)
		}
	}
	for _, n := range machines {
		if younger[n.Index].Parts().Member.Superseded() == "" || younger[n.Index].Parts().Ready().Ready {
			s.t.Fatalf("%s still serves %v after its cluster could see the older one", n.Name, bothServe)
		}
	}
	for _, n := range older {
		if why := s.nodes[n.Index].n.Parts().Member.Superseded(); why != "" {
			s.blame("%s of the older cluster: %s", n.Name, why)
		}
	}
	for _, n := range machines {
		if err := younger[n.Index].Wait(); !errors.Is(err, cluster.ErrStartOver) {
			s.blame("%s of the younger cluster has ended with %v", n.Name, err)
		}
	}
	stop()
	return f.start(splitKind, machines, true)
}

// foundApart returns the nodes by index. Only the first lists a node of the fleet. The workload does not know their ports.
func (m *simMachines) foundApart(machines []*Node, listed *Node) []*node.Node {
	s, nodes := m.s, make([]*node.Node, len(m.s.nodes))
	m.each(machines, func(n *simNode) {
		cfg := n.config()
		cfg.Data, cfg.Journal = m.data(n), ""
		cfg.ClientTCP, cfg.ClientWS, cfg.Admin = node.Bind{}, node.Bind{}, node.Bind{Bind: n.addr(7913)}
		for _, other := range machines {
			cfg.Join = append(cfg.Join, s.nodes[other.Index].addr(7900))
		}
		if n.i == machines[0].Index {
			cfg.Join = append(cfg.Join, s.nodes[listed.Index].addr(7900))
		}
		s.net.Plug(n.i)
		ctx, cancel := context.WithTimeout(s.ctx, time.Minute)
		defer cancel()
		err := os.RemoveAll(cfg.Data)
		if err == nil {
			nodes[n.i], err = node.Start(ctx, cfg, n.logger())
		}
		if err != nil {
			s.t.Errorf("starting %s apart: %v", n.name, err)
		}
	})
	if s.t.Failed() {
		s.t.FailNow()
	}
	return nodes
}

func (m *simMachines) storeAt(n *node.Node) {
	api, err := admin.NewClient(admin.ClientConfig{Addrs: []string{n.Addrs().Admin}, DialContext: m.s.net.DialContext})
	if err != nil {
		m.s.t.Fatal(err)
	}
	defer api.Close()
	m.s.c.Await(m.s.t, "a message in the younger cluster", startWait, func(ctx context.Context) error {
		r, err := api.Send(ctx, admin.SendRequest{To: "bob", Payload: new("order"), Keep: true})
		if err == nil && r.Code != wire.Stored {
			err = errors.New(r.Result)
		}
		return err
	})
}
