package livetest

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/api"
	"imroute/node/internal/test/kit/testcluster"
)

func TestGroups(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three()
		alice, bob, carol, dave := c.Dial("alice", n1), c.Dial("bob", n2), c.Dial("carol", n2), c.Dial("dave", n3)

		t.Log("a group without members is offline after a linearizable read")
		alice.SendsTo(client.ToGroup("lobby"), "x", wire.AckOwner, wire.Offline, 0)

		t.Log("a message goes once to each node that has members, and to each member")
		bob.Joins("lobby")
		carol.Joins("lobby")
		dave.Joins("lobby", "other")
		sent := testcluster.Hops(n1)
		r := alice.SendsTo(client.ToGroup("lobby"), "hello", wire.AckOwner, wire.Delivered, 3)
		if got := testcluster.Hops(n1) - sent; got != 2 {
			t.Errorf("%d forwarded, want one for each of two nodes", got)
		}
		for _, u := range []*testcluster.User{bob, carol, dave} {
			m := u.Hears("hello")
			if m.From != "alice" || m.Kind != wire.ToGroup || m.Group != "lobby" || m.ID != r.ID {
				t.Errorf("%v got %+v, sent as %v", u.ID(), m, r.ID)
			}
		}

		t.Log("members reach themselves, on this node and on others")
		alice.Joins("lobby")
		alice.SendsTo(client.ToGroup("lobby"), "me too", wire.AckNone, wire.None, 0)
		for _, u := range []*testcluster.User{alice, bob, carol, dave} {
			u.Hears("me too")
		}

		t.Log("acknowledgement by the clients themselves")
		done := make(chan client.Result, 1)
		if _, err := alice.SendToAsync(client.ToGroup("lobby"), []byte("ack me"), wire.AckClient, wire.MaxTimeout, func(r client.Result) { done <- r }); err != nil {
			t.Fatal(err)
		}
		for _, u := range []*testcluster.User{alice, bob, carol, dave} {
			u.Hears("ack me")
		}
		if r := <-done; r.Code != wire.Delivered || r.Count != 4 {
			t.Errorf("%+v", r)
		}

		t.Log("direct messages and group messages do not disturb each other")
		for i := range 20 {
			alice.Sends("bob", fmt.Sprintf("direct %d", i), wire.AckOwner, wire.Delivered, patience)
			alice.SendsTo(client.ToGroup("lobby"), fmt.Sprintf("group %d", i), wire.AckOwner, wire.Delivered, 4)
			bob.Hears(fmt.Sprintf("direct %d", i))
			bob.Hears(fmt.Sprintf("group %d", i))
		}

		t.Log("groups in the API")
		ops := n3.Parts()
		page, err := ops.Groups(c.Ctx, admin.GroupQuery{Limit: 1})
		if err != nil || len(page.Groups) != 1 || page.Next != "lobby" || page.Groups[0].Members != 4 ||
			!slices.Equal(page.Groups[0].Nodes, []string{"n1", "n2", "n3"}) {
			t.Errorf("groups: %+v, %v", page, err)
		}
		page, err = ops.Groups(c.Ctx, admin.GroupQuery{Limit: 10, Cursor: page.Next})
		if err != nil || len(page.Groups) != 1 || page.Groups[0].Group != "other" || page.Next != "" {
			t.Errorf("groups: %+v, %v", page, err)
		}
		topic := wire.Topic{Kind: wire.TopicGroup, Name: "lobby"}
		var members []string
		for cursor, i := "", 0; i == 0 || cursor != ""; i++ {
			m, err := ops.GroupMembers(c.Ctx, topic, admin.GroupQuery{Limit: 3, Cursor: cursor})
			if err != nil || m.Count != 4 || len(m.Errors) != 0 || i > 1 {
				t.Fatalf("members: %+v, %v", m, err)
			}
			for _, v := range m.Members {
				members = append(members, v.Client+"@"+v.Node)
			}
			cursor = m.Next
		}
		if !slices.Equal(members, []string{"alice@n1", "bob@n2", "carol@n2", "dave@n3"}) {
			t.Errorf("members: %v", members)
		}
		res, err := ops.SendMessage(c.Ctx, api.Message{
			Kind: wire.ToGroup, To: wire.ClientID{ID: "lobby"}, ID: wire.MessageID{Instance: wire.NewID(), Counter: 1},
			Ack: wire.AckOwner, Timeout: patience, Payload: []byte("from ops"),
		}, false, nil)
		if err != nil || res.Code != wire.Delivered || res.Count != 4 {
			t.Errorf("API send: %+v, %v", res, err)
		}

		t.Log("a member that leaves gets no more messages, and an empty node leaves the table after a while")
		dave.Leaves("lobby")
		alice.SendsTo(client.ToGroup("lobby"), "without dave", wire.AckOwner, wire.Delivered, 3)
		carol.HangUp()
		c.Until("carol is out", func() error {
			if n := n2.Parts().Routed.Topics.Count(topic); n != 1 {
				return fmt.Errorf("%d members on n2", n)
			}
			return nil
		})
		c.Until("n3 is out", func() error {
			if h := n1.Parts().Table.Holders(topic, nil); len(h) != 2 {
				return fmt.Errorf("%v", h)
			}
			return nil
		})

		t.Log("a group that is closed")
		closed := make(chan string, 10)
		cfg, eve := testcluster.DialConfig("eve", n3)
		cfg.Groups = []string{"lobby"}
		cfg.OnLeft = func(group string, why *wire.Error) { closed <- fmt.Sprintf("%s %v %s", group, why.Code, why.Text) }
		if err := c.TryDial(cfg, eve); err != nil {
			t.Fatal(err)
		}
		alice.SendsTo(client.ToGroup("lobby"), "with eve", wire.AckOwner, wire.Delivered, 3)
		end, err := ops.CloseGroup(c.Ctx, topic, "party is over")
		if err != nil || end.Count != 3 || len(end.Errors) != 0 {
			t.Errorf("close: %+v, %v", end, err)
		}
		if got := <-closed; got != "lobby group_closed party is over" {
			t.Errorf("eve got %q", got)
		}
		c.Until("bob knows", func() error {
			if g := bob.Groups(); len(g) != 0 {
				return fmt.Errorf("%v", g)
			}
			return nil
		})
		alice.SendsTo(client.ToGroup("lobby"), "anybody?", wire.AckOwner, wire.Offline, 0)
		bob.Joins("lobby")
		alice.SendsTo(client.ToGroup("lobby"), "again", wire.AckOwner, wire.Delivered, 1)
	})
}

