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
	"imroute/node/auth"
	"imroute/node/client"
	"imroute/node/datadir"
	"imroute/node/internal/api"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/raftfsm"
	"imroute/testdata/kit/wait"
)

// alone waits until the node at no longer leads.
func alone(c *testcluster.Cluster, at *node.Node) {
	c.T.Helper()
	c.Until("no leader", func() error {
		if at.Parts().Store.IsLeader() {
			return errors.New("still leads")
		}
		return nil
	})
}

func TestDrain(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, _ := c.Three()
		alice := c.Dial("alice", n2)
		bob := c.Dial("bob", n1, n2)
		if _, err := n2.Parts().DrainNode(c.Ctx, "n1", admin.DrainRequest{}); err != nil {
			t.Fatal(err)
		}
		bob.Sees("another node", testcluster.ConnectedElsewhere(n1))
		alice.Sends("bob", "there", wire.AckOwner, wire.Delivered, patience)
		bob.Hears("there")
		c.Until("n1 is empty", func() error {
			if got := n1.Parts().Gateway.Count(); got != 0 {
				return fmt.Errorf("%d sessions", got)
			}
			return nil
		})
		cfg, u := testcluster.DialConfig("carol", n1)
		cfg.DisableReconnect = true
		if r := n1.Parts().Ready(); r.Ready {
			t.Error("ready while draining")
		}
		if f := c.RawLogin(n1, "carol", 9, 1).Want(wire.TypeKick); f.Code != wire.Draining || len(f.Addrs) != 2 {
			t.Errorf("login while draining: told %v, alternatives %v", f.Code, f.Addrs)
		}
		t.Log("a drain outlives a restart, and ends when it is cancelled")
		c.Stop(n1)
		n1, err := c.Open(c.Config("n1"))
		if err != nil {
			t.Fatal(err)
		}
		c.AwaitState(n2, n1.ID(), raftfsm.Draining)
		if _, err := n2.Parts().DrainNode(c.Ctx, "n1", admin.DrainRequest{Cancel: true}); err != nil {
			t.Fatal(err)
		}
		c.AwaitState(n1, n1.ID(), raftfsm.Up)
		c.AwaitReady(n1)
		cfg.Addrs = []string{n1.Addrs().ClientTCP}
		cfg.DisableReconnect = false
		if err := c.TryDial(cfg, u); err != nil {
			t.Errorf("login after the drain was cancelled: %v", err)
		}
	})
}

func TestAdmission(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1 := c.Found("n1")
		other := c.Found("x1")

		bad := c.Joining("n2", n1)
		bad.Token = c.Token(other)
		if _, err := c.Open(bad); testcluster.IsError(err, "another cluster") != nil {
			t.Errorf("token of another cluster: %v", err)
		}
		good := c.Joining("n2", n1)
		bad = good
		bad.Token = good.Token[:len(good.Token)-1] + map[bool]string{true: "a", false: "b"}[good.Token[len(good.Token)-1] != 'a']
		if _, err := c.Open(bad); err == nil {
			t.Error("a changed token was accepted")
		}
		tokens, err := n1.Parts().Tokens(c.Ctx)
		if err != nil || len(tokens) != 2 {
			t.Errorf("tokens: %+v, %v", tokens, err)
		}
		for _, tok := range tokens {
			if err := n1.Parts().RevokeToken(c.Ctx, tok.ID); err != nil {
				t.Error(err)
			}
		}
		if _, err := c.Open(good); testcluster.IsError(err, "imctl cluster token create") != nil {
			t.Errorf("revoked token: %v", err)
		}
		expired, err := n1.Parts().CreateToken(c.Ctx, api.NewJoinToken{TTL: -time.Minute, Uses: 1})
		if err != nil {
			t.Fatal(err)
		}
		bad.Token = expired.Token
		if _, err := c.Open(bad); testcluster.IsError(err, "expired") != nil {
			t.Errorf("expired token: %v", err)
		}
		if _, err := c.Open(c.Config("n2")); testcluster.IsError(err, "--bootstrap", "--join") != nil {
			t.Errorf("new folder without flags: %v", err)
		}
		taken := c.Joining("n2", n1)
		taken.Name = "n1"
		if _, err := c.Open(taken); testcluster.IsError(err, "n1") != nil {
			t.Errorf("a name that is taken: %v", err)
		}

		t.Log("a repeated join is harmless")
		n2 := c.Join("n2", n1)
		c.Stop(n2)
		n2 = c.StartNode(c.Joining("n2", n1))

		t.Log("a folder and a name belong to one process")
		second := c.Config("n2")
		if _, err := c.Open(second); err == nil {
			t.Error("a second node started on the same folder")
		}
		c.Stop(n2)
		renamed := c.Config("n2")
		renamed.Name = "n9"
		if _, err := c.Open(renamed); testcluster.IsError(err, "n9", "n2") != nil {
			t.Errorf("another name: %v", err)
		}
		t.Log("a failed start leaves nothing behind")
		c.StartNode(c.Config("n2"))
	})
}

