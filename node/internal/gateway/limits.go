package gateway

import (
	"cmp"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/textfile"
)

// Limits bound what clients may use. Zero in any field means no limit.
//
// The node that a client is connected to keeps that client's limits exactly. A tenant's limits hold
// for the whole cluster: each node that takes clients enforces an equal share. A tenant whose
// clients are spread unevenly therefore gets less than its limit, and never more. A rate may be
// exceeded for a moment by what was saved up: see Limiting.Burst.
type Limits struct {
	ClientRate  int // messages a second of one client
	ClientBytes int // bytes of payload a second of one client

	TenantRate     int // messages a second of all clients of a tenant
	TenantBytes    int // bytes of payload a second of all clients of a tenant
	TenantSessions int // connections of a tenant
	TenantLogins   int // logins a second of a tenant
	TenantGroups   int // groups of a tenant with members on one node
}

// Validate names the field at fault.
func (l Limits) Validate() error {
	for _, f := range []struct {
		name string
		v    int
		most int
	}{
		{"client-rate", l.ClientRate, maxRate},
		{"client-bytes", l.ClientBytes, maxByteRate},
		{"tenant-rate", l.TenantRate, maxRate},
		{"tenant-bytes", l.TenantBytes, maxByteRate},
		{"tenant-sessions", l.TenantSessions, 1 << 30},
		{"tenant-logins", l.TenantLogins, maxRate},
		{"tenant-groups", l.TenantGroups, 1 << 30},
	} {
		if f.v < 0 || f.v > f.most {
			return fmt.Errorf("%s is %d: want 1 to %d, or 0 for no limit", f.name, f.v, f.most)
		}
	}
	return nil
}

const (
	maxRate     = 1e7
	maxByteRate = 1e9

	// leastBurst allows for the coarse clock, which stands still for a tick.
	leastBurst = 2 * tick
)

// Limiting sets the limits of a gateway.
type Limiting struct {
	Limits                    // of clients and tenants without limits of their own
	Tenants map[string]Limits // by tenant, each in place of all of Limits. Must not change
	File    string            // has Tenants, see parseTenantLimits. Empty: none
	Burst   time.Duration     // a rate times Burst may be saved up. Default 1 s, 500 ms to 1 min
}

// Validate reads File and sets defaults.
func (l *Limiting) Validate() error {
	l.Burst = cmp.Or(l.Burst, time.Second)
	if l.Burst < leastBurst || l.Burst > time.Minute {
		return fmt.Errorf("limit-burst is %v: want %v to 1m", l.Burst, leastBurst)
	}
	if err := l.Limits.Validate(); err != nil {
		return err
	}
	if l.File != "" && l.Tenants == nil {
		b, err := textfile.Read(l.File, maxTenantsFile)
		if err != nil {
			return fmt.Errorf("tenants: %w", err)
		}
		if l.Tenants, err = parseTenantLimits(b, l.Limits); err != nil {
			return fmt.Errorf("tenants: %s: %w", l.File, err)
		}
	}
	for name, t := range l.Tenants {
		if err := cmp.Or((wire.ClientID{Tenant: name, ID: "x"}).Validate(), t.Validate()); err != nil {
			return fmt.Errorf("tenant %.80q: %w", name, err)
		}
	}
	return nil
}

// bucket is a token bucket in one number (the generic cell rate algorithm): the moment at which all
// that was taken is paid for. A moment in the past is credit, one in the future is debt. Times are
// those of the coarse clock, in nanoseconds.
type bucket struct{ paid atomic.Int64 }

// take takes something that costs so many nanoseconds. If that is more than burst allows, take
// takes nothing and returns how long to wait. A cost above burst passes when there is no debt.
func (b *bucket) take(cost, burst, now int64) (wait int64) {
	for {
		paid := b.paid.Load()
		from := max(paid, now)
		if over := from + cost - now - burst; over > 0 && from > now {
			return min(over, from-now)
		}
		if b.paid.CompareAndSwap(paid, from+cost) {
			return 0
		}
	}
}

// price returns what n units cost at so many a second, shared by several nodes.
func price(n, rate, nodes int) int64 {
	return int64(n) * int64(time.Second) / int64(rate) * int64(nodes)
}

// meter holds the buckets of one client, or of one tenant on this node. A client keeps its meter
// when it logs in again, until everything is paid for.
type meter struct {
	traffic
	logins bucket
	pieces traffic // the share that is reserved for streams

	sessions int // of a client; guarded by tenants.mu
}

type traffic struct{ messages, bytes bucket }

func (m *meter) debt(now int64) bool {
	return max(m.messages.paid.Load(), m.bytes.paid.Load(), m.logins.paid.Load()) > now
}

