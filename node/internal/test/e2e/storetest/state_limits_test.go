package storetest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime/metrics"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/internal/store"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/node/internal/transport/handover"
	"imroute/testdata/kit/tier"
)

// smallStore is one node with the least StoreMax.
type smallStore struct {
	*testcluster.Cluster
	n      *node.Node
	random *rand.ChaCha8
}

func withSmallStore(t *testing.T, test func(*smallStore)) {
	testcluster.NeedsVirtualTime(t)
	testcluster.Virtual(t, func(_ *testing.T, c *testcluster.Cluster) {
		n := c.Found("n1", func(cfg *node.Config) { cfg.StoreMax = minStoreMax })
		test(&smallStore{c, n, rand.NewChaCha8([32]byte{})})
	})
}

// value returns bytes that cannot be compressed.
func (s *smallStore) value(size int) []byte {
	b := make([]byte, size)
	_, _ = s.random.Read(b) // never fails
	return b
}

func (s *smallStore) hold(id string, handler node.Handler) *node.Held {
	h, err := s.n.Hold(s.Ctx, id, handler)
	s.Must(err)
	return h
}

// fill calls write with rising numbers until the store stays full, and returns the number of calls.
func (s *smallStore) fill(write func(i int) error) (calls int) {
	for ; calls < 5000; calls++ {
		if err := write(calls); err == nil {
			time.Sleep(10 * time.Millisecond)
			continue
		}
		time.Sleep(5 * time.Second) // for a compaction
		if errors.Is(s.probe(), node.ErrFull) {
			return calls + 1
		}
	}
	s.T.Fatal("the store does not fill up")
	return 0
}

// probe holds its id anew, because a failed write gives that up.
func (s *smallStore) probe() error {
	h := s.hold("probe", node.Handler{})
	if _, err := h.Load(s.Ctx); err != nil {
		return err
	}
	return h.Save(s.Ctx, []byte("x"))
}

func (s *smallStore) takesWrites() {
	s.Until("the store takes writes", s.probe)
	s.Until("its files have shrunk", func() error {
		if size := s.n.Parts().Coordinator.Status().Bytes; size >= minStoreMax {
			return fmt.Errorf("%d bytes", size)
		}
		return nil
	})
}

// declareDocs declares a kind that commits the payload as its state, and the reply that a function returns.
func (s *smallStore) declareDocs(reply func() []byte) {
	s.Must(s.n.Declare(s.Ctx, node.Kind{Pattern: "doc-*", Open: func(ctx context.Context, h *node.Held) (node.Handler, error) {
		_, err := h.Load(ctx)
		return node.Handler{Message: func(m node.Message) { _ = h.Commit(m, m.Payload, reply()) }}, err
	}}))
}

func (s *smallStore) ask(doc int, payload []byte) error {
	_, err := s.n.Request(s.Ctx, client.ToClient(fmt.Sprint("doc-", doc)), payload, client.WithTimeout(wire.MaxTimeout))
	return err
}

func TestFullStoreRecoversFromStates(t *testing.T) {
	tier.CI(t, "fills a store")
	withSmallStore(t, func(s *smallStore) {
		s.declareDocs(func() []byte { return nil })
		const small = -1
		s.Must(s.ask(small, []byte("1")))
		docs := s.fill(func(i int) error { return s.ask(i, s.value(handover.MaxState)) })
		s.Must(s.ask(small, nil))
		for i := range docs {
			s.Until("a commit deletes the state", func() error { return s.ask(i, nil) })
		}
		s.takesWrites()
	})
}

func TestFullStoreRecoversFromReplies(t *testing.T) {
	tier.CI(t, "fills a store")
	withSmallStore(t, func(s *smallStore) {
		s.declareDocs(func() []byte { return s.value(handover.MaxState) })
		s.fill(func(int) error { return s.ask(0, nil) })
		time.Sleep(2*handover.RetryWindow + time.Minute)
		s.takesWrites()
	})
}

func TestFullStoreRecoversFromSchedules(t *testing.T) {
	tier.CI(t, "fills a store")
	withSmallStore(t, func(s *smallStore) {
		due, recipient := time.Now().Add(time.Hour), func(i int) string { return fmt.Sprint("user-", i) }
		count := s.fill(func(i int) error {
			_, err := s.n.Send(s.Ctx, recipient(i), s.value(store.MaxScheduledPayload), client.Schedule("k", due))
			return err
		})
		for i := range count {
			if _, err := s.n.Send(s.Ctx, recipient(i), nil, client.Unschedule("k")); !errors.Is(err, node.ErrFull) { // for an unknown key
				s.Must(err)
			}
		}
		s.takesWrites()
	})
}

