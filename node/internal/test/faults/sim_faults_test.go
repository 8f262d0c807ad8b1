package faults

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
)

// torment causes random faults until length has passed. One goroutine changes the network,
// another one the nodes, and a third the back end. Each has its own random source, so the choices
// of one do not depend on the timing of the others.
func (s *simulation) torment(length time.Duration) {
	until := time.Now().Add(length)
	var wg sync.WaitGroup
	wg.Go(func() { s.tormentNetwork(rand.New(rand.NewPCG(s.seed, 2)), until) })
	wg.Go(func() { s.tormentNodes(rand.New(rand.NewPCG(s.seed, 3)), until) })
	if s.c.backEnd != nil {
		wg.Go(func() { s.tormentBackEnd(rand.New(rand.NewPCG(s.seed, 4)), until) })
	}
	wg.Wait()
}

// upTo returns a random time of at most the given number of leases.
func (s *simulation) upTo(r *rand.Rand, leases float64) time.Duration {
	return time.Duration(r.Float64() * leases * float64(s.c.Timings.Lease))
}

func (s *simulation) tormentNetwork(r *rand.Rand, until time.Time) {
	net, all := s.net, len(s.nodes)
	faults := []struct {
		name string
		do   func()
	}{
		{"cut off a node", func() { net.Isolate(r.IntN(all)) }},
		{"a node is not heard", func() { net.Mute(r.IntN(all)) }},
		{"a node does not hear", func() { net.Deafen(r.IntN(all)) }},
		{"two nodes cut off from each other", func() { a := r.IntN(all); net.CutBetween(a, (a+1)%all) }},
		{"one node does not hear another", func() { a := r.IntN(all); net.Set(a, (a+1+r.IntN(all-1))%all, Path{Cut: true}) }},
		{"two nodes cut off until they take a detour", func() {
			a := r.IntN(all)
			net.CutBetween(a, (a+1)%all)
			s.passes(7*time.Second, until)
		}},
		{"a ring", net.Ring},
		{"everybody cut off", func() { net.SetAll(Path{Cut: true}) }},
		{"loss", func() { net.SetAll(Path{Loss: 0.5 * r.Float64()}) }},
		{"delay", func() { net.SetAll(Path{Delay: time.Duration(r.Int64N(int64(200 * time.Millisecond)))}) }},
		{"overtaking", func() { net.SetAll(Path{Jitter: 1 + time.Duration(r.Int64N(int64(100*time.Millisecond)))}) }},
		{"loss, delay and overtaking", func() {
			net.SetAll(Path{Loss: 0.2 * r.Float64(), Delay: time.Duration(r.Int64N(int64(50 * time.Millisecond))), Jitter: 30 * time.Millisecond})
		}},
		{"every way another fault", func() {
			for i := range all {
				for j := range all {
					net.Set(i, j, Path{Cut: r.IntN(4) == 0, Loss: 0.3 * r.Float64(), Jitter: 1 + time.Duration(r.Int64N(int64(40*time.Millisecond)))})
				}
			}
		}},
	}
	for s.passes(s.upTo(r, 1), until) {
		f := faults[r.IntN(len(faults))]
		s.note("network: %s", f.name)
		f.do()
		s.passes(s.upTo(r, 2), until)
		if r.IntN(4) > 0 { // otherwise the next fault adds to this one
			s.note("network: heal")
			net.Heal()
		}
	}
	net.Heal()
}

// passes waits for d and returns false if until comes first.
func (s *simulation) passes(d time.Duration, until time.Time) bool {
	time.Sleep(min(d, time.Until(until))) // virtual time
	return time.Now().Before(until)
}

