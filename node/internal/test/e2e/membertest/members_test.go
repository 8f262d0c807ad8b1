package membertest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/api"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/raftfsm"
	"imroute/testdata/kit/tier"
)

func TestClusterRoutes(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three()
		alice, bob, carol := c.Dial("alice", n1), c.Dial("bob", n2), c.Dial("carol", n1)

		t.Log("a recipient on the same node costs no hop, one on another exactly one")
		for _, ack := range []wire.AckMode{wire.AckNone, wire.AckOwner, wire.AckClient} {
			before := testcluster.Hops(n1)
			text, want := fmt.Sprintf("ack %d", ack), wire.Delivered
			if ack == wire.AckNone {
				want = wire.None
			}
			if ack == wire.AckClient { // acknowledged when it is received
				done := make(chan client.Result, 2)
				for _, to := range []string{"carol", "bob"} {
					if _, err := alice.SendAsync(to, []byte(text), ack, wire.MaxTimeout, func(r client.Result) { done <- r }); err != nil {
						t.Fatal(err)
					}
				}
				carol.Hears(text)
				bob.Hears(text)
				for range 2 {
					if r := <-done; r.Code != wire.Delivered {
						t.Errorf("ack client: %v %s", r.Code, r.Text)
					}
				}
			} else {
				local := alice.Sends("carol", text, ack, want, patience)
				remote := alice.Sends("bob", text, ack, want, patience)
				carol.Hears(text)
				if m := bob.Hears(text); m.From != "alice" || m.Epoch == 0 {
					t.Errorf("bob got %+v", m)
				}
				if ack == wire.AckOwner && (local.Owner != "n1" || remote.Owner != "n2") {
					t.Errorf("owners %q and %q", local.Owner, remote.Owner)
				}
			}
			if n := testcluster.Hops(n1) - before; n != 1 {
				t.Errorf("ack %d: %d messages left the node, want one", ack, n)
			}
		}
		if again := testcluster.Hops(n2) + testcluster.Hops(n3); again != 0 {
			t.Errorf("%d messages were forwarded again", again)
		}

		t.Log("a sender learns \"offline\" only after a linearizable read")
		reads := n3.Parts().Router.Stats().Outcomes[wire.Offline].Load()
		c.Dial("dave", n3).Sends("nobody", "x", wire.AckOwner, wire.Offline, patience)
		if n3.Parts().Router.Stats().Outcomes[wire.Offline].Load() != reads+1 {
			t.Error("the outcome offline was not counted")
		}
		alice.Sends("nobody", "x", wire.AckNone, wire.None, patience)
		if r := <-alice.Lost; r.Code != wire.Offline {
			t.Errorf("ack none to nobody: %v, want offline", r.Code)
		}

		t.Log("every node shows the same route, and names the node that answered")
		for _, at := range []*node.Node{n1, n2, n3} {
			r := c.Route(at, "bob")
			if !r.Found || r.Node != "n2" || r.OwnerCheck != admin.OwnerConfirmed || r.NodeState != "up" || r.Index == 0 || r.Leader == "" {
				t.Errorf("route of bob at %s: %+v", at.Name(), r)
			}
			if len(r.Latest) == 0 || r.Latest[0].From != "alice" || r.Latest[0].Size == 0 || time.Since(r.Latest[0].At) > patience {
				t.Errorf("the last messages to bob: %+v", r.Latest)
			}
		}
		all, err := n3.Parts().Route(c.Ctx, api.RouteQuery{Client: wire.ClientID{ID: "bob"}, Consistency: admin.Local, AllNodes: true})
		if err != nil || len(all.Nodes) != 3 || all.OwnerCheck != admin.OwnerSkipped {
			t.Errorf("views: %+v, %v", all, err)
		}
		for _, v := range all.Nodes {
			if !v.Found || v.Node != "n2" || v.Error != "" {
				t.Errorf("view %+v", v)
			}
		}
		page, err := n1.Parts().Routes(c.Ctx, admin.RouteListQuery{Limit: 10, Node: "n1"})
		if err != nil || len(page.Routes) != 2 {
			t.Errorf("routes of n1: %+v, %v", page, err)
		}
		stats, err := n1.Parts().RouteStats(c.Ctx)
		if err != nil || stats.Routes != 4 || stats.ByNode["n2"] != 1 {
			t.Errorf("stats: %+v, %v", stats, err)
		}

		t.Log("a send through the API")
		sent := make(chan admin.SendResult, 1)
		go func() {
			r, err := n3.Parts().SendMessage(c.Ctx, api.Message{
				From: "ops", To: wire.ClientID{ID: "bob"}, ID: wire.MessageID{Instance: wire.NewID(), Counter: 1},
				Ack: wire.AckClient, Timeout: patience, Payload: []byte("from ops"),
			}, false, nil)
			if err != nil {
				t.Error(err)
			}
			sent <- r
		}()
		bob.Hears("from ops")
		if r := <-sent; r.Code != wire.Delivered || r.Owner != "n2" {
			t.Errorf("API send: %+v", r)
		}

		t.Log("a kick")
		k, err := n3.Parts().Kick(c.Ctx, wire.ClientID{ID: "bob"}, "enough")
		if err != nil || k.Node != "n2" {
			t.Errorf("kick: %+v, %v", k, err)
		}
		bob.Sees("the kick", testcluster.ClosedWith(wire.Kicked))
		c.AwaitNoRoute(n1, "bob")
		if _, err := n1.Parts().Kick(c.Ctx, wire.ClientID{ID: "bob"}, ""); !admin.IsNotFound(err) {
			t.Errorf("kick of nobody: %v", err)
		}
		c.Dial("gus/phone", n2)
		if k, err := n1.Parts().Kick(c.Ctx, wire.ClientID{ID: "gus"}, ""); err != nil || k.Node != "n2" || k.Count != 1 {
			t.Errorf("kick of a user with one device: %+v, %v", k, err)
		}

		t.Log("the route of a client ends with its session")
		carol.HangUp()
		c.AwaitNoRoute(n2, "carol")
	})
}