func TestBroadcast(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three()
		alice, bob, bot := c.Dial("alice", n1), c.Dial("bob", n2), c.Dial("bot-1", n3)
		cfg, other := testcluster.DialConfig("stranger", n3)
		cfg.Tenant = "acme"
		if err := c.TryDial(cfg, other); err != nil {
			t.Fatal(err)
		}
		alice.SendsTo(client.ToAll(), "all", wire.AckOwner, wire.Delivered, 3)
		alice.SendsTo(client.ToOthers(), "others", wire.AckOwner, wire.Delivered, 2)
		alice.SendsTo(client.ToPrefix("bo"), "prefix", wire.AckOwner, wire.Delivered, 2)
		alice.SendsTo(client.ToPrefix("bot-"), "bots", wire.AckOwner, wire.Delivered, 1)
		alice.SendsTo(client.ToPrefix("zzz"), "nobody", wire.AckOwner, wire.Offline, 0)
		for u, want := range map[*testcluster.User][]string{alice: {"all"}, bob: {"all", "others", "prefix"}, bot: {"all", "others", "prefix", "bots"}} {
			got := map[string]wire.Kind{}
			for range want { // messages to different addresses have no common order
				ctx, cancel := context.WithTimeout(c.Ctx, patience)
				m, err := u.Receive(ctx)
				cancel()
				if err != nil {
					t.Fatal(err)
				}
				got[string(m.Payload)] = m.Kind
			}
			for _, w := range want {
				if _, ok := got[w]; !ok {
					t.Errorf("%v did not get %s, only %v", u.ID(), w, got)
				}
			}
		}
		other.SendsTo(client.ToAll(), "acme", wire.AckOwner, wire.Delivered, 1)
		other.Hears("acme")
	})
}

