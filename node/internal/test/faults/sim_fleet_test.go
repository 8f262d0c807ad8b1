package faults

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"imroute/node"
	"imroute/node/admin"
	"imroute/node/datadir"
	"imroute/testdata/kit/tier"
)

// TestFleet lets 3 to 15 whole nodes in three zones come and go under load, in virtual time. Besides the usual checks,
// a stopping node must leave, no outage may outlast an election, and nothing may remain of former nodes.
// sim_fleet_replace_test.go adds refreshes with a slow copy, crash loops and reused addresses.
// Even seeds join with a token, and odd ones with a secret. The flag -size counts the events of each seed.
func TestFleet(t *testing.T) {
	tier.CI(t, "a simulated cluster of up to 15 nodes")
	if raceEnabled {
		t.Skip("the race detector may crash in virtual time")
	}
	now := virtualClock(t)
	events := sizeOr(25)
	simulateSeeds(t, 1, func(t *testing.T, seed uint64) (*simulation, func() []Violation) {
		s := newSimulationOf(t, 18, seed, now)
		s.c.Timings.Idle = 10 * time.Second
		return s, func() []Violation { return s.asFleet(events) }
	})
}

func (s *simulation) asFleet(events int) []Violation {
	m := &simMachines{s: s}
	f := &fleet{t: s.t, c: s.c, machines: m, random: rand.New(rand.NewPCG(s.seed, 2)), note: s.note, most: 15}
	f.replacements = (&replacements{fleet: f, s: s}).event
	m.found()
	m.signTokens(f.c.Nodes[:fewest])
	w := f.run(events, LoadOptions{Pause: time.Second, Clients: 6, Takeovers: 30, Writers: 1, sparse: true})
	// An election may need a second round, and the look-ups have pauses.
	ti := s.c.Timings
	if outage, end := longestOutage(s.c.history.snapshot().Lookups); outage > ti.failover()+6*ti.Election {
		s.blame("no look-up was answered for %v, until %v before the end", outage, s.c.history.now()-end)
	}
	for _, n := range f.running() {
		s.checkNothingRemains(s.nodes[n.Index], len(f.running()))
	}
	lost, _ := w.readBack(s.t)
	w.stop()
	m.checkTokens(f.running())
	m.scaleToZero(f.running())
	return lost
}

// checkNothingRemains looks for former nodes wherever a node lists others.
func (s *simulation) checkNothingRemains(n *simNode, running int) {
	parts := n.n.Parts()
	s.c.Await(s.t, n.name+" to forget the former nodes", startWait, func(context.Context) error {
		listed, err := parts.Dir.Members()
		if err != nil {
			return err
		}
		config, _, err := parts.Store.Members()
		if peers := len(parts.Mesh.Peers()); len(listed) != running || len(config) != running || peers >= running {
			err = fmt.Errorf("with %d nodes, its folder lists %d, Raft %d, and the mesh has %d peers", running, len(listed), len(config), peers)
		}
		return err
	})
	var snapshot bytes.Buffer
	if err := parts.Table.Grab().WriteSnapshot(&snapshot); err != nil || snapshot.Len() > 6000+running*600+len(parts.Table.FormerKeys())*80 {
		s.blame("the table of %s takes %d bytes with %d nodes: %v", n.name, snapshot.Len(), running, err)
	}
}

// simMachines gives each start a journal of its own, because a node may come back as a new member.
type simMachines struct {
	s      *simulation
	tokens []signedToken

	production bool // nodes start without development mode
}

func (m *simMachines) bySecret() bool { return m.s.seed%2 == 1 }

func (m *simMachines) data(n *simNode) string { return filepath.Join(m.s.c.dir, n.name+".data") }

// each calls do for all nodes side by side.
func (m *simMachines) each(nodes []*Node, do func(*simNode)) {
	var wg sync.WaitGroup
	for _, n := range nodes {
		wg.Go(func() { do(m.s.nodes[n.Index]) })
	}
	wg.Wait()
}

func (m *simMachines) found() {
	s, first := m.s, m.s.c.Nodes[:fewest]
	if m.bySecret() {
		s.discover = node.Discover{Cluster: programsCluster, Secret: programsSecret, Expect: fewest, Wait: 500 * time.Millisecond}
		m.startAt(first, meshesOf(s.nodes[:fewest]))
	} else {
		m.startAt(first[:1], nil)
		token, err := first[0].admin.CreateToken(s.ctx, admin.JoinTokenRequest{TTLSeconds: 7 * 24 * 3600, Uses: 1000})
		if err != nil {
			s.t.Fatal(err)
		}
		s.token = token.Token
		m.start(first[1:], false)
	}
	s.c.AwaitVoters(s.t, fewest)
}

func meshesOf(nodes []*simNode) (addrs []string) {
	for _, n := range nodes {
		addrs = append(addrs, n.addr(7900))
	}
	return addrs
}

// start gives the nodes the addresses that a DNS name of the group would have.
func (m *simMachines) start(nodes []*Node, keepFolders bool) {
	var running []*simNode
	for _, n := range m.s.nodes {
		if n.running() {
			running = append(running, n)
		}
	}
	for _, n := range nodes {
		if keepFolders {
			break
		}
		if !m.bySecret() { // with a token, a node does not wait until its name is free
			n.AwaitDown(m.s.t)
		}
		if err := os.RemoveAll(m.data(m.s.nodes[n.Index])); err != nil {
			m.s.t.Fatal(err)
		}
	}
	m.startAt(nodes, meshesOf(running))
	m.signTokens(nodes)
}

func (m *simMachines) startAt(nodes []*Node, join []string) {
	s := m.s
	m.each(nodes, func(n *simNode) {
		n.disk++
		cfg := n.config()
		cfg.Data, cfg.Bootstrap, cfg.Join, cfg.Token = m.data(n), join == nil, join, s.token
		cfg.Zone, cfg.LeaveOnStop, cfg.RemoveAfter, cfg.AutoRebalance = zoneOf(s.c.Nodes[n.i]), true, removeAfter(s.c.Timings), true
		cfg.CheckEvery, cfg.StoreLog = 0, 256<<10
		if m.production {
			cfg.Dev, cfg.Journal, cfg.ClientTLS.ByProxy, cfg.Admin.Bind = false, "", true, node.Off
		}
		n.noteStart()
		s.net.Plug(n.i)
		n.expecting.Store(false)
		ctx, cancel := context.WithTimeout(s.ctx, time.Minute)
		defer cancel()
		if nd, err := node.Start(ctx, cfg, n.logger()); err != nil {
			s.t.Errorf("starting %s: %v", n.label(), err)
		} else {
			n.watch(nd)
		}
	})
	if s.t.Failed() {
		s.t.FailNow()
	}
}

func (m *simMachines) terminate(nodes []*Node) {
	m.each(nodes, func(n *simNode) {
		n.expecting.Store(true)
		m.s.c.history.process(n.label(), ProcessStop)
		ctx, cancel := context.WithTimeout(m.s.ctx, 45*time.Second)
		defer cancel()
		if err := n.n.StepDown(ctx); err != nil || !n.n.Parts().Dir.HasSecret(datadir.Left) {
			m.s.t.Errorf("%s has stopped without leaving: %v", n.label(), err)
		}
		n.stop()
	})
}

func (m *simMachines) kill(nodes []*Node) { m.each(nodes, (*simNode).crash) }