func TestTakeover(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three()
		first := c.Dial("bob", n1)
		before := c.Route(n3, "bob")
		second := c.Dial("bob", n2)
		first.Sees("that it was replaced", testcluster.ClosedWith(wire.Replaced))
		if err := first.Err(); err == nil {
			t.Error("the replaced client continues")
		}
		after := c.Route(n3, "bob")
		if after.Node != "n2" || after.Epoch <= before.Epoch || after.OwnerCheck != admin.OwnerConfirmed {
			t.Errorf("route %+v after %+v", after, before)
		}
		alice := c.Dial("alice", n1)
		alice.Sends("bob", "to the new one", wire.AckOwner, wire.Delivered, patience)
		second.Hears("to the new one")

		t.Log("the same node, another instance")
		third := c.Dial("bob", n2)
		second.Sees("that it was replaced", testcluster.ClosedWith(wire.Replaced))
		alice.Sends("bob", "third", wire.AckOwner, wire.Delivered, patience)
		third.Hears("third")

		t.Log("the same instance on another node, and an older attempt of it")
		x := c.RawLogin(n1, "eve", 7, 1)
		x.Want(wire.TypeWelcome)
		y := c.RawLogin(n3, "eve", 7, 2)
		y.Want(wire.TypeWelcome)
		if f := x.Want(wire.TypeKick); f.Code != wire.Superseded {
			t.Errorf("the older attempt got %v", f.Code)
		}
		z := c.RawLogin(n2, "eve", 7, 1)
		if f := z.Want(wire.TypeKick); f.Code != wire.Superseded {
			t.Errorf("a late older attempt got %v", f.Code)
		}
		if r := c.Route(n2, "eve"); r.Node != "n3" {
			t.Errorf("eve is at %+v", r)
		}

		t.Log("a chain of takeovers ends with one owner")
		last := c.Dial("mallory", n1)
		for i := range 9 {
			last = c.Dial("mallory", []*node.Node{n2, n3, n1}[i%3])
		}
		alice.Sends("mallory", "you", wire.AckOwner, wire.Delivered, patience)
		last.Hears("you")
		if st, _ := n1.Parts().RouteStats(c.Ctx); st.Routes != 4 {
			t.Errorf("%d routes, want alice, bob, eve, mallory", st.Routes)
		}
		c.Verify(n1)
	})
}