// TestOthersOfTheAPI sends to all others through the API. The clients named in From get no copy, on
// whichever node they are. From may name a user.
func TestOthersOfTheAPI(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three()
		c.Dial("alice", n1)
		c.Dial("bob", n2)
		c.Dial("bob/phone", n1)
		c.Dial("api", n3)
		for from, want := range map[string]uint32{"alice": 3, "bob": 2, "bob/phone": 3, "": 4, "api": 3} {
			m := api.Message{
				From: from, Kind: wire.ToOthers, Payload: []byte("api's"), Ack: wire.AckOwner,
				Timeout: patience, ID: wire.MessageID{Instance: wire.NewID(), Counter: 1},
			}
			if r, err := n3.Parts().SendMessage(c.Ctx, m, false, nil); err != nil || r.Code != wire.Delivered || r.Count != want {
				t.Errorf("to others than %q: %+v %v, want %d", from, r, err, want)
			}
		}
	})
}

func TestUserDevices(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three()
		bob := c.Dial("bob", n1)
		bob.SendsTo(client.ToUser("alice"), "x", wire.AckOwner, wire.Offline, 0)
		bob.Sends("alice", "x", wire.AckOwner, wire.Offline, patience)
		phone, web := c.Dial("alice/phone", n2), c.Dial("alice/web", n3)

		t.Log("the id of a user reaches all devices, also for a sender that has just logged in")
		bob.SendsTo(client.ToClient("alice"), "one", wire.AckOwner, wire.Delivered, 2)
		bob.SendsTo(client.ToUser("alice"), "two", wire.AckOwner, wire.Delivered, 2)
		for _, u := range []*testcluster.User{phone, web} {
			u.Hears("one")
			u.Hears("two")
		}
		plain := c.Dial("alice", n1)
		bob.SendsTo(client.ToClient("alice"), "three", wire.AckOwner, wire.Delivered, 3)
		for _, u := range []*testcluster.User{phone, web, plain} {
			u.Hears("three")
		}
		bob.Sends("alice/phone", "just you", wire.AckOwner, wire.Delivered, patience)
		phone.Hears("just you")

		r, err := n2.Parts().Route(c.Ctx, api.RouteQuery{Client: wire.ClientID{ID: "alice"}, Consistency: admin.Linearizable})
		if err != nil || !r.Found || len(r.Devices) != 2 || r.Devices[0].Client != "alice/phone" || r.Devices[1].Node != "n3" {
			t.Errorf("route: %+v, %v", r, err)
		}

		t.Log("a device that has left is not counted")
		web.HangUp()
		c.AwaitNoRoute(n1, "alice/web")
		bob.SendsTo(client.ToUser("alice"), "four", wire.AckOwner, wire.Delivered, 2)
		phone.Hears("four")
		plain.Hears("four")
	})
}

// TestGroupOrderWhileMembersMove moves members between nodes. Each member still gets each sender's
// messages in order and none twice, and stays a member.
func TestGroupOrderWhileMembersMove(t *testing.T) {
	c := testcluster.Parallel(t)
	n1, n2, n3 := c.Three()
	nodes := []*node.Node{n1, n2, n3}
	const senders, movers = 3, 4
	type seen struct {
		mu   sync.Mutex
		last [senders]int
		n    int
	}
	var members [movers]seen
	var users [movers]*testcluster.User
	for i := range movers {
		cfg, u := testcluster.DialConfig(fmt.Sprintf("m%d", i), nodes...)
		cfg.Groups = []string{"g"}
		cfg.OnMessage = func(m client.Message) {
			var from, k int
			if _, err := fmt.Sscanf(string(m.Payload), "%d.%d", &from, &k); err != nil {
				t.Errorf("%q", m.Payload)
				return
			}
			s := &members[i]
			s.mu.Lock()
			defer s.mu.Unlock()
			if k <= s.last[from] {
				t.Errorf("m%d: %d of sender %d after %d", i, k, from, s.last[from])
			}
			s.last[from] = k
			s.n++
		}
		if err := c.TryDial(cfg, u); err != nil {
			t.Fatal(err)
		}
		users[i] = u
	}
	var stop atomic.Bool
	var wg sync.WaitGroup
	var sent [senders]int
	for i := range senders {
		u := c.Dial(fmt.Sprintf("s%d", i), nodes[i])
		wg.Go(func() {
			for k := 1; !stop.Load(); k++ {
				ack := wire.AckOwner
				if k%3 != 0 {
					ack = wire.AckNone
				}
				if r, err := u.SendTo(c.Ctx, client.ToGroup("g"), fmt.Appendf(nil, "%d.%d", i, k), client.WithAck(ack),
					client.WithTimeout(wire.MaxTimeout)); err != nil && r.Code != wire.Offline && r.Code != wire.Timeout && r.Code != wire.Unknown {
					t.Errorf("sender %d: %v", i, err)
				}
				sent[i] = k
			}
		})
	}
	for round := range 12 {
		u := users[round%movers]
		st := u.State()
		moveFrom(c, u, st.Node, nodes)
	}
	stop.Store(true)
	wg.Wait()
	last := c.Dial("last", n1)
	last.SendsTo(client.ToGroup("g"), "0.999999999", wire.AckOwner, wire.Delivered, movers)
	for i := range members {
		c.Until(fmt.Sprintf("m%d has the last one", i), func() error {
			members[i].mu.Lock()
			defer members[i].mu.Unlock()
			if members[i].last[0] != 999999999 || members[i].n == 0 {
				return fmt.Errorf("last %v of %d", members[i].last, members[i].n)
			}
			return nil
		})
		t.Logf("m%d got %d of %v", i, members[i].n, sent)
	}
}