func TestClientTokens(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		secure := func(cfg *node.Config) { cfg.Dev = false }
		n1 := c.Found("n1", secure)
		cfg2 := c.Joining("n2", n1)
		secure(&cfg2)
		n2 := c.StartNode(cfg2)
		if own, other := n1.Parts().Secrets.Secrets(), n2.Parts().Secrets.Secrets(); own.AdminToken == other.AdminToken || own.ClientKeys == other.ClientKeys {
			t.Error("two nodes have the same secrets")
		}
		if !n2.Parts().CheckToken(n1.Parts().Secrets.Secrets().AdminToken) || n2.Parts().CheckToken("ima1-x") {
			t.Error("a node does not accept the operators' token of another one, or accepts any")
		}
		token := func(at *node.Node, id string) string {
			tok, err := at.Parts().ClientToken(c.Ctx, wire.ClientID{ID: id}, time.Minute, auth.Lists{})
			if err != nil {
				t.Fatal(err)
			}
			return tok.Token
		}
		cfg, alice := testcluster.DialConfig("alice", n1)
		if e, ok := errors.AsType[*wire.Error](c.TryDial(cfg, alice)); !ok || e.Code != wire.BadToken {
			t.Errorf("login without a token: %v", e)
		}
		cfg.Token = token(n2, "bob")
		if e, ok := errors.AsType[*wire.Error](c.TryDial(cfg, alice)); !ok || e.Code != wire.BadToken {
			t.Errorf("login with another's token: %v", e)
		}
		cfg.Token = token(n2, "alice") // signed by one node, checked by the other
		if err := c.TryDial(cfg, alice); err != nil {
			t.Fatal(err)
		}
		cfg, bob := testcluster.DialConfig("bob", n2)
		cfg.Token = token(n1, "bob")
		if err := c.TryDial(cfg, bob); err != nil {
			t.Fatal(err)
		}
		alice.Sends("bob", "secret", wire.AckOwner, wire.Delivered, patience)
		bob.Hears("secret")
	})
}

// TestIssuedTokens sets a required issuer and audience. Tokens that the cluster signs are valid on
// every node.
func TestIssuedTokens(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		secure := func(cfg *node.Config) {
			cfg.Dev, cfg.ClientIssuer, cfg.ClientAudience = false, "https://login.example.com", "chat"
		}
		n1 := c.Found("n1", secure)
		cfg2 := c.Joining("n2", n1)
		secure(&cfg2)
		n2 := c.StartNode(cfg2)
		login := func(at *node.Node, token string) error {
			cfg, u := testcluster.DialConfig("alice", at)
			cfg.Token = token
			return c.TryDial(cfg, u)
		}
		tok, err := n1.Parts().ClientToken(c.Ctx, wire.ClientID{ID: "alice"}, time.Minute, auth.Lists{})
		if err != nil {
			t.Fatal(err)
		}
		if err := login(n2, tok.Token); err != nil {
			t.Errorf("a token of the cluster's: %v", err)
		}
		keys, err := auth.ParseKeys([]byte(n1.Parts().Secrets.Secrets().ClientKeys))
		if err != nil {
			t.Fatal(err)
		}
		for _, x := range []struct {
			issued auth.Issued
			want   string
		}{
			{auth.Issued{}, "issuer (iss)"},
			{auth.Issued{Issuer: "https://login.example.com", Audience: "shop"}, "audience (aud)"},
		} {
			token, err := auth.Sign(keys[0], auth.Token{
				Client: wire.ClientID{ID: "alice"}, Issued: x.issued, Begins: time.Now(), TTL: time.Minute,
			})
			if err != nil {
				t.Fatal(err)
			}
			if e, ok := errors.AsType[*wire.Error](login(n2, token)); !ok || e.Code != wire.BadToken || !strings.Contains(e.Text, x.want) {
				t.Errorf("%+v: %v, want %s", x.issued, e, x.want)
			}
		}
	})
}

