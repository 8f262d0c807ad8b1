package node

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/history/postgres/pgtest"
)

// withHooks founds a cluster of one node.
func withHooks(t *testing.T, hooks Hooks, change ...func(*Config)) (*cluster, *Node) {
	c := newCluster(t)
	hooks.Timeout = 20 * time.Second
	return c, c.found("n1", append(change, keepLease, func(cfg *Config) { cfg.Hooks = hooks })...)
}

func wantRefusal(t *testing.T, err error, code wire.Code, text string) {
	t.Helper()
	if why, ok := errors.AsType[*wire.Error](err); !ok || why.Code != code || !strings.Contains(why.Text, text) {
		t.Fatalf("got %v, want %v with %q", err, code, text)
	}
}

func TestHookDecidesOnMessages(t *testing.T) {
	seen := make(chan PendingMessage, 10)
	c, n := withHooks(t, Hooks{Kinds: []string{"user", "group"}, BeforeMessage: func(_ context.Context, m *PendingMessage) error {
		seen <- *m
		switch string(m.Payload) {
		case "spam":
			return Refusal("no spam, please")
		case "darn":
			m.Payload = []byte("d***")
		}
		return nil
	}})
	alice, bob := c.dial("alice/phone", n), c.dial("bob", n)
	if err := bob.Join(c.ctx, "lobby"); err != nil {
		t.Fatal(err)
	}
	for _, to := range []client.Address{client.ToClient("bob"), client.ToUser("bob"), client.ToGroup("lobby")} {
		for _, opts := range [][]client.SendOption{nil, {client.Keep()}, {client.KeepOnce(fmt.Sprint(to))}} {
			opts = append(opts, client.WithTimeout(patience))
			_, err := alice.SendTo(c.ctx, to, []byte("spam"), opts...)
			wantRefusal(t, err, wire.Forbidden, "no spam, please")
			<-seen
			if _, err := alice.SendTo(c.ctx, to, []byte("darn"), opts...); err != nil {
				t.Fatal(err)
			}
			asked, got := <-seen, bob.hears("d***")
			if asked.ID != got.ID || asked.From.ID != "alice/phone" || asked.To != to.Name() || asked.Keep != (got.Seq != 0) {
				t.Errorf("the hook saw %+v, and bob %+v", asked, got)
			}
		}
	}
	if _, err := alice.SendTo(c.ctx, client.ToPrefix("bob"), []byte("spam"), client.WithTimeout(patience)); err != nil {
		t.Fatalf("a kind that was not chosen: %v", err)
	}
	bob.hears("spam")
	if got := n.hooks.Stats().Messages; got["refused"] != 9 || got["changed"] != 9 || len(seen) != 0 {
		t.Errorf("counted %v, and %d more calls", got, len(seen))
	}
}

// TestHookKeepsOrder: decisions end in any order, and only every other message needs one. The store
// would refuse a message that another one has overtaken.
func TestHookKeepsOrder(t *testing.T) {
	c, n := withHooks(t, Hooks{Kinds: []string{"group"}, BeforeMessage: func(_ context.Context, m *PendingMessage) error {
		time.Sleep(time.Duration(rand.New(rand.NewPCG(1, m.ID.Counter)).IntN(5000)) * time.Microsecond)
		return nil
	}})
	alice, bob := c.dial("alice", n), c.dial("bob", n)
	if err := bob.Join(c.ctx, "lobby"); err != nil {
		t.Fatal(err)
	}
	const count = 200
	results := make(chan client.Result, count)
	for i := range count {
		to := []client.Address{client.ToGroup("lobby"), client.ToClient("bob")}[i%2]
		_, err := alice.SendToAsync(to, fmt.Append(nil, i), wire.AckOwner, patience, func(r client.Result) { results <- r }, client.Keep())
		if err != nil {
			t.Fatal(err)
		}
	}
	for i := range count {
		if r := <-results; r.Code != wire.Stored {
			t.Fatalf("%+v", r)
		}
		bob.hears(fmt.Sprint(i))
	}
}

func TestHookAndRepeats(t *testing.T) {
	for _, store := range []string{"embedded", "postgres"} {
		t.Run(store, func(t *testing.T) {
			url := ""
			if store == "postgres" {
				url = pgtest.Start(t).URL()
			}
			var verdict atomic.Pointer[error]
			verdict.Store(new(error))
			c, n := withHooks(t, Hooks{BeforeMessage: func(context.Context, *PendingMessage) error { return *verdict.Load() }},
				func(cfg *Config) { cfg.Store = url })
			alice, bob := c.dial("alice", n), client.ToClient("bob")
			first := alice.kept(bob, "one", client.KeepOnce("a"))
			for code, err := range map[wire.Code]error{wire.Forbidden: Refusal("no"), wire.Unavailable: errors.New("down")} {
				verdict.Store(&err)
				if again := alice.kept(bob, "one", client.KeepOnce("a")); again.Seq != first.Seq {
					t.Errorf("the repeat has number %d, and the message %d", again.Seq, first.Seq)
				}
				_, err := alice.SendTo(c.ctx, bob, []byte("two"), client.KeepOnce("b"), client.WithTimeout(patience))
				wantRefusal(t, err, code, "")
			}
			verdict.Store(new(error))
			if r := alice.kept(bob, "two", client.KeepOnce("b")); r.Seq != first.Seq+1 || r.At != first.At+1 {
				t.Errorf("a refusal has left a trace: %+v follows %+v", r, first)
			}
		})
	}
}