// Of several nodes that join under one name at once, one becomes a member. The others are refused.
func TestJoinersWithOneName(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1 := c.Found("n1")
		var nodes [3]*node.Node
		var errs [3]error
		var wg sync.WaitGroup
		for i := range nodes {
			cfg := c.Joining(fmt.Sprint("folder", i), n1)
			cfg.Name = "z"
			wg.Go(func() { nodes[i], errs[i] = c.Open(cfg) })
		}
		wg.Wait()
		var joined []*node.Node
		for i, err := range errs {
			if err == nil {
				joined = append(joined, nodes[i])
			} else if testcluster.IsError(err, `the name "z" belongs to node`) != nil {
				t.Error(err)
			}
		}
		if len(joined) != 1 {
			t.Fatalf("%d nodes joined, want 1", len(joined))
		}
		c.AwaitReady(joined[0])
	})
}

func TestLostMajority(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three()
		addrs := map[string]wire.Addrs{"n2": n2.Addrs(), "n3": n3.Addrs()}
		alice, carol := c.Dial("alice", n1), c.Dial("carol", n1)
		bobCfg, bob := testcluster.DialConfig("bob", n3)
		bobCfg.DisableReconnect = true
		if err := c.TryDial(bobCfg, bob); err != nil {
			t.Fatal(err)
		}
		bob2 := c.Dial("bob2", n1)
		id2 := n2.ID()
		c.Stop(n3)
		t.Log("two of three nodes continue; the clients of n3 are gone with its lease")
		c.AwaitState(n1, n3.ID(), raftfsm.Down)
		alice.Sends("bob", "x", wire.AckOwner, wire.Offline, patience)
		c.Stop(n2)

		t.Log("one of three nodes can confirm nothing")
		alone(c, n1)
		unavailable := func(to string) {
			t.Helper()
			r, err := n1.Parts().SendMessage(c.Ctx, api.Message{
				From: "ops", To: wire.ClientID{ID: to}, ID: wire.MessageID{Instance: wire.NewID(), Counter: 1},
				Ack: wire.AckOwner, Timeout: 300 * time.Millisecond, Payload: []byte("x"),
			}, false, nil)
			if err != nil || r.Code != wire.Unavailable {
				t.Errorf("to %s without a quorum: %+v, %v", to, r, err)
			}
		}
		unavailable("nobody")
		if _, err := c.TryRoute(n1, "bob"); !admin.IsUnavailable(err) {
			t.Errorf("linearizable read: %v", err)
		}
		if st, err := n1.Parts().ClusterStatus(c.Ctx); err != nil || st.Health != admin.HealthNoQuorum {
			t.Errorf("status: %+v, %v", st, err)
		}
		n1.Parts().Lease.Extend(clock.Now() + patience) // as if a leader had been heard just now
		if st, err := n1.Parts().ClusterStatus(c.Ctx); err != nil || st.Health != admin.HealthElecting || len(st.Problems) == 0 {
			t.Errorf("status while there may be an election: %+v, %v", st, err)
		}
		if r := n1.Parts().Ready(); r.Ready || !slices.ContainsFunc(r.Reasons, func(why string) bool { return strings.HasPrefix(why, "electing") }) {
			t.Errorf("while there may be an election: %+v", r)
		}
		n1.Parts().Lease.Drop()
		c.Until("the lease is lost", func() error {
			if n1.Parts().Lease.Holds(clock.Now()) {
				return errors.New("it holds")
			}
			return nil
		})
		if r := n1.Parts().Ready(); r.Ready {
			t.Error("ready without a lease")
		}
		unavailable("carol")
		alice.Sees("that n1 lost its lease for long", testcluster.ClosedWith(wire.LeaseLost))

		t.Log("restarted from the same folders, one node on new ports: the state is unchanged")
		cfg2, cfg3 := c.Config("n2"), c.Config("n3")
		cfg2.Name, cfg3.Name = "", ""
		cfg2.Mesh.Bind = addrs["n2"].Mesh
		cfg3.Join = []string{n1.Addrs().Mesh}
		n2, n3 = c.StartNode(cfg2), c.StartNode(cfg3)
		if n2.ID() != id2 || n2.Name() != "n2" || n3.Addrs().Mesh == addrs["n3"].Mesh {
			t.Errorf("n2 came back as %s %v, n3 at %s", n2.Name(), n2.ID(), n3.Addrs().Mesh)
		}
		c.Leader(n1, n2, n3)
		for _, u := range []*testcluster.User{alice, carol, bob2} {
			u.Sees("a session again", func(s client.State) bool { return s.Kind == client.Connected })
		}
		dave := c.Dial("dave", n3)
		alice.Sends("dave", "again", wire.AckOwner, wire.Delivered, patience)
		dave.Hears("again")
		alice.Sends("nobody", "x", wire.AckOwner, wire.Offline, patience)
		c.Verify(n2)
	})
}

