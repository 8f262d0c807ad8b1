// Package sys counts what the MQTT clients of a node do, and words it as Mosquitto's $SYS topics do. Each tenant
// has numbers of its own.
package sys

import (
	"maps"
	"math"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

// Prefix begins all topics of this package.
const Prefix = "$SYS/broker/"

// Interval is the time between two updates for a subscriber.
const Interval = 10 * time.Second

// The numbers of a tenant outlast its connections, because devices may connect only to publish. Without a connection,
// they are forgotten after one to two times keptFor, or earlier if the node has keptTenants. Only the cap applies to
// the default tenant.
const (
	keptFor     = 30 * time.Minute
	keptTenants = 4096
)

// Broker has the numbers of one node. Several goroutines may use it.
type Broker struct {
	version string
	started time.Time

	mu      sync.Mutex // taken before that of a tenant
	tenants map[string]*tenant
	sweepAt int         // the number of tenants at which idle ones are forgotten
	expiry  *time.Timer // nil while there is at most the default tenant
}

// New returns a Broker whose uptime begins now.
func New(version string) *Broker {
	return &Broker{version: version, started: time.Now(), tenants: map[string]*tenant{}, sweepAt: keptTenants}
}

type tenant struct {
	meters [8]Meter // several, so that busy connections seldom share a cache line
	broker *Broker

	mu        sync.Mutex
	open      int // meters in use
	opened    uint
	closed    time.Time // when a meter last was
	connected int64
	most      int64
	sampled   time.Time
	loads     [4]load
}

// Meter counts for some connections of one tenant.
type Meter struct {
	In, Out       Flow
	subscriptions atomic.Int64
	tenant        *tenant
}

// Flow counts the packets of one direction.
type Flow struct{ publishes, others, bytes atomic.Int64 }

// Count records a packet of size bytes.
func (f *Flow) Count(size int, publish bool) {
	f.bytes.Add(int64(size))
	if publish {
		f.publishes.Add(1)
	} else {
		f.others.Add(1)
	}
}

// Open returns the meter for a new connection, which must close it.
func (b *Broker) Open(name string) *Meter {
	b.mu.Lock()
	defer b.mu.Unlock()
	t := b.tenants[name]
	if t == nil {
		b.sweepLocked()
		t = &tenant{broker: b, sampled: time.Now()}
		for i := range t.meters {
			t.meters[i].tenant = t
		}
		b.tenants[name] = t
	}
	if name != "" && b.expiry == nil {
		b.expiry = time.AfterFunc(keptFor, b.expire)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.open++
	t.opened++
	return &t.meters[t.opened%uint(len(t.meters))]
}

func (b *Broker) sweepLocked() {
	if len(b.tenants) < b.sweepAt {
		return
	}
	maps.DeleteFunc(b.tenants, func(_ string, t *tenant) bool {
		t.mu.Lock()
		defer t.mu.Unlock()
		return t.open == 0
	})
	b.sweepAt = max(keptTenants, 2*len(b.tenants))
}

// expire forgets the tenants that have had no connection for keptFor.
func (b *Broker) expire() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.expiry = nil
	for name, t := range b.tenants {
		t.mu.Lock()
		gone := t.open == 0 && time.Since(t.closed) >= keptFor
		t.mu.Unlock()
		switch {
		case name == "":
		case gone:
			delete(b.tenants, name)
		case b.expiry == nil:
			b.expiry = time.AfterFunc(keptFor, b.expire)
		}
	}
}

// Connected records that the connection's client is welcome.
func (m *Meter) Connected() {
	t := m.tenant
	t.mu.Lock()
	defer t.mu.Unlock()
	t.connected++
	t.most = max(t.most, t.connected)
}

// Subscribed records a change in the number of subscriptions.
func (m *Meter) Subscribed(more int) { m.subscriptions.Add(int64(more)) }

// Close records the end of a connection. connected says whether it has called Connected.
func (m *Meter) Close(connected bool) {
	t := m.tenant
	t.mu.Lock()
	defer t.mu.Unlock()
	t.open--
	t.closed = time.Now()
	if connected {
		t.connected--
	}
}

// Value is the payload of a topic.
type Value struct{ Topic, Payload string }

// totals are the sums of some flows.
type totals struct{ publishes, packets, bytes int64 }

func (t *totals) add(f *Flow) {
	publishes := f.publishes.Load()
	t.publishes += publishes
	t.packets += publishes + f.others.Load()
	t.bytes += f.bytes.Load()
}

// Values returns all topics as the meter's tenant sees them now, always in the same order.
func (m *Meter) Values() []Value {
	t := m.tenant
	t.mu.Lock()
	defer t.mu.Unlock()
	var in, out totals
	var subscriptions int64
	for i := range t.meters {
		in.add(&t.meters[i].In)
		out.add(&t.meters[i].Out)
		subscriptions += t.meters[i].subscriptions.Load()
	}
	now := time.Now()
	values := []Value{
		{Prefix + "version", "imroute version " + t.broker.version},
		{Prefix + "uptime", strconv.Itoa(int(now.Sub(t.broker.started).Seconds())) + " seconds"},
		number("clients/connected", t.connected),
		number("clients/active", t.connected),
		number("clients/total", t.connected),
		number("clients/maximum", t.most),
		number("subscriptions/count", subscriptions),
		number("publish/messages/received", in.publishes),
		number("publish/messages/sent", out.publishes),
	}
	passed := now.Sub(t.sampled)
	for i, counter := range [len(t.loads)]struct {
		name  string
		total int64
	}{{"messages/received", in.packets}, {"messages/sent", out.packets}, {"bytes/received", in.bytes}, {"bytes/sent", out.bytes}} {
		if passed >= time.Second {
			t.loads[i].sample(counter.total, passed)
			t.sampled = now
		}
		values = t.loads[i].append(append(values, number(counter.name, counter.total)), counter.name)
	}
	return values
}

func number(name string, n int64) Value { return Value{Prefix + name, strconv.FormatInt(n, 10)} }

// spans are the minutes over which loads are averaged.
var spans = [...]int{1, 5, 15}

// load has the moving averages of what a counter gains in a minute. It is sampled only when somebody reads it,
// and takes the rate in between to be steady.
type load struct {
	total    int64
	averages [len(spans)]float64
}

func (l *load) sample(total int64, passed time.Duration) {
	rate := float64(total-l.total) / passed.Minutes()
	l.total = total
	for i, span := range spans {
		l.averages[i] = rate + (l.averages[i]-rate)*math.Exp(-passed.Minutes()/float64(span))
	}
}

func (l *load) append(values []Value, name string) []Value {
	for i, span := range spans {
		topic := Prefix + "load/" + name + "/" + strconv.Itoa(span) + "min"
		values = append(values, Value{topic, strconv.FormatFloat(l.averages[i], 'f', 2, 64)})
	}
	return values
}
