package livetest

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/routing"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/test/kit/testcluster"
)

// standIn is a member of a group without a connection. A process may not open as many connections
// as the tests need members.
type standIn struct {
	routing.Session
	id  wire.ClientID
	got atomic.Int64
}

func (m *standIn) Client() wire.ClientID { return m.id }

func (m *standIn) DeliverMulticast(*ownership.Multicast) wire.Code {
	m.got.Add(1)
	return wire.Delivered
}

// crowd makes n stand-ins members of a group, spread over nodes, and waits until the cluster knows
// them.
func crowd(t testing.TB, topic wire.Topic, n int, nodes ...*node.Node) []*standIn {
	t.Helper()
	all := make([]*standIn, n)
	var wg sync.WaitGroup
	wg.Add(n)
	for i := range all {
		all[i] = &standIn{id: wire.ClientID{ID: fmt.Sprintf("stand-in-%d", i)}}
		nodes[i%len(nodes)].Parts().Routed.NewMember(all[i]).Join(topic, func(err *wire.Error) {
			if err != nil {
				t.Errorf("member %d: %v", i, err)
			}
			wg.Done()
		})
	}
	wg.Wait()
	return all
}

// TestTenThousandMembers has a group of 10,000 on three nodes, some hundred of them over real
// connections. Each message goes once to each node and reaches every member in order.
func TestTenThousandMembers(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three(testcluster.KeepLease)
		nodes := []*node.Node{n1, n2, n3}
		const members, real, messages = 10_000, 300, 20
		topic := wire.Topic{Kind: wire.TopicGroup, Name: "everybody"}
		var raws []*testcluster.Raw
		for i := range real {
			r := c.RawLogin(nodes[i%3], fmt.Sprintf("real-%d", i), uint64(i+1), 1)
			r.Write(&wire.Frame{Type: wire.TypeJoin, To: topic.Name, ID: 1})
			raws = append(raws, r)
		}
		for _, r := range raws {
			if f := r.Want(wire.TypeResult); f.Code != wire.Joined {
				t.Fatalf("%+v", f)
			}
		}
		rest := crowd(t, topic, members-real, nodes...)
		alice := c.Dial("alice", n1)
		payload := make([]byte, 1024)
		before := testcluster.Hops(n1)
		results := make(chan client.Result, messages)
		for i := range messages {
			copy(payload, fmt.Sprintf("%04d", i))
			if _, err := alice.SendToAsync(client.ToGroup(topic.Name), payload, wire.AckOwner, wire.MaxTimeout, func(r client.Result) { results <- r }); err != nil {
				t.Fatal(err)
			}
		}
		for range messages {
			if r := <-results; r.Code != wire.Delivered || r.Count != members {
				t.Errorf("%v %s, %d reached, want %d", r.Code, r.Text, r.Count, members)
			}
		}
		if got := testcluster.Hops(n1) - before; got != 2*messages {
			t.Errorf("%d forwarded, want %d", got, 2*messages)
		}
		for _, r := range raws {
			for i := range messages {
				if f := r.Want(wire.TypeDeliver); string(f.Payload[:4]) != fmt.Sprintf("%04d", i) || f.To != topic.Name || f.Kind != wire.ToGroup {
					t.Fatalf("message %d is %q to %v %s", i, f.Payload[:4], f.Kind, f.To)
				}
			}
		}
		for _, m := range rest {
			if got := m.got.Load(); got != messages {
				t.Fatalf("%v got %d of %d", m.id, got, messages)
			}
		}
		for _, n := range nodes {
			if q := n.Parts().Router.FanoutBytes(); q != 0 {
				t.Errorf("%s: %d bytes are left in the fan-out", n.Name(), q)
			}
		}
	})
}

// BenchmarkGroup100000 measures a message to a group of 100,000 on three nodes, until the sender
// learns how many members were reached.
//
// The time includes agreement, linearizable read, mesh and fan-out. 300 members have real
// connections, the others have none.
//
//	go test -run '^$' -bench Group100000 ./node/internal/test/e2e/livetest
func BenchmarkGroup100000(b *testing.B) {
	c, nodes := testcluster.ForBenchmark(b)
	const members, real = 100_000, 300
	topic := wire.Topic{Kind: wire.TopicGroup, Name: fmt.Sprintf("everybody-%08x", wire.NewID())}
	var raws []*testcluster.Raw
	for i := range real {
		r := c.RawLogin(nodes[i%len(nodes)], fmt.Sprintf("real-%d", i), uint64(i+1), 1)
		_ = r.Conn.SetDeadline(time.Now().Add(4 * time.Minute))
		r.Write(&wire.Frame{Type: wire.TypeJoin, To: topic.Name, ID: 1})
		raws = append(raws, r)
	}
	for _, r := range raws {
		if f := r.Want(wire.TypeResult); f.Code != wire.Joined {
			b.Fatalf("%+v", f)
		}
	}
	rest := crowd(b, topic, members-real, nodes...)
	alice := c.Dial("alice", nodes[0])
	payload := make([]byte, 128)
	sent := int64(0)
	for b.Loop() {
		sent++
		copy(payload, fmt.Sprintf("%08d", sent))
		r, err := alice.SendTo(c.Ctx, client.ToGroup(topic.Name), payload, client.WithAck(wire.AckOwner), client.WithTimeout(wire.MaxTimeout))
		if err != nil || r.Code != wire.Delivered || r.Count != members {
			b.Fatalf("%v %v, %d reached, want %d", r.Code, err, r.Count, members)
		}
	}
	b.ReportMetric(float64(members)*float64(sent)/b.Elapsed().Seconds(), "copies/s")
	for _, r := range raws {
		for i := range sent {
			if f := r.Want(wire.TypeDeliver); string(f.Payload[:8]) != fmt.Sprintf("%08d", i+1) {
				b.Fatalf("message %d is %q", i+1, f.Payload[:8])
			}
		}
	}
	for _, m := range rest {
		if got := m.got.Load(); got != sent {
			b.Fatalf("%v got %d of %d", m.id, got, sent)
		}
	}
	alice.HangUp()
}

// BenchmarkPrivateGroup measures a message to 1,000 members on three nodes, until the sender learns
// how many were reached. The members have no connections, so the check weighs as much as it can.
func BenchmarkPrivateGroup(b *testing.B) {
	c, nodes := testcluster.ForBenchmark(b)
	const members = 1000
	for _, access := range []string{admin.AccessOpen, admin.AccessMembers} {
		group := wire.Topic{Kind: wire.TopicGroup, Name: fmt.Sprintf("%s-%08x", access, wire.NewID())}
		if access == admin.AccessMembers { // the open group is measured without any rule
			c.AddMembers(nodes[0], group, "alice")
			for i := range members {
				c.AddMembers(nodes[0], group, fmt.Sprintf("stand-in-%d", i))
			}
			c.SetAccess(nodes[0], group, access)
		}
		crowd(b, group, members, nodes...)
		b.Run(access, func(b *testing.B) {
			alice, payload := c.Dial("alice", nodes[0]), make([]byte, 128)
			defer alice.HangUp()
			for b.Loop() {
				r, err := alice.SendTo(c.Ctx, client.ToGroup(group.Name), payload, client.WithAck(wire.AckOwner), client.WithTimeout(wire.MaxTimeout))
				if err != nil || r.Count != members {
					b.Fatalf("%v %v, %d reached", r.Code, err, r.Count)
				}
			}
		})
	}
}
