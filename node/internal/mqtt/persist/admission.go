package persist

import (
	"context"
	"sync"

	"golang.org/x/sync/semaphore"
)

// Bytes of the messages that connections may have on their way to the store. The node's connection to the
// writer refuses ops beyond 64 MiB, and SDKs use it too.
const (
	admittedPerTenant = 8 << 20
	admittedPerNode   = 24 << 20
)

// admission lets messages in by turns. Only a tenant's first few megabytes wait for that connection, so
// its burst delays other tenants by little.
type admission struct {
	node *semaphore.Weighted

	mu      sync.Mutex
	tenants map[string]*tenantBudget
}

type tenantBudget struct {
	*semaphore.Weighted
	messages int // that wait or are admitted; guarded by admission.mu
}

func newAdmission() *admission {
	return &admission{node: semaphore.NewWeighted(admittedPerNode), tenants: map[string]*tenantBudget{}}
}

// Admit waits until there is space for a message of a tenant, or returns nil if ctx ends first. leave
// must be called once, when the store has answered.
func (st *Store) Admit(ctx context.Context, tenant string, size int) (leave func()) {
	a, cost := st.admission, min(int64(messageCost+size), admittedPerTenant)
	budget := a.count(tenant, 1)
	if !acquire(ctx, budget.Weighted, cost) {
		a.count(tenant, -1)
		return nil
	}
	if !acquire(ctx, a.node, cost) {
		budget.Release(cost)
		a.count(tenant, -1)
		return nil
	}
	return func() {
		a.node.Release(cost)
		budget.Release(cost)
		a.count(tenant, -1)
	}
}

// acquire takes free space even if ctx has ended, because a client may publish and leave at once.
func acquire(ctx context.Context, budget *semaphore.Weighted, cost int64) bool {
	return budget.TryAcquire(cost) || budget.Acquire(ctx, cost) == nil
}

// count changes the number of a tenant's messages, and returns its budget. A tenant without any is forgotten.
func (a *admission) count(tenant string, change int) *tenantBudget {
	a.mu.Lock()
	defer a.mu.Unlock()
	budget := a.tenants[tenant]
	if budget == nil {
		budget = &tenantBudget{Weighted: semaphore.NewWeighted(admittedPerTenant)}
		a.tenants[tenant] = budget
	}
	budget.messages += change
	if budget.messages == 0 {
		delete(a.tenants, tenant)
	}
	return budget
}
