package membertest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh"
	"imroute/mesh/identity"
	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/datadir"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/raftfsm"
	"imroute/testdata/kit/tier"
)

// A cluster is upgraded node by node. The feature level rises only on command, and older programs
// can no longer join.
func TestFeatureLevel(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		// The cluster agrees from the start on the levels that this program knows. Higher levels are
		// simulated.
		const base = raftfsm.MaxFeatureLevel
		knows := func(level uint32) func(*node.Config) { return func(cfg *node.Config) { cfg.FeatureLevel = level } }
		with := func(cfg node.Config, change func(*node.Config)) node.Config { change(&cfg); return cfg }
		n1 := c.Found("n1", knows(base+2))
		n2 := c.StartNode(with(c.Joining("n2", n1), knows(base+2)))
		n3 := c.StartNode(with(c.Joining("n3", n1), knows(base+1)))
		c.AwaitVoters(3, n1, n2, n3)
		status := func(at *node.Node, agreed, possible uint32, heldBack ...string) {
			t.Helper()
			c.Until(fmt.Sprintf("level %d of %d, held back by %v", agreed, possible, heldBack), func() error {
				s, err := at.Parts().ClusterStatus(c.Ctx)
				if err != nil || s.FeatureLevel != agreed || s.PossibleLevel != possible || !slices.Equal(s.HeldBackBy, heldBack) {
					return fmt.Errorf("%d of %d, held back by %v, %w", s.FeatureLevel, s.PossibleLevel, s.HeldBackBy, err)
				}
				return nil
			})
		}
		for _, n := range []*node.Node{n1, n2, n3} {
			status(n, base, base+1, "n3")
		}
		_, refusal := n2.Parts().Quorum.Propose(c.Ctx, &raftfsm.Command{Kind: raftfsm.KindFeatureLevel, Level: base + 2})
		if testcluster.IsError(refusal, "n3") != nil {
			t.Errorf("a level that not all nodes support was agreed on: %v", refusal)
		}
		u, err := n2.Parts().RaiseFeatureLevel(c.Ctx)
		if err != nil || u.From != base || u.Level != base+1 || !slices.Equal(u.HeldBackBy, []string{"n3"}) {
			t.Errorf("%+v, %v", u, err)
		}
		status(n1, base+1, base+1, "n3")
		if _, err := n1.Parts().RaiseFeatureLevel(c.Ctx); !admin.IsConflict(err) || testcluster.IsError(err, "n3") != nil {
			t.Errorf("nothing to raise: %v", err)
		}
		t.Log("a node with a lower level can neither join nor return")
		old := with(c.Joining("n4", n2), knows(base))
		if _, err := c.Open(old); testcluster.IsError(err, fmt.Sprint("feature level ", base), fmt.Sprint("agreed on ", base+1)) != nil {
			t.Errorf("an old joiner: %v", err)
		}
		if len(n1.Parts().Table.Nodes()) != 3 {
			t.Error("the node became a member")
		}
		c.Stop(n3)
		n3, err = c.Open(with(c.Config("n3"), knows(base)))
		if err == nil {
			err = n3.Wait()
			_ = c.Close(n3)
		}
		if testcluster.IsError(err, "upgrade this node") != nil {
			t.Errorf("an old version restarted: %v", err)
		}
		t.Log("a node that is down does not hold the level back")
		c.AwaitState(n1, n3.ID(), raftfsm.Down)
		status(n1, base+1, base+2)
		n3 = c.StartNode(with(c.Config("n3"), knows(base+3)))
		c.Until("raised", func() error {
			u, err := n3.Parts().RaiseFeatureLevel(c.Ctx)
			if err != nil || u.Level != base+2 || !slices.Equal(u.HeldBackBy, []string{"n1", "n2"}) {
				return fmt.Errorf("%+v, %w", u, err)
			}
			return nil
		})
		status(n2, base+2, base+2, "n1", "n2")
		c.Verify(n1)
	})
}

// A certificate is renewed before it expires. A voter renews its own, other nodes ask a voter. The
// cluster survives the expiry of the first certificates.
func TestCertificateRenewal(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		short := func(cfg *node.Config) { cfg.CertValidity = 12 * time.Second }
		n1 := c.Found("n1", short)
		cfg := c.Joining("n2", n1)
		short(&cfg)
		cfg.NonVoter = true // never holds the CA key
		n2 := c.StartNode(cfg)
		first1, first2 := n1.Parts().Secrets.Identity(), n2.Parts().Secrets.Identity()
		if n2.Parts().Dir.HasSecret(datadir.CAKey) {
			t.Fatal("n2 holds the CA key")
		}
		c.Until("the first certificates end", func() error {
			if now := time.Now(); !first1.Expired(now) || !first2.Expired(now) {
				return errors.New("they hold")
			}
			return nil
		})
		for n, first := range map[*node.Node]*identity.Identity{n1: first1, n2: first2} {
			id := n.Parts().Secrets.Identity()
			if id.Expired(time.Now()) || !id.NotAfter().After(first.NotAfter()) {
				t.Errorf("%s was not renewed: it ends at %v, the first at %v", n.Name(), id.NotAfter(), first.NotAfter())
			}
		}
		t.Log("new connections use the new certificates, which were stored")
		c.Stop(n2)
		again := c.Config("n2")
		short(&again)
		n2 = c.StartNode(again)
		if id := n2.Parts().Secrets.Identity(); !id.NotAfter().After(first2.NotAfter()) {
			t.Errorf("n2 came back with its first certificate, of %v", id.NotAfter())
		}
		bob := c.Dial("bob", n1)
		c.Dial("alice", n2).Sends("bob", "still trusted", wire.AckOwner, wire.Delivered, patience)
		bob.Hears("still trusted")
	})
}

