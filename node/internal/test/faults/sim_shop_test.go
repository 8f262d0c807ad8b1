package faults

import (
	"context"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"
	"time"

	"imroute/docs/examples/shop/sales"
	"imroute/node"
	"imroute/node/guest"
	"imroute/testdata/kit/tier"
)

// TestShopUnderFaults runs the example shop on nodes and a guest, under the random faults of TestSimulation. The guest is also
// killed, cut off and replaced. At last all are killed at once. The flag -size sets the virtual seconds under faults
// (default 20).
//
// The same checker runs on real processes, also with PostgreSQL: see shopFaults and TestExampleShop.
func TestShopUnderFaults(t *testing.T) {
	tier.CI(t, "simulates a cluster under load")
	withPrograms(t, func(t *testing.T, r *programRig) {
		s := &simShop{r: r, random: rand.New(rand.NewPCG(r.seed, 10))}
		s.shop = newShop(t, s.serve)
		defer s.tasks.Wait()
		var cancel context.CancelFunc
		s.running, cancel = context.WithCancel(r.ctx)
		defer cancel()
		r.opened = func(n *node.Node) { s.tasks.Go(func() { s.add(n) }) }
		for i := range r.nodes {
			s.add(r.node(i))
		}
		s.startGuest()
		defer s.open(r.seed)()

		length := time.Duration(sizeOr(20)) * time.Second
		var faults sync.WaitGroup
		faults.Go(func() { s.tormentGuest(time.Now().Add(length)) })
		r.torment(length)
		r.awaitWhole()
		faults.Wait()
		s.awaitSales("after the faults")
		for range 2 {
			s.rush()
			s.killAll()
			s.awaitSales("after all were killed")
		}
		s.judge()
	})
}

// simShop has the instances of the shop in a simulation.
type simShop struct {
	*shop

	r       *programRig
	running context.Context
	tasks   sync.WaitGroup
	guest   *guest.Guest // belongs to the goroutine that causes its faults

	mu        sync.Mutex
	random    *rand.Rand
	instances []node.Instance
}

// add declares the kinds, as the example does at its start. After an error, its supervisor would start it again.
func (s *simShop) add(n node.Instance) {
	for !hasEnded(n) && s.running.Err() == nil {
		if sales.Declare(s.running, n, s.carrier.book) == nil {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.instances = append(s.instances, n)
			return
		}
		time.Sleep(time.Second)
	}
}

func hasEnded(n node.Instance) bool {
	select {
	case <-n.Done():
		return true
	default:
		return false
	}
}

// serve is a load balancer. An instance goes on with a request whose customer has given up. It begins some requests late, as
// after a pause, so their retries overtake them.
func (s *simShop) serve(r *http.Request) (int, []byte, error) {
	s.mu.Lock()
	s.instances = slices.DeleteFunc(s.instances, hasEnded)
	if len(s.instances) == 0 {
		s.mu.Unlock()
		return http.StatusServiceUnavailable, nil, nil
	}
	n := s.instances[s.random.IntN(len(s.instances))]
	isLate, delay := s.random.IntN(10) == 0 && r.Header.Get("Idempotency-Key") != "", s.r.upTo(s.random, 1)
	s.mu.Unlock()
	w, answered := httptest.NewRecorder(), make(chan struct{})
	s.tasks.Go(func() {
		defer close(answered)
		if isLate {
			time.Sleep(delay)
		}
		sales.Handler(n).ServeHTTP(w, r.WithContext(s.running))
	})
	if isLate {
		return http.StatusGatewayTimeout, nil, nil
	}
	select {
	case <-answered:
		return w.Code, w.Body.Bytes(), nil
	case <-r.Context().Done():
		return 0, nil, r.Context().Err()
	}
}

func (s *simShop) startGuest() {
	s.r.net.Plug(guestHost)
	s.guest = s.r.guest(0, 1, 2)
	s.add(s.guest)
}

func (s *simShop) killGuest() {
	s.r.note("the guest is killed")
	s.r.net.Unplug(guestHost)
	s.guest.Close()
}

func (s *simShop) killAll() {
	var kills sync.WaitGroup
	kills.Go(s.killGuest)
	for _, n := range s.r.nodes {
		if n.running() {
			kills.Go(n.crash)
		}
	}
	kills.Wait()
	for _, n := range s.r.nodes {
		s.r.bringBack(n)
	}
	s.r.awaitWhole()
	s.startGuest()
}

func (s *simShop) tormentGuest(until time.Time) {
	r := s.r
	for random := rand.New(rand.NewPCG(r.seed, 9)); r.passes(r.upTo(random, 2), until); {
		switch s.rush(); random.IntN(3) {
		case 0: // to the cluster, a pause looks like this too
			r.note("the guest falls silent")
			r.net.Unplug(guestHost)
			time.Sleep(r.upTo(random, 1.5))
			r.net.Plug(guestHost)
		case 1:
			s.killGuest()
			s.startGuest()
		default:
			r.note("a new guest is deployed")
			former := s.guest
			s.startGuest()
			stopping, cancel := context.WithTimeout(r.ctx, 10*time.Second)
			r.note("the former guest has stopped: %v", former.Stop(stopping))
			cancel()
		}
	}
}