func TestNewPorts(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, _, _ := c.Three()
		old := n1.Addrs().Mesh
		c.StopAll()
		t.Log("all nodes restart on other ports; two of them know the address of the third")
		c1 := c.Config("n1")
		n1, err := c.Open(c1)
		if err != nil {
			t.Fatal(err)
		}
		if n1.Addrs().Mesh == old {
			t.Skip("the kernel gave the same port again")
		}
		c2, c3 := c.Config("n2"), c.Config("n3")
		c2.Join, c3.Join = []string{n1.Addrs().Mesh}, []string{n1.Addrs().Mesh}
		n2, n3 := c.StartNode(c2), c.StartNode(c3)
		c.AwaitReady(n1)
		c.Leader(n1, n2, n3)
		c.Until("every node knows the new addresses", func() error {
			for _, at := range []*node.Node{n1, n2, n3} {
				for _, of := range []*node.Node{n1, n2, n3} {
					if v, _ := at.Parts().Table.Node(of.ID()); v.Addrs != of.Addrs() {
						return fmt.Errorf("%s has %+v of %s", at.Name(), v.Addrs, of.Name())
					}
				}
			}
			return nil
		})
		bob := c.Dial("bob", n3)
		c.Dial("alice", n2).Sends("bob", "hello", wire.AckOwner, wire.Delivered, patience)
		bob.Hears("hello")
	})
}

func TestLeave(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three()
		n4 := c.Join("n4", n2)
		bob := c.Dial("bob", n3, n1, n2, n4)
		leave := func(n, at *node.Node, rest ...*node.Node) {
			t.Helper()
			ctx, cancel := context.WithTimeout(c.Ctx, patience)
			defer cancel()
			if _, err := at.Parts().LeaveNode(ctx, n.Name(), false); err != nil {
				t.Fatalf("%s: %v", n.Name(), err)
			}
			c.AwaitLeft(n)
			c.Until(n.Name()+" is out", func() error {
				for _, m := range rest {
					members, _, err := m.Parts().Store.Members()
					if nodes := m.Parts().Table.Nodes(); err != nil || len(nodes) != len(rest) || len(members) != len(rest) {
						return fmt.Errorf("%s sees %d nodes and %v, %v", m.Name(), len(nodes), members, err)
					}
				}
				return nil
			})
			// The remaining nodes form a working cluster.
			u := c.Dial("probe", rest...)
			c.Dial("prober", rest[len(rest)-1]).Sends("probe", "after "+n.Name(), wire.AckOwner, wire.Delivered, patience)
			u.Hears("after " + n.Name())
		}
		t.Log("a non-voter with a client")
		follower, leads := n3, c.Leader(n1, n2, n3)
		rest := []*node.Node{n1, n2, n4}
		if leads == n3 {
			follower, rest = n2, []*node.Node{n1, n3, n4}
		}
		leave(follower, leads, rest...)
		bob.Sees("another node", testcluster.ConnectedElsewhere(follower))
		c.AwaitVoters(3, rest...)
		t.Log("the leader, asked through another node")
		for len(rest) > 1 {
			leads := c.Leader(rest...)
			var others []*node.Node
			for _, n := range rest {
				if n != leads {
					others = append(others, n)
				}
			}
			leave(leads, others[0], others...)
			rest = others
		}
		if _, err := rest[0].Parts().LeaveNode(c.Ctx, rest[0].Name(), false); !admin.IsConflict(err) {
			t.Errorf("the last one: %v", err)
		}
		t.Log("a node that left cannot return under its old identity")
		cfg := c.Config("n1")
		if rest[0].Name() == "n1" {
			cfg = c.Config("n2")
		}
		if _, err := c.Open(cfg); !errors.Is(err, ownership.ErrRemoved) {
			t.Errorf("started again after leaving: %v", err)
		}
	})
}