// tenant is the state that all sessions of one tenant on this node share.
type tenant struct {
	limits atomic.Pointer[Limits]
	meter  meter
	room   *wire.Room   // for large frames under way
	open   atomic.Int64 // see Session.mayWait

	sessions int // guarded by tenants.mu
}

// tenants holds the tenants that have sessions here, or debts.
type tenants struct {
	cluster  Cluster
	limiting Limiting
	nodes    atomic.Int64 // that share the limits of a tenant
	reserve  *wire.Room   // of the gateway
	share    int          // bytes of reserve that one tenant may use

	mu  sync.Mutex
	own map[string]Limits // of tenants with limits of their own. The map never changes
	all map[string]*tenant

	clients map[wire.ClientID]*meter // that have sessions, or debts
	left    map[wire.ClientID]*meter // those of clients without a session
}

func newTenants(l Limiting, cluster Cluster, reserve *wire.Room) *tenants {
	t := &tenants{
		limiting: l, cluster: cluster, reserve: reserve, share: reserve.Free() / 2, own: l.Tenants,
		all: map[string]*tenant{}, clients: map[wire.ClientID]*meter{}, left: map[wire.ClientID]*meter{},
	}
	t.nodes.Store(1)
	return t
}

// ReadLimits reads the file with the limits of tenants anew. They hold for present sessions too,
// except that no session is closed. After an error the old limits stay.
func (g *Gateway) ReadLimits() error {
	l := g.cfg.Limits
	l.Tenants = nil
	if err := l.Validate(); err != nil {
		return err
	}
	ts := g.tenants
	ts.mu.Lock()
	defer ts.mu.Unlock()
	ts.own = l.Tenants
	for name, t := range ts.all {
		t.limits.Store(ts.limitsLocked(name))
	}
	return nil
}

func (ts *tenants) limitsLocked(name string) *Limits {
	if own, ok := ts.own[name]; ok {
		return &own
	}
	return &ts.limiting.Limits
}

// loginShare is the part of a tenant's logins that one client may use: a tenth.
const loginShare = 10

// enter counts a session in. An error says why the session may not log in.
func (ts *tenants) enter(client wire.ClientID, now int64) (*tenant, *meter, Drop, error) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	name := client.Tenant
	t := ts.all[name]
	if t == nil {
		t = &tenant{room: ts.reserve.Part(ts.share)}
		t.limits.Store(ts.limitsLocked(name))
		ts.all[name] = t
	}
	limits := t.limits.Load()
	nodes := int(ts.nodes.Load())
	if most := limits.TenantSessions; most > 0 {
		nodes = ts.count() // a node may just have come
		if here := (most + nodes - 1) / nodes; t.sessions >= here {
			return nil, nil, DropTenantSessions, fmt.Errorf("tenant %q has reached its limit of connections on this node, %d of %d in the cluster", name, here, most)
		}
	}
	m := ts.clients[client]
	if m == nil {
		m = &meter{}
		ts.clients[client] = m
		ts.left[client] = m
	}
	if r := limits.TenantLogins; r > 0 {
		each := max(1, r/loginShare)
		if m.logins.take(price(1, each, 1), int64(ts.limiting.Burst), now) > 0 {
			return nil, nil, DropTenantLogins, fmt.Errorf("this client exceeds its limit of %d logins per second: wait for retry_ms", each)
		}
		if t.meter.logins.take(price(1, r, nodes), int64(ts.limiting.Burst), now) > 0 {
			m.logins.paid.Add(-price(1, each, 1))
			return nil, nil, DropTenantLogins, fmt.Errorf("tenant %q exceeds its limit of %d logins per second in the cluster: wait for retry_ms", name, r)
		}
	}
	t.sessions++
	m.sessions++
	delete(ts.left, client)
	return t, m, 0, nil
}

// leave ends what enter began.
func (ts *tenants) leave(t *tenant, client wire.ClientID) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	t.sessions--
	m := ts.clients[client]
	if m.sessions--; m.sessions == 0 {
		ts.left[client] = m
	}
}

// count asks how many nodes there are.
func (ts *tenants) count() int {
	nodes := max(1, ts.cluster.NodesUp())
	ts.nodes.Store(int64(nodes))
	return nodes
}

// second counts the nodes, and forgets tenants without sessions and debts.
func (ts *tenants) second(now int64) {
	ts.count()
	ts.mu.Lock()
	defer ts.mu.Unlock()
	for name, t := range ts.all {
		if t.sessions == 0 && t.open.Load() == 0 && !t.meter.debt(now) {
			delete(ts.all, name)
		}
	}
	for client, m := range ts.left {
		if !m.debt(now) {
			delete(ts.left, client)
			delete(ts.clients, client)
		}
	}
}

// charge takes one message of size bytes from all buckets that apply, or from none. It returns how
// long to wait and why, or 0.
func (ts *tenants) charge(t *tenant, own *meter, size int, now int64) (wait int64, why Drop) {
	return ts.budgetOf(t, own).charge(ts.limiting.Burst, size, now)
}