// TestSlowHook: pings and acks pass a message that waits. The message still leaves if its sender
// hangs up meanwhile.
func TestSlowHook(t *testing.T) {
	asked, answer := make(chan struct{}), make(chan struct{})
	c, n := withHooks(t, Hooks{BeforeMessage: func(_ context.Context, m *PendingMessage) error {
		if m.From.ID == "alice" {
			close(asked)
			<-answer
		}
		return nil
	}})
	bob, alice := c.dial("bob", n), rawLogin(t, n, "alice", 1, 1)
	alice.want(wire.TypeWelcome)
	alice.write(&wire.Frame{Type: wire.TypeSend, To: "bob", ID: 1, TimeoutMS: 50_000, Payload: []byte("slow")})
	<-asked
	alice.write(&wire.Frame{Type: wire.TypePing})
	alice.want(wire.TypePong)

	result := make(chan client.Result, 1)
	if _, err := bob.SendAsync("alice", []byte("hi"), wire.AckClient, patience, func(r client.Result) { result <- r }); err != nil {
		t.Fatal(err)
	}
	m := alice.want(wire.TypeDeliver)
	alice.write(&wire.Frame{Type: wire.TypeAck, Instance: m.Instance, ID: m.ID})
	if r := <-result; r.Code != wire.Delivered {
		t.Fatalf("%+v", r)
	}

	alice.write(&wire.Frame{Type: wire.TypeBye})
	close(answer)
	bob.hears("slow")
}

// TestKickDropsWaitingMessages: what waits for the hook is not sent after a kick, and no longer counts
// against its tenant. Together, the rounds exceed what a tenant may have waiting.
func TestKickDropsWaitingMessages(t *testing.T) {
	asked := make(chan struct{}, 100)
	c, n := withHooks(t, Hooks{OnFailure: "allow", BeforeMessage: func(ctx context.Context, m *PendingMessage) error {
		if m.From.ID != "alice" {
			asked <- struct{}{}
			<-ctx.Done()
		}
		return ctx.Err()
	}}, func(cfg *Config) { cfg.Limits.TenantSessions = 100 })
	alice, bob := c.dial("alice", n), c.dial("bob", n)
	for round := range 6 {
		id := fmt.Sprint("mallory", round)
		mallory := rawLogin(t, n, id, 1, 1)
		mallory.want(wire.TypeWelcome)
		for i := range uint64(7) {
			mallory.write(&wire.Frame{Type: wire.TypeSend, To: "bob", ID: i + 1, Ack: wire.AckOwner, TimeoutMS: 50_000, Payload: make([]byte, 1<<20)})
			select {
			case <-asked:
			case <-time.After(patience):
				t.Fatalf("round %d: message %d did not reach the hook", round, i)
			}
		}
		if _, err := n.ops.Kick(c.ctx, wire.ClientID{ID: id}, ""); err != nil {
			t.Fatal(err)
		}
		mallory.want(wire.TypeKick)
	}
	alice.send("bob", "first", wire.AckOwner, wire.Delivered, patience)
	bob.hears("first")
}

func TestHookDecidesOnJoins(t *testing.T) {
	var down atomic.Bool
	c, n := withHooks(t, Hooks{BeforeJoin: func(_ context.Context, j PendingJoin) error {
		switch {
		case down.Load():
			return errors.New("down")
		case j.Group == "staff":
			return Refusal(fmt.Sprintf("%s is no staff (keep %v)", j.Client.ID, j.Keep))
		}
		return nil
	}})
	alice := c.dial("alice", n)
	wantRefusal(t, alice.Join(c.ctx, "staff"), wire.Forbidden, "alice is no staff (keep false)")
	wantRefusal(t, alice.JoinForGood(c.ctx, "staff"), wire.Forbidden, "alice is no staff (keep true)")
	if err := errors.Join(alice.Join(c.ctx, "lobby"), alice.JoinForGood(c.ctx, "news")); err != nil {
		t.Fatal(err)
	}

	login := wire.Frame{Type: wire.TypeLogin, Client: "bob", Instance: 1, Attempt: 1, Version: wire.ProtocolVersion, Groups: []string{"staff", "lobby"}}
	bob := rawLoginFrame(t, n, &login)
	if left := bob.want(wire.TypeLeave); left.To != "staff" || left.Code != wire.Forbidden || !strings.Contains(left.Text, "bob is no staff") {
		t.Errorf("%+v", left)
	}
	for _, group := range []string{"staff", "lobby"} {
		_, _ = alice.SendTo(c.ctx, client.ToGroup(group), []byte(group), client.WithTimeout(patience))
	}
	if m := bob.want(wire.TypeDeliver); m.To != "lobby" {
		t.Errorf("bob got a message of %s", m.To)
	}

	down.Store(true)
	wantRefusal(t, alice.Join(c.ctx, "other"), wire.Busy, "does not answer")
	login.Client = "carol"
	if kick := rawLoginFrame(t, n, &login).want(wire.TypeKick); kick.Code != wire.Busy {
		t.Errorf("%+v", kick)
	}
	if got := strings.Join(n.problems(), "\n"); !strings.Contains(got, "the join hook fails at node n1") {
		t.Errorf("problems: %s", got)
	}
}

// BenchmarkHook is BenchmarkForward without a hook, and with one for another kind of recipient.
// Both must stay on the fast path.
//
//	go test -run '^$' -bench Hook ./node
func BenchmarkHook(b *testing.B) {
	allow := func(context.Context, *PendingMessage) error { return nil }
	for _, run := range []struct {
		name  string
		hooks Hooks
	}{
		{"none", Hooks{}},
		{"other-kind", Hooks{BeforeMessage: allow, Kinds: []string{"group"}}},
	} {
		b.Run(run.name, func(b *testing.B) {
			c, nodes := benchCluster(b, func(cfg *Config) { cfg.Hooks = run.hooks })
			b.Run("burst=32", func(b *testing.B) { benchmarkForward(b, c, nodes, wire.AckNone, 32) })
		})
	}
}
