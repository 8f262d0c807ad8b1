package persist

import (
	"context"
	"sync"

	"golang.org/x/sync/semaphore"
)

// Bytes of the messages that connections may have on their way to the store. The node's line to the
// writer refuses ops beyond 64 MiB, and SDKs use it too.
const (
	admittedPerTenant = 8 << 20
	admittedPerNode   = 24 << 20
)

// admission lets messages in by turns. Only a tenant's first few megabytes stand in the node's line, so
// its burst delays other tenants by little.
type admission struct {
	node *semaphore.Weighted

	mu      sync.Mutex
	tenants map[string]*tenantRoom
}

type tenantRoom struct {
	*semaphore.Weighted
	messages int // that wait or are admitted; guarded by admission.mu
}

func newAdmission() *admission {
	return &admission{node: semaphore.NewWeighted(admittedPerNode), tenants: map[string]*tenantRoom{}}
}

// Admit waits until there is room for a message of a tenant, or returns nil if ctx ends first. leave
// must be called once, when the store has answered.
func (st *Store) Admit(ctx context.Context, tenant string, size int) (leave func()) {
	a, cost := st.admission, min(int64(messageCost+size), admittedPerTenant)
	room := a.count(tenant, 1)
	if !acquire(ctx, room.Weighted, cost) {
		a.count(tenant, -1)
		return nil
	}
	if !acquire(ctx, a.node, cost) {
		room.Release(cost)
		a.count(tenant, -1)
		return nil
	}
	return func() {
		a.node.Release(cost)
		room.Release(cost)
		a.count(tenant, -1)
	}
}

// acquire takes free room even if ctx has ended, because a client may publish and leave at once.
func acquire(ctx context.Context, room *semaphore.Weighted, cost int64) bool {
	return room.TryAcquire(cost) || room.Acquire(ctx, cost) == nil
}

// count changes the number of a tenant's messages, and returns its room. A tenant without any is forgotten.
func (a *admission) count(tenant string, change int) *tenantRoom {
	a.mu.Lock()
	defer a.mu.Unlock()
	room := a.tenants[tenant]
	if room == nil {
		room = &tenantRoom{Weighted: semaphore.NewWeighted(admittedPerTenant)}
		a.tenants[tenant] = room
	}
	room.messages += change
	if room.messages == 0 {
		delete(a.tenants, tenant)
	}
	return room
}