// budget is the buckets that a client's frame is charged to.
type budget struct {
	client, tenant *traffic
	limits         *Limits
	nodes          int
	divisor        int // of all rates
}

func (ts *tenants) budgetOf(t *tenant, own *meter) budget {
	return budget{
		client: &own.traffic, tenant: &t.meter.traffic, limits: t.limits.Load(), nodes: int(ts.nodes.Load()), divisor: 1,
	}
}

func (b budget) charge(burst time.Duration, size int, now int64) (wait int64, why Drop) {
	nodes, limits := b.nodes*b.divisor, b.limits
	buckets := [...]struct {
		b              *bucket
		n, rate, nodes int
		why            Drop
	}{
		{&b.client.messages, 1, limits.ClientRate, b.divisor, DropClientRate},
		{&b.client.bytes, size, limits.ClientBytes, b.divisor, DropClientBytes},
		{&b.tenant.bytes, size, limits.TenantBytes, nodes, DropTenantBytes},
		{&b.tenant.messages, 1, limits.TenantRate, nodes, DropTenantRate},
	}
	for i := range buckets {
		x := &buckets[i]
		if x.rate == 0 {
			continue
		}
		if wait = x.b.take(price(x.n, x.rate, x.nodes), int64(burst), now); wait == 0 {
			continue
		}
		for _, taken := range buckets[:i] {
			if taken.rate > 0 {
				taken.b.paid.Add(-price(taken.n, taken.rate, taken.nodes))
			}
		}
		return wait, x.why
	}
	return 0, 0
}

// enterTenant counts a session that logs in among those of its tenant.
func (r *reader) enterTenant() *wire.Error {
	s := r.s
	if s.g.tenants == nil {
		return nil
	}
	t, m, why, err := s.g.tenants.enter(s.client, int64(s.g.coarseNow()))
	if err != nil {
		s.g.st.drop(why, 1)
		if sl := s.slot(); sl != nil {
			sl.full.Store(why == DropTenantSessions)
		}
		return wire.Errorf(wire.Busy, "%v", err)
	}
	s.tenant, r.meter = t, m
	return nil
}

// withinLimits reports whether the session may send f now. If not, the client has been told.
func (r *reader) withinLimits(f *wire.Frame) bool {
	s := r.s
	if !s.metered() {
		return true
	}
	wait, why := s.g.tenants.charge(s.tenant, r.meter, len(f.Payload)+len(f.Data), int64(s.g.coarseNow()))
	if wait == 0 {
		return true
	}
	s.g.st.drop(why, 1)
	who, what := "this client", "messages"
	if why == DropTenantRate || why == DropTenantBytes {
		who = "this tenant"
	}
	if why == DropClientBytes || why == DropTenantBytes {
		what = "bytes"
	}
	retry := max(1, (time.Duration(wait)+tick-1)/tick) * tick // the coarse clock moves once a tick
	r.refuse(f, wire.Frame{
		Code: wire.RateLimited, RetryMS: uint32(retry.Milliseconds()),
		Text: who + " exceeds its limit of " + what + " per second",
	})
	return false
}

// pace delays a client that joins or watches more often than it may send. A refusal would keep a
// program that returns with many groups out of some of them.
func (r *reader) pace() { r.paceBytes(0) }

// paceBytes waits until the session may send a message of size bytes.
func (r *reader) paceBytes(size int) {
	if r.s.metered() {
		r.paceBy(r.s.g.tenants.charge, size)
	}
}

// paceChange waits until the session may make a stored change.
func (r *reader) paceChange(f *wire.Frame) {
	if f.Type == wire.TypeAppend && r.s.metered() {
		r.pacePiece(f)
	} else {
		r.paceBytes(len(f.Payload) + len(f.OwnData))
	}
}

// paceBy waits until charge succeeds. The client's pings go unread meanwhile, so it gets a pong about once a
// second. Otherwise it would take the node for dead, and move. These pongs ask for patience, because plain ones
// mean a slow upload, after which a client is slow to leave a frozen node.
func (r *reader) paceBy(charge func(t *tenant, own *meter, size int, now int64) (int64, Drop), size int) {
	s := r.s
	var silent time.Duration
	for {
		wait, _ := charge(s.tenant, r.meter, size, int64(s.g.coarseNow()))
		if wait == 0 {
			return
		}
		pause := min(time.Duration(wait)+tick, time.Second)
		t := time.NewTimer(pause)
		select {
		case <-t.C:
			r.keepStreamsAlive(pause)
			if silent += pause; silent >= time.Second && s.liveness.upload.shown {
				silent = 0
				s.liveness.pongUnasked(time.Second)
			}
		case <-s.fenced:
			t.Stop()
			return
		}
	}
}