func (s *simulation) tormentNodes(r *rand.Rand, until time.Time) {
	for s.passes(s.upTo(r, 1.5), until) {
		n := s.nodes[r.IntN(len(s.nodes))]
		if r.IntN(3) == 0 {
			if leader := s.leader(); leader != nil {
				n = leader
			}
		}
		if !n.running() {
			s.bringBack(n)
			continue
		}
		switch k := r.IntN(20); {
		case k < 7:
			n.crash()
			if r.IntN(2) == 0 {
				s.passes(s.upTo(r, 2), until)
			}
			s.bringBack(n)
		case k < 9:
			n.stop()
			s.bringBack(n)
		case k < 10: // power failure
			var wg sync.WaitGroup
			for _, v := range s.nodes {
				if v.running() {
					wg.Go(v.crash)
				}
			}
			wg.Wait()
			for _, v := range s.nodes {
				s.bringBack(v)
			}
		case k < 13:
			s.ask(n, "transfer leadership", func(ctx context.Context, c *admin.Client) error {
				_, err := c.TransferLeadership(ctx, "")
				return err
			})
		case k < 15:
			s.ask(n, "drain", func(ctx context.Context, c *admin.Client) error { _, err := c.Drain(ctx, n.name, false); return err })
			s.passes(s.upTo(r, 1), until)
			// Cancelling takes a leave back too, even if the answer is lost.
			n.released, n.cancelled = false, true
			for range 5 { // a draining node refuses clients
				if s.ask(n, "cancel the drain", func(ctx context.Context, c *admin.Client) error { _, err := c.Drain(ctx, n.name, true); return err }) == nil {
					break
				}
			}
		case k < 16:
			n.leaving.Store(true)
			err := s.ask(n, "leave", func(ctx context.Context, c *admin.Client) error { _, err := c.Leave(ctx, n.name); return err })
			n.released = n.released || err == nil
			s.passes(3*s.c.Timings.Lease, until)
			s.bringBack(n)
		case k < 17: // disk loss; a new member takes the name once the old member is down
			if !s.allVote() {
				continue
			}
			n.crash()
			n.disk++
			s.bringBack(n)
		case k < 18:
			s.ask(n, "snapshot", func(ctx context.Context, c *admin.Client) error { _, err := c.TakeSnapshot(ctx); return err })
		default:
			s.ask(n, "routes compared", func(ctx context.Context, c *admin.Client) error { _, err := c.CheckRoutes(ctx, true); return err })
		}
	}
}

// allVote reports whether all nodes are ready, and vote according to the leader. Otherwise no disk
// may be lost: a cluster of three voters does not survive the loss of two disks. A node that still
// fetches stored conversations is not ready.
func (s *simulation) allVote() bool {
	leader := s.leader()
	if leader == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(s.ctx, time.Second)
	defer cancel()
	p, err := s.c.Nodes[leader.i].admin.RaftPeers(ctx)
	if err != nil || len(p.Peers) != len(s.nodes) {
		return false
	}
	votes := map[wire.NodeID]bool{}
	for _, v := range p.Peers {
		votes[v.ID] = v.Voter
	}
	for i, n := range s.nodes {
		if !n.running() || !votes[n.n.ID()] { // the voters may include an old member whose disk is lost
			return false
		}
		if r, err := s.c.Nodes[i].admin.Ready(ctx); err != nil || !r.Ready {
			return false
		}
	}
	return true
}

// leader returns a node that reports itself as the leader, or nil after a short wait.
func (s *simulation) leader() *simNode {
	for i, n := range s.nodes {
		if !n.running() {
			continue
		}
		ctx, cancel := context.WithTimeout(s.ctx, 200*time.Millisecond)
		d, err := s.c.Nodes[i].admin.Node(ctx, n.name)
		cancel()
		if err == nil && d.Detail != nil && d.Detail.RaftState == admin.RoleLeader {
			return n
		}
	}
	return nil
}

func (s *simulation) ask(n *simNode, what string, f func(context.Context, *admin.Client) error) error {
	ctx, cancel := context.WithTimeout(s.ctx, s.c.Timings.Lease)
	defer cancel()
	err := f(ctx, s.c.Nodes[n.i].admin)
	if err != nil {
		s.note("%s, %s: %v", n.label(), what, err)
	} else {
		s.note("%s, %s: done", n.label(), what)
	}
	return err
}

// bringBack starts a stopped node. A node with a new disk can join only after its old member is
// down and another node answers. The join may need several attempts; awaitWhole makes the later
// ones.
func (s *simulation) bringBack(n *simNode) {
	for range 10 {
		err := n.ensure()
		if err == nil {
			return
		}
		s.note("%v", err)
		if errors.Is(err, context.Canceled) {
			return
		}
		time.Sleep(s.c.Timings.Lease / 4) // virtual time
	}
}