func TestOverwritingDoesNotFillStore(t *testing.T) {
	tier.CI(t, "fills a store")
	withSmallStore(t, func(s *smallStore) {
		var docs []*node.Held
		for i := range 21 {
			docs = append(docs, s.hold(fmt.Sprint("doc-", i), node.Handler{}))
		}
		for range 10 {
			for _, h := range docs {
				s.Must(h.Save(s.Ctx, s.value(handover.MaxState)))
				time.Sleep(20 * time.Millisecond)
			}
		}
		s.takesWrites()
	})
}

func TestRestoreSparesAnyStoredData(t *testing.T) {
	for name, write := range map[string]func(*testcluster.Cluster, *node.Node) error{
		"state": func(c *testcluster.Cluster, n *node.Node) error {
			h, err := n.Hold(c.Ctx, "counter", node.Handler{})
			c.Must(err)
			return h.Save(c.Ctx, []byte("50"))
		},
		"schedule": func(c *testcluster.Cluster, n *node.Node) error {
			_, err := n.Send(c.Ctx, "bob", nil, client.Schedule("k", time.Now().Add(time.Hour)), client.WithTimeout(wire.MaxTimeout))
			return err
		},
		"quota": func(c *testcluster.Cluster, n *node.Node) error {
			_, err := n.Parts().Coordinator.DoAll(c.Ctx, patience, store.QuotaSetting{Bytes: 1 << 30}.Op())
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			testcluster.EachStore(t, func(_ *testing.T, c *testcluster.Cluster, withStore func(*node.Config)) {
				lost := c.Found("lost")
				c.Dial("alice", lost).Stores(client.ToClient("bob"), "hi")
				backup := c.Backup(lost)
				c.Stop(lost)

				n := c.Found("n1", withStore)
				c.Must(write(c, n))
				c.Must(testcluster.IsError(n.Parts().Restore(c.Ctx, bytes.NewReader(backup), false), "is not empty"))
			})
		})
	}
}

// An operator compares the content before and after the backup of a move.
func TestStatusShowsEachCommit(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Found("n1")
		h, err := n.Hold(c.Ctx, "counter", node.Handler{})
		c.Must(err)
		content := func() string {
			st, err := c.API(n).StoreStatus(c.Ctx)
			c.Must(err)
			return st.Nodes[0].Content
		}
		c.Must(h.Save(c.Ctx, []byte("1")))
		first := content()
		_, err = h.Load(c.Ctx)
		loaded := content()
		c.Must(err, h.Save(c.Ctx, []byte("2")))
		if second := content(); loaded != first || second == first {
			t.Errorf("the content is %q, after a load %q, and after a save %q", first, loaded, second)
		}
	})
}

// The ids keep nothing, so the heap has only what the nodes need for the loads and saves on their way.
func TestLargeStatesAtOnceNeedLittleMemory(t *testing.T) {
	tier.Long(t, "stores 400 MiB")
	const ids, mostBytes = 400, 300 << 20
	c := testcluster.New(t)
	n := c.Found("n1", func(cfg *node.Config) { cfg.Timings = node.Timings{Lease: 30 * time.Second, Quiet: 30 * time.Second} })
	held := make([]*node.Held, ids)
	for i := range held {
		var err error
		held[i], err = n.Hold(c.Ctx, fmt.Sprint("doc-", i), node.Handler{})
		c.Must(err)
	}
	value := make([]byte, wire.MaxPayload)
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	var mu sync.Mutex
	var most uint64
	atOnce := func(call func(*node.Held) error) {
		var calls sync.WaitGroup
		for _, h := range held {
			calls.Go(func() {
				if err := call(h); err != nil {
					t.Error(err)
				}
				mu.Lock()
				defer mu.Unlock()
				metrics.Read(live)
				most = max(most, live[0].Value.Uint64())
			})
		}
		calls.Wait()
	}
	atOnce(func(h *node.Held) error { return h.Save(c.Ctx, value) })
	atOnce(func(h *node.Held) error {
		state, err := h.Load(c.Ctx)
		if err == nil && len(state) != len(value) {
			err = fmt.Errorf("a state has %d bytes", len(state))
		}
		return err
	})
	if t.Logf("the heap had at most %d MiB", most>>20); most > mostBytes {
		t.Error("that is too much")
	}
}
