package embedded

import (
	"encoding/binary"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"imroute/node/internal/store"
)

// tally is what a batch changes in the rows of Usage.
type tally struct {
	counts  bool                    // the state has such rows
	before  map[string]store.Usage  // the rows as they were
	usage   map[string]*store.Usage // and as they will be
	deleted map[store.At]deleted    // messages of earlier batches, so that each is subtracted once
}

// deleted is a message as the index had it.
type deleted struct {
	conv hash
	size uint32
}

func payloadSize(indexValue []byte) uint32 { return binary.BigEndian.Uint32(indexValue[5:]) }

func decodeUsage(tenant string, v []byte) store.Usage { // no row counts as zeros
	return store.Usage{Tenant: tenant, Bytes: int64(number(v, 2)), Messages: int64(number(v, 1)), Quota: int64(number(v, 0))}
}

// allUsage answers a store.UsageQuery.
func (s *State) allUsage() (all []store.Usage, err error) {
	for k, v := range s.rows([]byte{rowUsage}, []byte{rowUsage + 1}, false, &err) {
		all = append(all, decodeUsage(string(k[1:]), v))
	}
	return all, err
}

func usageKey(tenant string) []byte { return append([]byte{rowUsage}, tenant...) }

// usageOf returns the row of a tenant, to be changed.
func (b *batch) usageOf(tenant string) (*store.Usage, error) {
	if u := b.tally.usage[tenant]; u != nil {
		return u, nil
	}
	u, err := b.s.usage(tenant)
	b.tally.before[tenant], b.tally.usage[tenant] = u, &u
	return &u, err
}

// usage reads the row of a tenant. Only the goroutine that applies may call it.
func (s *State) usage(tenant string) (store.Usage, error) {
	if u, ok := s.usages.Get(tenant); ok {
		return u, nil
	}
	v, err := s.get(usageKey(tenant))
	return decodeUsage(tenant, v), err
}

// recordUsage remembers the rows of a batch that was committed, so that the next one need not read them.
func (s *State) recordUsage(t *tally) {
	s.counted = s.counted || t.counts
	for tenant, u := range t.usage {
		s.usages.Put(tenant, *u)
	}
}

// count adds messages and the bytes of their payloads to a tenant. Negative numbers subtract.
func (b *batch) count(tenant string, messages, payload int64) error {
	u, err := b.usageOf(tenant)
	u.Messages += messages
	u.Bytes += messages*store.MessageBytes + payload
	return err
}

// loadUsage gives the Txn its quotas. The first batch of format 3 counts what is stored.
func (b *batch) loadUsage() error {
	if b.format < store.Format3 {
		return nil
	}
	b.tally = tally{counts: true, before: map[string]store.Usage{}, usage: map[string]*store.Usage{}, deleted: map[store.At]deleted{}}
	if err := b.countOnce(); err != nil {
		return err
	}
	var rows []store.Usage
	for _, tenant := range b.Tenants() {
		u, err := b.usageOf(tenant)
		if err != nil {
			return err
		}
		rows = append(rows, *u)
	}
	b.Limit(rows)
	return nil
}

// countOnce calls countAll unless an earlier batch has.
func (b *batch) countOnce() error {
	if b.s.counted {
		return nil
	}
	upgraded, err := b.s.get([]byte{rowUpgraded})
	if err != nil || upgraded != nil {
		return err
	}
	b.set([]byte{rowUpgraded}, numbers(uint64(b.Time.UnixMilli())))
	return b.countAll()
}

// countAll reads the whole index, and one message of each conversation for the name of its tenant.
func (b *batch) countAll() (err error) {
	var conv hash
	var first *store.Change // of conv
	for k, v := range b.s.rows([]byte{rowIndex}, []byte{rowIndex + 1}, false, &err) {
		at := store.At(number(k, 0))
		if store.Kind(v[0]) != store.Send || at <= b.s.first {
			continue
		}
		if first == nil || hash(k[1:]) != conv {
			conv = hash(k[1:])
			if first, err = b.s.change(at); err != nil {
				return err
			}
		}
		if first == nil {
			continue
		}
		if err := b.count(first.Tenant, 1, int64(payloadSize(v))); err != nil {
			return err
		}
	}
	return err
}

// recordDeleted must be called for each row of the index whose change is deleted.
func (b *batch) recordDeleted(conv hash, at store.At, indexValue []byte) {
	if b.tally.counts && store.Kind(indexValue[0]) == store.Send {
		b.tally.deleted[at] = deleted{conv, payloadSize(indexValue)}
	}
}

// SetQuota implements store.Upkeep.
func (b *batch) SetQuota(q store.QuotaSetting) error {
	u, err := b.usageOf(q.Tenant)
	u.Quota = q.Bytes
	return err
}

// writeUsage counts what the batch has stored and deleted. It must follow all deletions.
func (b *batch) writeUsage() error {
	if !b.tally.counts {
		return nil
	}
	if err := errors.Join(b.countFresh(), b.countRecalled(), b.countDeleted(), b.countExpired()); err != nil {
		return err
	}
	for tenant, u := range b.tally.usage {
		switch {
		case *u == b.tally.before[tenant]:
		case u.Messages == 0 && u.Bytes == 0 && u.Quota == 0:
			b.delete(usageKey(tenant))
		default:
			b.set(usageKey(tenant), numbers(uint64(u.Bytes), uint64(u.Messages), uint64(u.Quota)))
		}
	}
	return nil
}

func (b *batch) countFresh() error {
	for i := range b.Fresh {
		if c := &b.Fresh[i]; c.Kind == store.Send {
			if err := b.count(c.Tenant, 1, int64(len(c.Payload))); err != nil {
				return err
			}
		}
	}
	return nil
}

// countRecalled subtracts the payloads of earlier messages, unless these go as a whole.
func (b *batch) countRecalled() error {
	for _, c := range b.Recalled {
		if _, deleted := b.tally.deleted[c.At]; deleted || c.At <= b.first || c.At > b.s.last {
			continue
		}
		at, v, err := b.s.indexed(conversationOf(&c.Op), c.Seq)
		if at != 0 {
			err = b.count(c.Tenant, 0, -int64(payloadSize(v)))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (b *batch) countDeleted() error {
	tenants := map[hash]string{}
	for at, d := range b.tally.deleted {
		if _, known := tenants[d.conv]; !known {
			c, err := b.s.change(at)
			if err != nil {
				return err
			}
			if c == nil {
				continue
			}
			tenants[d.conv] = c.Tenant
		}
		if err := b.count(tenants[d.conv], -1, -int64(d.size)); err != nil {
			return err
		}
	}
	return nil
}

// countExpired reads what an Expire deletes. That is little, because a Forget comes first for each
// conversation with a text in that range.
func (b *batch) countExpired() (err error) {
	if b.first == b.s.first {
		return nil
	}
	it, err := b.s.db.NewIter(&pebble.IterOptions{
		LowerBound: key(rowChange, nil, uint64(b.s.first)+1), UpperBound: key(rowChange, nil, uint64(b.first)+1),
	})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	for ok := it.First(); ok; ok = it.Next() {
		if _, counted := b.tally.deleted[store.At(number(it.Key(), 0))]; counted {
			continue
		}
		var c store.Change
		v, err := it.ValueAndErr()
		if err == nil {
			err = store.DecodeChange(&c, v)
		}
		if err == nil && c.Kind == store.Send {
			err = b.count(c.Tenant, -1, -int64(len(c.Payload)))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
