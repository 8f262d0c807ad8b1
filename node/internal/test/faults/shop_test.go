package faults

import (
	"bytes"
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"imroute/docs/examples/shop/sales"
	"imroute/node/internal/base/clock"
)

const (
	shopWallets = 4    // that the customers share
	shopDeposit = 1000 // of each new wallet. Amounts are almost as large, so many calls are declined
	shopPause   = 30 * time.Millisecond
	shopTimeout = 3 * time.Second // after which a customer with a key tries another instance
	shopWait    = 2 * time.Minute // for the last calls and jobs, after the faults have ended
)

// shopFront takes a request to one of the instances of the example shop.
type shopFront func(*http.Request) (status int, body []byte, err error)

// shop has customers for the example shop, and checks it against their answers. These determine each final balance: a transfer
// that was done has happened once, and one that was declined has not. Each order must end, with one key at the carrier.
type shop struct {
	t       *testing.T
	front   shopFront
	carrier shopCarrier

	ctx       context.Context // of the calls, which outlast the load
	stop      context.CancelFunc
	customers sync.WaitGroup
	rushUntil atomic.Int64 // in Unix nanoseconds

	mu       sync.Mutex
	balances map[string]int           // by name, from deposits and the transfers that were done
	doubts   map[string]sales.Payment // by wallet: its last transfer, which had no key and no answer
	orders   map[string][]string      // by name: the ids of the wallets that have sent its price
	counts   map[string]int           // of outcomes
}

func newShop(t *testing.T, front shopFront) *shop {
	return &shop{
		t: t, front: front, carrier: shopCarrier{keys: map[string][]string{}},
		balances: map[string]int{}, doubts: map[string]sales.Payment{}, orders: map[string][]string{}, counts: map[string]int{},
	}
}

// open starts the customers. The caller must call end before its instances stop.
func (s *shop) open(seed uint64) (end func()) {
	var cancel context.CancelFunc
	var load context.Context
	s.ctx, cancel = context.WithCancel(s.t.Context())
	load, s.stop = context.WithCancel(s.ctx)
	for i := range shopWallets {
		s.deposit(fmt.Sprint(i))
	}
	for i, customer := range slices.Repeat([]func(context.Context, string, *rand.Rand){s.transfer, s.transferWithoutKeys, s.order}, 3) {
		s.customers.Go(func() { customer(load, fmt.Sprint("c", i), rand.New(rand.NewPCG(seed, uint64(i)+4000))) })
	}
	return func() {
		cancel()
		s.customers.Wait()
	}
}

// rush lets the customers call almost without pauses, and returns in the middle of that. A fault then meets running turns.
func (s *shop) rush() {
	const half = 4 * shopPause
	s.rushUntil.Store(time.Now().Add(2 * half).UnixNano())
	time.Sleep(half)
}

// rest returns false if ctx has ended.
func (s *shop) rest(ctx context.Context, pause time.Duration) bool {
	if time.Now().UnixNano() < s.rushUntil.Load() {
		pause = 100 * time.Microsecond
	}
	return clock.Sleep(ctx, pause)
}

func (s *shop) note(outcome string, change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.counts[outcome]++
	if change != nil {
		change()
	}
}

// request returns the status 0 if no answer has come.
func (s *shop) request(method, path, key string, arg any, timeout time.Duration) (int, []byte) {
	ctx, cancel := context.WithTimeout(s.ctx, timeout)
	defer cancel()
	body, _ := json.Marshal(arg)
	r, _ := http.NewRequestWithContext(ctx, method, "http://shop"+path, bytes.NewReader(body))
	r.Header.Set("Idempotency-Key", key)
	status, answer, err := s.front(r)
	if err != nil {
		return 0, []byte(err.Error())
	}
	return status, answer
}

// post retries a call with its key until it is done or declined.
func (s *shop) post(path, key string, arg any) (done bool) {
	for end := time.Now().Add(2 * shopWait); s.rest(s.ctx, shopPause); s.note("retried", nil) {
		switch status, answer := s.request(http.MethodPost, path, key, arg, shopTimeout); {
		case status == http.StatusOK:
			return true
		case status == http.StatusConflict && bytes.Contains(answer, []byte(sales.ErrFunds.Error())):
			s.note("declined", nil)
			return false
		case status/100 == 4 || time.Now().After(end):
			s.t.Errorf("violation: POST %s with the key %s: %d %s", path, key, status, answer)
			s.stop()
			return false
		}
	}
	return false
}

func (s *shop) deposit(wallet string) {
	if s.post("/wallets/"+wallet+"/credit", "deposit", shopDeposit) {
		s.note("deposited", func() { s.balances[wallet] += shopDeposit })
	}
}

func (s *shop) transferred(outcome, from string, p sales.Payment) {
	s.note(outcome, func() {
		s.balances[from] -= p.Amount
		s.balances[p.To] += p.Amount
	})
}

func anyWallet(random *rand.Rand) string { return fmt.Sprint(random.IntN(shopWallets)) }

func (s *shop) transfer(load context.Context, customer string, random *rand.Rand) {
	for i := 0; s.rest(load, shopPause); i++ {
		from, p := anyWallet(random), sales.Payment{To: anyWallet(random), Amount: 1 + random.IntN(shopDeposit)}
		if s.post("/wallets/"+from+"/transfer", fmt.Sprint(customer, "-", i), p) {
			s.transferred("transferred", from, p)
		}
	}
}