// TestTokenForOneID checks a token that allows sending to one id. Messages reach that id and none
// of the user's devices, from every node. The outcome says so.
func TestTokenForOneID(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		secure := func(cfg *node.Config) { cfg.Dev = false }
		n1 := c.Found("n1", secure)
		cfg2 := c.Joining("n2", n1)
		secure(&cfg2)
		n2 := c.StartNode(cfg2)
		login := func(id string, at *node.Node, send ...string) *testcluster.User {
			g := auth.Lists{}
			if send != nil {
				g.Send = &send
			}
			tok, err := at.Parts().ClientToken(c.Ctx, wire.ClientID{ID: id}, time.Minute, g)
			if err != nil {
				t.Fatal(err)
			}
			cfg, u := testcluster.DialConfig(id, at)
			cfg.Token = tok.Token
			if err := c.TryDial(cfg, u); err != nil {
				t.Fatal(err)
			}
			return u
		}
		phone := login("dora/phone", n1)
		near, far := login("near", n1, "client:dora"), login("far", n2, "client:dora")
		every := login("every", n2, "user:dora")
		for _, u := range []*testcluster.User{near, far} {
			u.Sends("dora/phone", "by name", wire.AckOwner, wire.Forbidden, patience)
			u.Sends("dora", "nobody is there", wire.AckOwner, wire.Offline, patience)
		}
		every.Sends("dora", "1", wire.AckOwner, wire.Delivered, patience)
		phone.Hears("1")
		dora := login("dora", n2)
		for i, u := range []*testcluster.User{near, far} {
			what := fmt.Sprint("to dora ", i)
			if r := u.Sends("dora", what, wire.AckOwner, wire.Delivered, patience); r.Count > 1 {
				t.Errorf("%d devices reached", r.Count)
			}
			dora.Hears(what)
		}
		every.SendsTo(client.ToUser("dora"), "2", wire.AckOwner, wire.Delivered, 2)
		phone.Hears("2") // no message came in between
		dora.Hears("2")
	})
}

// Tables stay equal during logins, takeovers and changes of the leader.
func TestVerifyUnderLoad(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three()
		nodes := []*node.Node{n1, n2, n3}
		bob := c.Dial("bob", n1, n2, n3)
		var work sync.WaitGroup
		for i := range 6 {
			work.Go(func() {
				for j := range 8 {
					// shared ids: the clients replace each other
					cfg, u := testcluster.DialConfig(fmt.Sprintf("u%d", (i+j)%4), nodes[(i+j)%3])
					cfg.DisableReconnect = true
					if err := c.TryDial(cfg, u); err != nil {
						if e, ok := errors.AsType[*wire.Error](err); !ok || e.Code != wire.Replaced {
							t.Errorf("login: %v", err)
						}
						continue
					}
					ctx, cancel := context.WithTimeout(c.Ctx, patience)
					if r, err := u.Send(ctx, "bob", []byte("x")); err != nil && u.Err() == nil {
						t.Errorf("send: %v, %v", r.Code, err)
					}
					cancel()
					u.HangUp()
				}
			})
		}
		heard := make(chan int)
		listen, enough := context.WithCancel(c.Ctx)
		go func() {
			n := 0
			for ; ; n++ {
				if _, err := bob.Receive(listen); err != nil {
					break
				}
			}
			heard <- n
		}()
		for i := range 3 {
			c.Verify(nodes[i])
			c.Until("the leadership to be transferred", func() error {
				_, err := nodes[i].Parts().TransferLeadership(c.Ctx, nodes[(i+1)%3].Name())
				return err
			})
		}
		work.Wait()
		c.Verify(n1)
		enough()
		if n := <-heard; n == 0 {
			t.Error("bob heard nothing")
		}
		for i := range 4 { // everybody hung up
			c.AwaitNoRoute(nodes[i%3], fmt.Sprintf("u%d", i))
		}
	})
}

