package quota

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
)

func takeAll(p *Pool, h Claimant) (n int) {
	for p.TryTake(h, 1) {
		n++
	}
	return n
}

func TestParts(t *testing.T) {
	for limit, want := range map[int]struct{ second, served int }{16: {2, 7}, 64: {7, 13}, 256: {26, 19}, 10_000: {1000, 35}} {
		p := NewPool(limit)
		if got := takeAll(p, Claimant{Tenant: "first"}); got != limit {
			t.Errorf("limit %d: a single claimant gets %d", limit, got)
		}
		if got := takeAll(p, Claimant{Tenant: "second"}); got != want.second {
			t.Errorf("limit %d: the next one gets %d, want %d", limit, got, want.second)
		}
		served := 2
		for takeAll(p, Claimant{Tenant: fmt.Sprint(served)}) > 0 {
			served++
		}
		if served < want.served || p.Used() != Limit(limit).Ceiling() {
			t.Errorf("limit %d: %d greedy claimants get something, and %d together", limit, served, p.Used())
		}
		if got := takeAll(p, Claimant{Operator: true}); got != limit/8 {
			t.Errorf("limit %d: the operator gets %d after all others", limit, got)
		}
	}
}

func TestWaiting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, greedy, modest := NewPool(100), Claimant{Tenant: "greedy"}, Claimant{Tenant: "modest"}
		begin := func(ctx context.Context, h Claimant, amount int) chan bool {
			result := make(chan bool, 1)
			go func() { result <- p.Take(ctx, h, amount) }()
			synctest.Wait()
			return result
		}
		p.TryTake(greedy, 90)
		ctx, giveUp := context.WithCancel(t.Context())
		large, small, last := begin(ctx, greedy, 50), begin(t.Context(), greedy, 5), begin(t.Context(), greedy, 50)
		if len(large)+len(small)+len(last) > 0 {
			t.Fatal("a claimant's small call has passed its large one")
		}
		if !<-begin(t.Context(), modest, 20) {
			t.Error("a claimant with nothing must pass those who wait")
		}
		p.Give(modest, 20)
		giveUp()
		if <-large || !<-small {
			t.Error("a call that gives up must make way")
		}
		p.Give(greedy, 95)
		if !<-last || p.Used() != 50 {
			t.Errorf("%d are in use", p.Used())
		}
		if p.Give(greedy, 50); len(p.own)+len(p.waiting) > 0 {
			t.Errorf("left behind: %v, %v", p.own, p.waiting)
		}
	})
}
