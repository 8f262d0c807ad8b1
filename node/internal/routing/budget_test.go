package routing

import (
	"fmt"
	"sync/atomic"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
)

const testBudget = 64 << 20

// fill reserves messages of falling sizes until even the smallest is refused, and returns what frees them.
func fill(b *budget, tenant string, recipient func(i int) string) (free func()) {
	var releases []func()
	for _, size := range []int{1 << 20, 16 << 10, 1 << 10, 0} {
		for {
			c, ok := b.reserve(&wire.Forward{Tenant: tenant, To: recipient(len(releases))}, size)
			if !ok {
				break
			}
			releases = append(releases, func() { b.release(c, size) })
		}
	}
	return func() {
		for _, release := range releases {
			release()
		}
	}
}

func hasCapacity(b *budget, tenant, to string, size int) bool {
	c, ok := b.reserve(&wire.Forward{Tenant: tenant, To: to}, size)
	if ok {
		b.release(c, size)
	}
	return ok
}

func TestRecipientsLeaveCapacityToTheirTenant(t *testing.T) {
	b := &budget{limit: testBudget}
	for i := range 10 {
		defer fill(b, "a", func(int) string { return fmt.Sprint("deaf-", i) })()
		if i == 0 && b.bytes.Load() > testBudget/2 {
			t.Errorf("one recipient has %d bytes", b.bytes.Load())
		}
		if !hasCapacity(b, "a", "bob", 1<<20) {
			t.Fatalf("%d recipients leave no capacity", i+1)
		}
	}
}

func TestTenantLeavesCapacityToOthers(t *testing.T) {
	b := &budget{limit: testBudget}
	free := fill(b, "a", func(i int) string { return fmt.Sprint("deaf-", i) })
	if b.bytes.Load() < testBudget*9/10 {
		t.Errorf("an only tenant gets just %d bytes", b.bytes.Load())
	}
	if !hasCapacity(b, "b", "bob", 1<<20) {
		t.Error("another tenant has no capacity")
	}
	free()
	if b.bytes.Load() != 0 || len(b.byRecipient)+len(b.byTenant) != 0 {
		t.Errorf("left: %d bytes, %v, %v", b.bytes.Load(), b.byRecipient, b.byTenant)
	}
}

func TestRefusedSharerLeavesTheCountRight(t *testing.T) {
	b := &budget{limit: testBudget}
	free := fill(b, "", func(int) string { return "deaf" })
	payload, sharers := make([]byte, 1000), new(atomic.Int32)
	deaf := &wire.Forward{To: "deaf", Payload: payload, Sharers: sharers}
	bob := &wire.Forward{To: "bob", Payload: payload, Sharers: sharers}
	_, first := b.reserveFor(deaf)
	c, second := b.reserveFor(bob)
	_, third := b.reserveFor(deaf)
	if first || !second || third {
		t.Fatal(first, second, third)
	}
	b.releaseFor(c, bob)
	if free(); b.bytes.Load() != 0 {
		t.Errorf("%d bytes are left", b.bytes.Load())
	}
}

func TestBudgetAllocatesNothingWithoutLoad(t *testing.T) {
	b := &budget{limit: testBudget}
	b.reserve(&wire.Forward{To: "ann"}, 1<<20)
	if n := testing.AllocsPerRun(100, func() { hasCapacity(b, "a", "bob", 100) }); n != 0 || b.byTenant != nil {
		t.Errorf("%v allocations, shares %v", n, b.byTenant)
	}
}

func TestReturnedMessageNeedsNoShare(t *testing.T) {
	g := newRouterRig(t)
	m := wire.Forward{To: "nobody", From: "ann", Instance: 1, Counter: 1, Ack: wire.AckOwner, Payload: make([]byte, 1000)}
	for ok := true; ok; {
		_, ok = g.inFlight.reserveFor(&m)
	}
	used := g.inFlight.bytes.Load()
	var got wire.Code
	g.SendReturned(1, []Returned{{Message: m, Deadline: clock.Now() + proofTime, Report: func(o wire.Outcome) { got = o.Code }}})
	if left := g.inFlight.bytes.Load(); got != wire.Offline || left != used {
		t.Errorf("%v with %d bytes in use, want offline with %d", got, left, used)
	}
}