// A node that stops because of an untrusted disk or table reports its end. So nobody waits for its
// lease, which lasts longer here than the test.
func TestFailStopSaysDown(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three(testcluster.KeepLease)
		leader := c.Leader(n1, n2, n3)
		failing := n2
		if leader == n2 {
			failing = n3
		}
		bob, alice := c.Dial("bob", failing, leader), c.Dial("alice", leader)
		why := errors.New("the disk is gone")
		_ = failing.Parts().Member.Fail(why)
		if err := failing.Wait(); !errors.Is(err, why) {
			t.Errorf("the node stopped for %v", err)
		}
		c.Stop(failing)
		c.AwaitState(leader, failing.ID(), raftfsm.Down)
		bob.Sees("its new session", testcluster.ConnectedElsewhere(failing))
		alice.Sends("bob", "you are back", wire.AckOwner, wire.Delivered, patience)
		bob.Hears("you are back")
	})
}

// A drain that is cancelled just before a leaving node removes itself gives that node its vote back.
func TestLeaveCancelledAtTheEnd(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, _, n3 := c.Three()
		votes := func() bool {
			ids, err := n3.Parts().Store.Voters()
			return err == nil && slices.Contains(ids, n3.ID())
		}
		cancelled := make(chan struct{})
		cancel := sync.OnceFunc(func() {
			defer close(cancelled)
			if _, err := n3.Parts().DrainNode(c.Ctx, "n3", admin.DrainRequest{Cancel: true}); err != nil {
				t.Error(err)
			}
		})
		n3.Parts().Member.DelayLeave = func() bool { // the last question before the removal
			if !votes() {
				cancel()
			}
			return false
		}
		if _, err := n3.Parts().LeaveNode(c.Ctx, "n3", false); err != nil {
			t.Fatal(err)
		}
		<-cancelled
		c.Until("n3 votes again", func() error {
			if node, _ := n1.Parts().Table.Node(n3.ID()); !votes() {
				return fmt.Errorf("its role is %v", node.Role)
			}
			return nil
		})
	})
}

// A node that is restarted while it leaves continues to leave, unless an operator took it back.
func TestLeaveGoesOn(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three()
		asked := func(n *node.Node) {
			t.Helper()
			if _, err := n1.Parts().DrainNode(c.Ctx, n.Name(), admin.DrainRequest{}); err != nil {
				t.Fatal(err)
			}
			c.AwaitState(n, n.ID(), raftfsm.Draining)
			if err := n.Parts().Dir.SetLeaving(datadir.DrainAgreed); err != nil { // as leave does
				t.Fatal(err)
			}
			c.Stop(n)
		}
		asked(n2)
		if _, err := n1.Parts().DrainNode(c.Ctx, "n2", admin.DrainRequest{Cancel: true}); err != nil {
			t.Fatal(err)
		}
		n2 = c.StartNode(c.Config("n2"))
		c.AwaitReady(n2)
		c.Dial("bob", n2)
		if was, err := n2.Parts().Dir.Leaving(); was != datadir.Stays || err != nil {
			t.Errorf("n2 would leave at the next drain: %s, %v", was, err)
		}
		// the node ends before the cluster agrees on its drain
		if err := n3.Parts().Dir.SetLeaving(datadir.AskedLeave); err != nil {
			t.Fatal(err)
		}
		c.Stop(n3)
		n3 = c.StartNode(c.Config("n3"))
		if err := n3.Wait(); err != nil {
			t.Errorf("n3 ended with %v", err)
		}
		c.Stop(n3)
		c.Until("n3 is out", func() error {
			if nodes := n1.Parts().Table.Nodes(); len(nodes) != 2 {
				return fmt.Errorf("%d nodes", len(nodes))
			}
			return nil
		})
	})
}

// This is the example in docs/develop/contributing.md.
func TestMessageAfterStop(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three() // returns when all three vote
		alice, bob := c.Dial("alice", n2), c.Dial("bob", n1, n3)
		c.Stop(n1)
		bob.Sees("another node", testcluster.ConnectedElsewhere(n1))
		alice.Sends("bob", "hi", wire.AckOwner, wire.Delivered, wait.Patience)
		bob.Hears("hi")
	})
}