// A removed peer is disconnected at once, and its certificate is refused later.
func TestRemovedPeerIsCutOff(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three()
		was, addr := n3.Parts().Secrets.Identity(), n1.Addrs().Mesh
		watch := n1.Parts().Table.Subscribe(64)
		defer watch.Close()
		removed := make(chan struct{})
		go func() {
			for {
				e, err := watch.Next(c.Ctx)
				if err != nil {
					return
				}
				if e.Kind == raftfsm.NodeRemoved {
					for n1.Parts().Mesh.Connected(n3.ID()) && c.Ctx.Err() == nil {
						<-time.After(time.Millisecond)
					}
					close(removed)
					return
				}
			}
		}()
		if err := n2.Parts().RemoveNode(c.Ctx, "n3", true); err != nil {
			t.Fatal(err)
		}
		select {
		case <-removed:
		case <-time.After(patience):
			t.Fatal("n1 did not hear of the removal, or stays connected")
		}
		for _, n := range []*node.Node{n1, n2} {
			c.Until("the peer is removed", func() error {
				for _, p := range n.Parts().Mesh.Peers() {
					if p.ID == n3.ID() {
						return fmt.Errorf("%s keeps %+v", n.Name(), p)
					}
				}
				return nil
			})
			if _, err := n.Parts().Mesh.Call(c.Ctx, n3.ID(), wire.CallHash, nil); !errors.Is(err, mesh.ErrNotMember) {
				t.Errorf("%s still calls the peer: %v", n.Name(), err)
			}
		}
		if _, err := mesh.Probe(c.Ctx, c.ListenPacket, addr, 0, was); !errors.Is(err, mesh.ErrNotMember) {
			t.Errorf("the peer's certificate is still accepted: %v", err)
		}
	})
}

// A node is drained while messages flow to its clients. Each message is delivered within its
// time-out.
func TestDrainUnderLoad(t *testing.T) {
	tier.Long(t, "waits in real time")
	c := testcluster.Parallel(t)
	n1, n2, n3 := c.Three()
	const clients, senders = 200, 4
	ctx, stop := context.WithCancel(c.Ctx)
	defer stop()
	var readers, writers sync.WaitGroup
	var heard atomic.Int64
	users := make([]*testcluster.User, clients)
	for i := range users {
		users[i] = c.Dial(fmt.Sprintf("u%03d", i), n1, n2, n3)
		readers.Go(func() {
			for {
				if _, err := users[i].Receive(ctx); err != nil {
					return
				}
				heard.Add(1)
			}
		})
	}
	if got := n1.Parts().Gateway.Count(); got != clients {
		t.Fatalf("%d clients on n1", got)
	}
	var sent, retried atomic.Int64
	var failed, why sync.Map
	done := make(chan struct{})
	for i := range senders {
		from := c.Dial(fmt.Sprintf("s%d", i), []*node.Node{n2, n3}[i%2])
		writers.Go(func() {
			for k := i; ; k += senders {
				select {
				case <-done:
					return
				default:
				}
				to := fmt.Sprintf("u%03d", k%clients)
				const timeout = time.Minute
				deadline := time.Now().Add(timeout)
				r, err := from.Send(ctx, to, []byte("m"), client.WithAck(wire.AckClient), client.WithTimeout(timeout))
				// a caller might retry, too
				for r.Code != wire.Delivered && time.Until(deadline) > 0 {
					retried.Add(1)
					why.Store(r.Code.String(), true)
					r, err = from.Send(ctx, to, []byte("m"), client.WithAck(wire.AckClient), client.WithTimeout(time.Until(deadline)))
				}
				if sent.Add(1); r.Code != wire.Delivered {
					failed.Store(fmt.Sprintf("%s: %v, %v", to, r, err), true)
				}
			}
		})
	}
	c.Until("messages flow", func() error {
		if sent.Load() < clients {
			return errors.New("too few")
		}
		return nil
	})
	for range 2 { // twice is once
		if _, err := n2.Parts().DrainNode(c.Ctx, "n1", admin.DrainRequest{}); err != nil {
			t.Fatal(err)
		}
	}
	c.Until("not ready", func() error {
		if r := n1.Parts().Ready(); r.Ready {
			return errors.New("ready")
		}
		return nil
	})
	began := time.Now()
	c.Until("n1 is empty", func() error {
		d, err := n3.Parts().Node(c.Ctx, "n1") // what --wait watches
		if err != nil || !d.Reachable || d.Clients != 0 || d.State != admin.StateDraining {
			return fmt.Errorf("%+v, %w", d.Node, err)
		}
		return nil
	})
	emptied, before := time.Since(began), sent.Load()
	c.Until("messages flow afterwards", func() error {
		if sent.Load() < before+clients {
			return errors.New("too few")
		}
		return nil
	})
	close(done)
	writers.Wait()
	stop()
	readers.Wait()
	for i, u := range users {
		if r := u.State(); r.Kind != client.Connected || r.Node == "n1" {
			t.Errorf("u%03d is %v", i, r)
		}
	}
	failed.Range(func(what, _ any) bool { t.Error(what); return true })
	var codes []any
	why.Range(func(code, _ any) bool { codes = append(codes, code); return true })
	t.Logf("%d messages, %d heard, %d sent again for %v; empty after %v", sent.Load(), heard.Load(), retried.Load(), codes, emptied)
}
