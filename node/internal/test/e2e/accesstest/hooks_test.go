package accesstest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/internal/test/kit/testcluster"
)

// withHooks founds a cluster of one node.
func withHooks(c *testcluster.Cluster, hooks node.Hooks, change ...func(*node.Config)) *node.Node {
	hooks.Timeout = 20 * time.Second
	return c.Found("n1", append(change, testcluster.KeepLease, func(cfg *node.Config) { cfg.Hooks = hooks })...)
}

// decided reports whether a node's metrics count so many messages with a result of the hook.
func decided(c *testcluster.Cluster, n *node.Node, result string, want int) bool {
	r, err := c.HTTP().Get("http://" + n.Addrs().Admin + "/metrics")
	c.Must(err)
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	c.Must(err)
	return bytes.Contains(text, fmt.Appendf(nil, "imroute_hook_messages_total{result=%q} %d\n", result, want))
}

func wantRefusal(t *testing.T, err error, code wire.Code, text string) {
	t.Helper()
	if why, ok := errors.AsType[*wire.Error](err); !ok || why.Code != code || !strings.Contains(why.Text, text) {
		t.Fatalf("got %v, want %v with %q", err, code, text)
	}
}

func TestHookDecidesOnMessages(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		seen := make(chan node.PendingMessage, 10)
		n := withHooks(c, node.Hooks{Kinds: []string{"user", "group"}, BeforeMessage: func(_ context.Context, m *node.PendingMessage) error {
			seen <- *m
			switch string(m.Payload) {
			case "spam":
				return node.Refusal("no spam, please")
			case "darn":
				m.Payload = []byte("d***")
			}
			return nil
		}})
		alice, bob := c.Dial("alice/phone", n), c.Dial("bob", n)
		if err := bob.Join(c.Ctx, "lobby"); err != nil {
			t.Fatal(err)
		}
		for _, to := range []client.Address{client.ToClient("bob"), client.ToUser("bob"), client.ToGroup("lobby")} {
			for _, opts := range [][]client.SendOption{nil, {client.Keep()}, {client.KeepOnce(fmt.Sprint(to))}} {
				opts = append(opts, client.WithTimeout(wire.MaxTimeout))
				_, err := alice.SendTo(c.Ctx, to, []byte("spam"), opts...)
				wantRefusal(t, err, wire.Forbidden, "no spam, please")
				<-seen
				if _, err := alice.SendTo(c.Ctx, to, []byte("darn"), opts...); err != nil {
					t.Fatal(err)
				}
				asked, got := <-seen, bob.Hears("d***")
				if asked.ID != got.ID || asked.From.ID != "alice/phone" || asked.To != to.Name() || asked.Keep != (got.Seq != 0) {
					t.Errorf("the hook saw %+v, and bob %+v", asked, got)
				}
			}
		}
		if _, err := alice.SendTo(c.Ctx, client.ToPrefix("bob"), []byte("spam"), client.WithTimeout(wire.MaxTimeout)); err != nil {
			t.Fatalf("a kind that was not chosen: %v", err)
		}
		bob.Hears("spam")
		if !decided(c, n, "refused", 9) || !decided(c, n, "changed", 9) || len(seen) != 0 {
			t.Errorf("want 9 refused and 9 changed in the metrics, and no more calls; there are %d", len(seen))
		}
	})
}

// TestHookKeepsOrder: decisions end in any order, and only every other message needs one. The store
// would refuse a message that another one has overtaken.
func TestHookKeepsOrder(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n := withHooks(c, node.Hooks{Kinds: []string{"group"}, BeforeMessage: func(_ context.Context, m *node.PendingMessage) error {
			time.Sleep(time.Duration(rand.New(rand.NewPCG(1, m.ID.Counter)).IntN(5000)) * time.Microsecond)
			return nil
		}})
		alice, bob := c.Dial("alice", n), c.Dial("bob", n)
		if err := bob.Join(c.Ctx, "lobby"); err != nil {
			t.Fatal(err)
		}
		const count = 200
		results := make(chan client.Result, count)
		for i := range count {
			to := []client.Address{client.ToGroup("lobby"), client.ToClient("bob")}[i%2]
			_, err := alice.SendToAsync(to, fmt.Append(nil, i), wire.AckOwner, wire.MaxTimeout, func(r client.Result) { results <- r }, client.Keep())
			if err != nil {
				t.Fatal(err)
			}
		}
		for i := range count {
			if r := <-results; r.Code != wire.Stored {
				t.Fatalf("%+v", r)
			}
			bob.Hears(fmt.Sprint(i))
		}
	})
}

func TestHookAndRepeats(t *testing.T) {
	testcluster.EachStore(t, func(t *testing.T, c *testcluster.Cluster, store func(*node.Config)) {
		var verdict atomic.Pointer[error]
		verdict.Store(new(error))
		n := withHooks(c, node.Hooks{BeforeMessage: func(context.Context, *node.PendingMessage) error { return *verdict.Load() }}, store)
		alice, bob := c.Dial("alice", n), client.ToClient("bob")
		first := alice.Stores(bob, "one", client.KeepOnce("a"))
		for code, err := range map[wire.Code]error{wire.Forbidden: node.Refusal("no"), wire.Unavailable: errors.New("down")} {
			verdict.Store(&err)
			if again := alice.Stores(bob, "one", client.KeepOnce("a")); again.Seq != first.Seq {
				t.Errorf("the repeat has number %d, and the message %d", again.Seq, first.Seq)
			}
			_, err := alice.SendTo(c.Ctx, bob, []byte("two"), client.KeepOnce("b"), client.WithTimeout(wire.MaxTimeout))
			wantRefusal(t, err, code, "")
		}
		verdict.Store(new(error))
		if r := alice.Stores(bob, "two", client.KeepOnce("b")); r.Seq != first.Seq+1 || r.At != first.At+1 {
			t.Errorf("a refusal has left a trace: %+v follows %+v", r, first)
		}
	})
}

