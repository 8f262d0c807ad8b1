package embedded

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/node/internal/store/mqttstate"
)

// finishWith is finish for a batch that has also changed the MQTT state.
func (b *batch) finishWith(e *mqttstate.Effects) error {
	var k []byte // Pebble copies it
	for _, row := range e.Rows {
		k = append(append(k[:0], rowMQTTState), row.Key...)
		if row.Value == nil {
			b.delete(k)
		} else {
			b.set(k, row.Value)
		}
	}
	for tenant, gained := range e.Usage {
		u, err := b.usageOf(tenant)
		if err != nil {
			return err
		}
		u.Messages += gained.Messages
		u.Bytes += gained.Bytes
		b.deletes = b.deletes || gained.Bytes < 0
	}
	b.recordVersion(e)
	return b.finish()
}

// mqttStateRows implements mqttstate.Rows.
type mqttStateRows struct{ s *State }

func mqttStateKey(k []byte) []byte {
	return append(append(make([]byte, 0, 1+len(k)), rowMQTTState), k...)
}

func (r mqttStateRows) Get(keys [][]byte) (values [][]byte, err error) {
	values = make([][]byte, len(keys))
	for i := 0; i < len(keys) && err == nil; i++ {
		values[i], err = r.s.get(mqttStateKey(keys[i]))
	}
	return values, err
}

func (r mqttStateRows) Scan(ranges []mqttstate.Range) (found [][]mqttstate.Row, err error) {
	it, err := r.s.db.NewIter(&pebble.IterOptions{})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	found = make([][]mqttstate.Row, len(ranges))
	for i, in := range ranges {
		if in.Limit <= 0 || bytes.Compare(in.From, in.To) >= 0 {
			continue
		}
		it.SetBounds(mqttStateKey(in.From), mqttStateKey(in.To))
		for ok := it.First(); ok; ok = len(found[i]) < in.Limit && it.Next() {
			v, err := it.ValueAndErr()
			if err != nil {
				return nil, err
			}
			found[i] = append(found[i], mqttstate.Row{Key: bytes.Clone(it.Key()[1:]), Value: bytes.Clone(v)})
		}
		if err := it.Error(); err != nil {
			return nil, err
		}
	}
	return found, nil
}

func (r mqttStateRows) Kept(at []uint64) ([]*mqttstate.Kept, error) {
	changes := make([]*store.Change, len(at))
	for i := range at {
		c, err := r.s.change(store.At(at[i]))
		if err != nil {
			return nil, err
		}
		changes[i] = c
	}
	return store.KeptOf(changes, r.s.attributesIn)
}

func (r mqttStateRows) Members(memberships []mqttstate.Membership) ([]bool, error) {
	taken := make([]bool, len(memberships))
	for i, membership := range memberships {
		group := conversation(membership.Tenant, "", store.AddressOf(wire.ToGroup, membership.Group))
		m, err := r.s.membership(hashOfUser(membership.Tenant, membership.User), group)
		if err != nil {
			return nil, err
		}
		taken[i] = m != nil
	}
	return store.WithoutSelfMade(memberships, taken, r.s.attributesIn)
}

func (r mqttStateRows) Unread(tenant, name string, since uint64, limit int) (found []uint64, err error) {
	user, floor := hashOfUser(tenant, name), max(store.At(since), r.s.now().first)
	in, left := key(rowMembership, []hash{user}), mqttstate.MaxUnreadConversations
	for k, v := range r.s.rows(in, after(in), false, &err) {
		if left == 0 {
			break
		}
		left--
		if v[32]&leftBit != 0 || wire.Kind(v[32]) == wire.ToGroup {
			continue
		}
		m, err := decodeMembership(v)
		if err != nil {
			return nil, err
		}
		more, err := r.unreadIn(hash(k[17:33]), user, m, floor, limit, m.To.Name == name)
		if err != nil {
			return nil, err
		}
		found = append(found, more...)
		if len(found) >= 2*limit {
			found = highest(found, limit)
			floor = store.At(found[limit-1])
		}
	}
	return highest(found, limit), err
}

// unreadIn is Unread for one conversation. The user's own messages count only with toSelf.
func (r mqttStateRows) unreadIn(conv, user hash, m *store.Membership, floor store.At, limit int, toSelf bool) (found []uint64, err error) {
	in := key(rowIndex, []hash{conv})
	for k, v := range r.s.rows(in, after(in), true, &err) {
		seq, at := store.Seq(number(k, 1)), store.At(number(k, 0))
		if len(found) == limit || at <= floor || seq <= max(m.Read, m.Joined) {
			break
		}
		if v[0] != byte(store.Send) || hiddenFrom(v, user) || isImported(v) || bytes.Equal(v[1:indexBytes], nobody) {
			continue
		}
		if toSelf || !bytes.Equal(v[1:5], user[:4]) {
			found = append(found, uint64(at))
		}
	}
	return found, err
}

// highest returns up to limit of the numbers, in falling order.
func highest(numbers []uint64, limit int) []uint64 {
	slices.Sort(numbers)
	slices.Reverse(numbers)
	return numbers[:min(len(numbers), limit)]
}

// ReadMQTTState calls read with this copy's MQTT state of sessions. read must not keep the rows.
func (g *Group) ReadMQTTState(_ context.Context, read func(*mqttstate.State, mqttstate.Rows) error) (err error) {
	if err := g.machine.enter(); err != nil {
		return err
	}
	defer g.machine.leave(&err)
	return read(g.machine.state.mqttState, mqttStateRows{g.machine.state})
}