// transferWithoutKeys leaves retries to durable.Call. It pays from a wallet of its own, and takes a new one after a call
// without an answer. So the final balance of the old one shows the outcome of that call.
func (s *shop) transferWithoutKeys(load context.Context, customer string, random *rand.Rand) {
	for i := 0; load.Err() == nil; i++ {
		from := fmt.Sprint(customer, "-", i)
		s.deposit(from)
		for inDoubt := false; !inDoubt && s.rest(load, 2*shopPause); {
			p := sales.Payment{To: anyWallet(random), Amount: 1 + random.IntN(9)}
			switch status, _ := s.request(http.MethodPost, "/wallets/"+from+"/transfer", "", p, 30*time.Second); status {
			case http.StatusOK:
				s.transferred("transferred without a key", from, p)
			case http.StatusConflict:
				s.note("declined", nil)
			case http.StatusServiceUnavailable:
				s.note("not begun", nil)
			default:
				inDoubt = true
				s.note("in doubt", func() { s.doubts[from] = p })
			}
		}
	}
}

// order pays for some orders not at all, for some twice, and for some just when their time ends.
func (s *shop) order(load context.Context, customer string, random *rand.Rand) {
	items := []string{"tea", "tea", itemRetried, itemRefused}
	for i := 0; clock.Sleep(load, 5*shopPause); i++ {
		name := fmt.Sprint(customer, "-", i)
		terms := sales.Terms{Item: items[random.IntN(len(items))], Price: 1 + random.IntN(50), SecondsToPay: 1 + random.IntN(2)}
		if !s.post("/orders/"+name, "place", terms) {
			continue
		}
		s.note("ordered", func() { s.orders[name] = nil })
		if random.IntN(8) == 0 {
			clock.Sleep(load, time.Duration(terms.SecondsToPay)*time.Second-shopPause)
		}
		for payment := range random.IntN(3) {
			wallet := anyWallet(random)
			if s.post("/wallets/"+wallet+"/pay", fmt.Sprint(name, "-", payment), sales.Payment{To: name, Amount: terms.Price}) {
				s.note("paid", func() { s.orders[name] = append(s.orders[name], "wallet-"+wallet) })
			}
		}
	}
}

// awaitSales waits until the customers have had further answers of each kind.
func (s *shop) awaitSales(when string) {
	s.t.Helper()
	counts := func() map[string]int {
		s.mu.Lock()
		defer s.mu.Unlock()
		return maps.Clone(s.counts)
	}
	before := counts()
	if err := awaitErr(startWait, func(context.Context) error {
		now := counts()
		for _, outcome := range []string{"transferred", "ordered", "paid"} {
			if now[outcome] < before[outcome]+3 && !s.t.Failed() {
				return fmt.Errorf("the counts were %v, and are %v", before, now)
			}
		}
		return nil
	}); err != nil {
		s.t.Fatalf("no sales %s: %v", when, err)
	}
}

// judge ends the load, and waits until the shop agrees with the customers' answers. It returns the number of these.
func (s *shop) judge() (operations int) {
	s.t.Helper()
	s.stop()
	s.customers.Wait()
	ended := map[string]sales.Order{}
	end := time.Now().Add(shopWait)
	for agreed := 0; agreed < 2; time.Sleep(time.Second) { // a duplicate could still wait at the first time
		err := s.readOrders(ended)
		if err == nil {
			err = s.compareBalances(ended)
		}
		if agreed++; err != nil {
			agreed = 0
		}
		if err != nil && time.Now().After(end) {
			s.t.Errorf("violation: %v", err)
			break
		}
	}
	for name, o := range ended {
		s.counts[string(o.Status)]++
		if err := s.carrier.compare("order-"+name, o); err != nil {
			s.t.Errorf("violation: %v", err)
		}
		if o.Payer != "" && !slices.Contains(s.orders[name], o.Payer) {
			s.t.Errorf("violation: order %s is %+v, and only %q have paid for it", name, o, s.orders[name])
		}
	}
	for _, count := range s.counts {
		operations += count
	}
	s.t.Logf("the shop: %v", s.counts)
	return operations
}

func (s *shop) get(path string, reply any) error {
	status, answer := s.request(http.MethodGet, path, "", nil, 30*time.Second)
	if status != http.StatusOK {
		return fmt.Errorf("GET %s: %d %s", path, status, answer)
	}
	return json.Unmarshal(answer, reply)
}

// readOrders adds the orders that have ended, and returns an error for the others.
func (s *shop) readOrders(ended map[string]sales.Order) (unfinished error) {
	for _, name := range slices.Sorted(maps.Keys(s.orders)) {
		if _, known := ended[name]; known {
			continue
		}
		var o sales.Order
		if err := s.get("/orders/"+name, &o); err != nil {
			return err
		}
		if o.Status == sales.Shipped || o.Status == sales.Cancelled {
			ended[name] = o
		} else {
			unfinished = errors.Join(unfinished, fmt.Errorf("order %s has not ended: %+v", name, o))
		}
	}
	return unfinished
}

func (s *shop) compareBalances(orders map[string]sales.Order) error {
	want, got := maps.Clone(s.balances), map[string]int{}
	for _, o := range orders {
		if o.Status == sales.Shipped {
			want[strings.TrimPrefix(o.Payer, "wallet-")] -= o.Price
			want[strings.TrimPrefix(sales.Till, "wallet-")] += o.Price
		}
	}
	created := 0
	for _, wallet := range slices.Sorted(maps.Keys(want)) {
		var balance int
		if err := s.get("/wallets/"+wallet, &balance); err != nil {
			return err
		}
		got[wallet] = balance
		created += balance - want[wallet]
	}
	for wallet, p := range s.doubts {
		if got[wallet] == want[wallet]-p.Amount {
			want[wallet] -= p.Amount
			want[p.To] += p.Amount
		}
	}
	if !maps.Equal(got, want) {
		return fmt.Errorf("the sum of the balances is off by %d. They are %v, want %v", created, got, want)
	}
	return nil
}