// TestSlowHook: pings and acks pass a message that waits. The message still leaves if its sender
// hangs up meanwhile.
func TestSlowHook(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		asked, answer := make(chan struct{}), make(chan struct{})
		n := withHooks(c, node.Hooks{BeforeMessage: func(_ context.Context, m *node.PendingMessage) error {
			if m.From.ID == "alice" {
				close(asked)
				<-answer
			}
			return nil
		}})
		bob, alice := c.Dial("bob", n), c.RawLogin(n, "alice", 1, 1)
		alice.Want(wire.TypeWelcome)
		alice.Write(&wire.Frame{Type: wire.TypeSend, To: "bob", ID: 1, TimeoutMS: 50_000, Payload: []byte("slow")})
		<-asked
		alice.Write(&wire.Frame{Type: wire.TypePing})
		alice.Want(wire.TypePong)

		result := make(chan client.Result, 1)
		if _, err := bob.SendAsync("alice", []byte("hi"), wire.AckClient, wire.MaxTimeout, func(r client.Result) { result <- r }); err != nil {
			t.Fatal(err)
		}
		m := alice.Want(wire.TypeDeliver)
		alice.Write(&wire.Frame{Type: wire.TypeAck, Instance: m.Instance, ID: m.ID})
		if r := <-result; r.Code != wire.Delivered {
			t.Fatalf("%+v", r)
		}

		alice.Write(&wire.Frame{Type: wire.TypeBye})
		close(answer)
		bob.Hears("slow")
	})
}

// TestKickDropsWaitingMessages: what waits for the hook is not sent after a kick, and no longer counts
// against its tenant. Together, the rounds exceed what a tenant may have waiting.
func TestKickDropsWaitingMessages(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		asked := make(chan struct{}, 100)
		n := withHooks(c, node.Hooks{OnFailure: "allow", BeforeMessage: func(ctx context.Context, m *node.PendingMessage) error {
			if m.From.ID != "alice" {
				asked <- struct{}{}
				<-ctx.Done()
			}
			return ctx.Err()
		}}, func(cfg *node.Config) { cfg.Limits.TenantSessions = 100 })
		alice, bob := c.Dial("alice", n), c.Dial("bob", n)
		for round := range 6 {
			id := fmt.Sprint("mallory", round)
			mallory := c.RawLogin(n, id, 1, 1)
			mallory.Want(wire.TypeWelcome)
			for i := range uint64(7) {
				mallory.Write(&wire.Frame{Type: wire.TypeSend, To: "bob", ID: i + 1, Ack: wire.AckOwner, TimeoutMS: 50_000, Payload: make([]byte, 1<<20)})
				select {
				case <-asked:
				case <-time.After(patience):
					t.Fatalf("round %d: message %d did not reach the hook", round, i)
				}
			}
			if _, err := n.Parts().Kick(c.Ctx, wire.ClientID{ID: id}, ""); err != nil {
				t.Fatal(err)
			}
			mallory.Want(wire.TypeKick)
		}
		alice.Sends("bob", "first", wire.AckOwner, wire.Delivered, patience)
		bob.Hears("first")
	})
}

func TestHookDecidesOnJoins(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		var down atomic.Bool
		n := withHooks(c, node.Hooks{BeforeJoin: func(_ context.Context, j node.PendingJoin) error {
			switch {
			case down.Load():
				return errors.New("down")
			case j.Group == "staff":
				return node.Refusal(fmt.Sprintf("%s is no staff (keep %v)", j.Client.ID, j.Keep))
			}
			return nil
		}})
		alice := c.Dial("alice", n)
		wantRefusal(t, alice.Join(c.Ctx, "staff"), wire.Forbidden, "alice is no staff (keep false)")
		wantRefusal(t, alice.JoinForGood(c.Ctx, "staff"), wire.Forbidden, "alice is no staff (keep true)")
		if err := errors.Join(alice.Join(c.Ctx, "lobby"), alice.JoinForGood(c.Ctx, "news")); err != nil {
			t.Fatal(err)
		}

		login := wire.Frame{Type: wire.TypeLogin, Client: "bob", Instance: 1, Attempt: 1, Version: wire.ProtocolVersion, Groups: []string{"staff", "lobby"}}
		bob := c.RawLoginFrame(n, &login)
		if left := bob.Want(wire.TypeLeave); left.To != "staff" || left.Code != wire.Forbidden || !strings.Contains(left.Text, "bob is no staff") {
			t.Errorf("%+v", left)
		}
		for _, group := range []string{"staff", "lobby"} {
			_, _ = alice.SendTo(c.Ctx, client.ToGroup(group), []byte(group), client.WithTimeout(wire.MaxTimeout))
		}
		if m := bob.Want(wire.TypeDeliver); m.To != "lobby" {
			t.Errorf("bob got a message of %s", m.To)
		}

		down.Store(true)
		wantRefusal(t, alice.Join(c.Ctx, "other"), wire.Busy, "does not answer")
		login.Client = "carol"
		if kick := c.RawLoginFrame(n, &login).Want(wire.TypeKick); kick.Code != wire.Busy {
			t.Errorf("%+v", kick)
		}
		if got := strings.Join(n.Parts().Host.Problems(), "\n"); !strings.Contains(got, "the join hook fails at node n1") {
			t.Errorf("problems: %s", got)
		}
	})
}