// A leader that is asked to remove itself hands over and loses its lease. The others then tell it
// that it was removed.
func TestRemoveLeader(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three()
		l := c.Leader(n1, n2, n3)
		if err := l.Parts().RemoveNode(c.Ctx, l.Name(), true); err != nil {
			t.Fatal(err)
		}
		for _, n := range []*node.Node{n1, n2, n3} {
			if n != l {
				c.Until(n.Name()+" knows it", func() error {
					if !n.Parts().Table.Removed(l.ID()) {
						return errors.New("it does not")
					}
					return nil
				})
			}
		}
		if err := l.Wait(); testcluster.IsError(err, "was removed") != nil {
			t.Errorf("the node ended with %v", err)
		}
		c.Stop(l)
	})
}

func TestRemoveAndRejoin(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three()
		if err := n1.Parts().RemoveNode(c.Ctx, "n3", false); !admin.IsConflict(err) {
			t.Errorf("removing a live node: %v", err)
		}
		id := n3.ID()
		c.Stop(n3)
		c.AwaitState(n1, id, raftfsm.Down)
		if err := n2.Parts().RemoveNode(c.Ctx, "n3", false); err != nil {
			t.Fatalf("remove: %v", err)
		}
		c.AwaitVoters(2, n1, n2)
		if err := n2.Parts().RemoveNode(c.Ctx, "n3", false); !admin.IsNotFound(err) {
			t.Errorf("repeated removal: %v", err)
		}
		t.Log("an emptied node joins as a new member under its old name, while the old one is down")
		c.Stop(n2)
		alone(c, n1) // no quorum: n2 must restart as the same node
		if _, err := n1.Parts().Presence(c.Ctx, []wire.ClientID{{ID: "bob"}}); !admin.IsUnavailable(err) {
			t.Errorf("who is online, without a quorum: %v", err)
		}
		n2 = c.StartNode(c.Config("n2"))
		c.ReplaceDir("n3")
		n3 = c.Join("n3", n1)
		if n3.ID() == id {
			t.Error("the same id again")
		}
		c.AwaitVoters(3, n1, n2, n3)
		c.Stop(n3)
		c.AwaitState(n1, n3.ID(), raftfsm.Down)
		c.ReplaceDir("n3")
		again := c.Join("n3", n2)
		if _, there := n1.Parts().Table.Node(n3.ID()); there {
			t.Error("the former n3 is still a member")
		}
		c.AwaitVoters(3, n1, n2, again)

		t.Log("a live node is removed by force, after the end of its lease")
		ended := make(chan error, 1)
		go func() { ended <- again.Wait() }()
		if err := n1.Parts().RemoveNode(c.Ctx, "n3", true); err != nil {
			t.Fatalf("force: %v", err)
		}
		select {
		case err := <-ended:
			if !errors.Is(err, ownership.ErrRemoved) {
				t.Errorf("the removed node ended with %v", err)
			}
		case <-time.After(patience):
			t.Error("the removed node continues")
		}
		c.AwaitVoters(2, n1, n2)
		c.Stop(again)
		c.ReplaceDir("n3")
		t.Log("a node that was removed while it was down learns this at the start")
		n3 = c.Join("n3", n2)
		c.Stop(n3)
		if err := n2.Parts().RemoveNode(c.Ctx, "n3", true); err != nil {
			t.Fatal(err)
		}
		ghost, err := c.Open(c.Config("n3"))
		if err != nil {
			t.Fatal(err)
		}
		if err := ghost.Wait(); !errors.Is(err, ownership.ErrRemoved) {
			t.Errorf("the removed node ended with %v", err)
		}
	})
}
