package routing

import (
	"strings"
	"sync"
	"sync/atomic"

	"imroute/mesh/wire"
)

// budget limits the memory of the messages that wait on this node, and keeps a part of it for everybody.
//
// While little is in use, a message only adds to the total, which needs no lock. Above commonEighths, each further
// message is also charged to its recipient and its tenant, and is refused if either has too much compared with what
// is still free. So whoever takes capacity lowers their own limit too, and a recipient or tenant that never lets its
// messages end leaves the others a part of the rest, without a fixed quota that an only tenant could not exceed.
type budget struct {
	limit int64
	bytes atomic.Int64

	mu          sync.Mutex
	byRecipient map[destination]int64
	byTenant    map[string]int64
}

const (
	inFlightCost  = 256 // bytes that a message takes in addition to its payload
	commonEighths = 3   // of the limit, which are not charged to anybody

	// A recipient may have an eighth of what is free, and a tenant eight times as much as is free.
	shareRatio = 8
)

type destination struct {
	tenant, to string
	kind       wire.Kind
}

// charge is what a message counts in the shares of a budget. Most messages have none.
type charge struct {
	to                    destination
	toRecipient, toTenant int64
}

// reserve counts n bytes for m. It returns false if there is no capacity. A single message may exceed the limit,
// because it could never be sent otherwise. release must get the same n, and the charge, which may be nil.
func (b *budget) reserve(m *wire.Forward, n int) (_ *charge, ok bool) { return b.take(m, n, n) }

// take is reserve for a message that keeps more bytes alive than it adds, because it shares them.
func (b *budget) take(m *wire.Forward, added, kept int) (c *charge, ok bool) {
	cost := int64(added + inFlightCost)
	all := b.bytes.Add(cost)
	if all <= b.limit/8*commonEighths || all == cost {
		return nil, true
	}
	if all <= b.limit {
		c = b.charge(destination{m.Tenant, m.To, m.Kind}, int64(kept+inFlightCost), cost, b.limit-all)
	}
	if c == nil {
		b.bytes.Add(-cost)
	}
	return c, c != nil
}

// charge returns nil if the recipient or its tenant has used up its share.
func (b *budget) charge(to destination, toRecipient, toTenant, free int64) *charge {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.byRecipient[to] > free/shareRatio || b.byTenant[to.tenant]/shareRatio > free {
		return nil
	}
	if b.byTenant == nil {
		b.byRecipient, b.byTenant = map[destination]int64{}, map[string]int64{}
	}
	to.tenant, to.to = strings.Clone(to.tenant), strings.Clone(to.to)
	b.byRecipient[to] += toRecipient
	b.byTenant[to.tenant] += toTenant
	return &charge{to, toRecipient, toTenant}
}

func (b *budget) release(c *charge, n int) {
	b.bytes.Add(-int64(n + inFlightCost))
	if c == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	subtract(b.byRecipient, c.to, c.toRecipient)
	subtract(b.byTenant, c.to.tenant, c.toTenant)
}

func subtract[K comparable](sums map[K]int64, key K, n int64) {
	if sums[key] -= n; sums[key] == 0 {
		delete(sums, key)
	}
}

// reserveFor is reserve for a clone of m. Of the messages that share a payload, only the first one adds it to the
// total and to its tenant's share.
func (b *budget) reserveFor(m *wire.Forward) (_ *charge, ok bool) {
	added := m.Bytes()
	if m.Sharers != nil && m.Sharers.Add(1) > 1 {
		added -= len(m.Payload)
	}
	c, ok := b.take(m, added, m.Bytes())
	if !ok {
		b.bytes.Add(int64(added - unshare(m))) // another sharer may have relied on this one to add the payload
	}
	return c, ok
}

// reserveAlways is reserveFor for a message that another limit bounds, and that shares no payload. It has no charge.
func (b *budget) reserveAlways(m *wire.Forward) { b.bytes.Add(int64(m.Bytes() + inFlightCost)) }

// releaseFor undoes reserveFor.
func (b *budget) releaseFor(c *charge, m *wire.Forward) { b.release(c, unshare(m)) }

// unshare returns the bytes that are freed with a clone of m.
func unshare(m *wire.Forward) int {
	if m.Sharers != nil && m.Sharers.Add(-1) > 0 {
		return m.Bytes() - len(m.Payload)
	}
	return m.Bytes()
}