// moveFrom makes a client's node send the client elsewhere, and waits until the client has moved.
func moveFrom(c *testcluster.Cluster, u *testcluster.User, from string, nodes []*node.Node) {
	c.T.Helper()
	for _, n := range nodes {
		if n.Name() != from {
			continue
		}
		l := n.Parts().Owner.Current()
		s := l.Current(u.ID())
		if s == nil {
			c.T.Fatalf("%v is not on %s", u.ID(), from)
		}
		s.Close(wire.Draining, "move on")
	}
	u.Sees("another node", func(s client.State) bool { return s.Kind == client.Connected && s.Epoch > 0 && s.Node != from })
}

func TestGroupLimitsAndReconnect(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1 := c.Found("n1", testcluster.KeepLease)
		r := c.RawLogin(n1, "raw", 1, 1)
		r.Want(wire.TypeWelcome)
		for i := range wire.MaxGroups {
			r.Write(&wire.Frame{Type: wire.TypeJoin, To: fmt.Sprintf("g%d", i), ID: uint64(i + 1)})
		}
		for range wire.MaxGroups {
			if f := r.Want(wire.TypeResult); f.Code != wire.Joined {
				t.Fatalf("%+v", f)
			}
		}
		r.Write(&wire.Frame{Type: wire.TypeJoin, To: "one more", ID: 5000})
		if f := r.Want(wire.TypeResult); f.Code != wire.Refused || f.ID != 5000 {
			t.Fatalf("%+v", f)
		}
		r.Write(&wire.Frame{Type: wire.TypeJoin, To: "g1", ID: 5001}) // again
		if f := r.Want(wire.TypeResult); f.Code != wire.Joined {
			t.Fatalf("%+v", f)
		}
		r.Write(&wire.Frame{Type: wire.TypeLeave, To: "g1", ID: 5002})
		if f := r.Want(wire.TypeResult); f.Code != wire.Left {
			t.Fatalf("%+v", f)
		}
		l := n1.Parts().Owner.Current()
		if st := n1.Parts().Routed.Topics.Stats(); st.Memberships != wire.MaxGroups-1 {
			t.Errorf("%+v", st)
		}
		_ = r.Conn.Close()
		c.Until("nothing is left", func() error {
			if st := n1.Parts().Routed.Topics.Stats(); st.Memberships != 0 || st.Topics != 0 {
				return fmt.Errorf("%+v", st)
			}
			return nil
		})

		t.Log("more groups than fit into a login are all joined again")
		u := c.Dial("many", n1)
		var names []string
		for i := range 100 {
			names = append(names, fmt.Sprintf("many-%d", i))
		}
		u.Joins(names...)
		l.Current(u.ID()).Close(wire.IdleTimeout, "again")
		u.Sees("the reconnect", func(s client.State) bool { return s.Kind == client.Connected && s.Epoch > 2 })
		u.Joins(names...)
		alice := c.Dial("alice", n1)
		for _, g := range names {
			alice.SendsTo(client.ToGroup(g), g, wire.AckOwner, wire.Delivered, 1)
		}
	})
}
