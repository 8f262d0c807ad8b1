// Package mqttstatetest has rows in memory, for tests of the MQTT state and of what builds on it.
package mqttstatetest

import (
	"bytes"
	"maps"
	"slices"
	"sync"

	"imroute/node/internal/store/mqttstate"
)

// Memory implements mqttstate.Rows. The zero value is empty, and safe for concurrent use.
type Memory struct {
	mu          sync.Mutex
	rows        map[string][]byte
	keys        []string // sorted; nil: they have changed
	kept        map[uint64]*mqttstate.Kept
	usage       map[string]mqttstate.Usage
	memberships map[mqttstate.Membership]bool
}

// Commit writes what a batch has changed.
func (m *Memory) Commit(e *mqttstate.Effects) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.rows == nil {
		m.rows, m.usage = map[string][]byte{}, map[string]mqttstate.Usage{}
	}
	m.keys = nil
	for _, row := range e.Rows {
		if row.Value == nil {
			delete(m.rows, string(row.Key))
		} else {
			m.rows[string(row.Key)] = bytes.Clone(row.Value)
		}
	}
	for tenant, gained := range e.Usage {
		u := m.usage[tenant]
		m.usage[tenant] = mqttstate.Usage{Messages: u.Messages + gained.Messages, Bytes: u.Bytes + gained.Bytes}
	}
	return nil
}

// Usage returns what a tenant has stored.
func (m *Memory) Usage(tenant string) mqttstate.Usage {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.usage[tenant]
}

// All returns every row.
func (m *Memory) All() map[string][]byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.rows)
}

// Keep sets the message of a conversation at a position. nil deletes it.
func (m *Memory) Keep(at uint64, k *mqttstate.Kept) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.kept == nil {
		m.kept = map[uint64]*mqttstate.Kept{}
	}
	m.kept[at] = k
}

// Get implements mqttstate.Rows.
func (m *Memory) Get(keys [][]byte) (values [][]byte, _ error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, k := range keys {
		values = append(values, bytes.Clone(m.rows[string(k)]))
	}
	return values, nil
}

// Scan implements mqttstate.Rows.
func (m *Memory) Scan(ranges []mqttstate.Range) ([][]mqttstate.Row, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.keys == nil {
		m.keys = slices.Sorted(maps.Keys(m.rows))
	}
	found := make([][]mqttstate.Row, len(ranges))
	for i, in := range ranges {
		first, _ := slices.BinarySearch(m.keys, string(in.From))
		for _, k := range m.keys[first:] {
			if k >= string(in.To) || len(found[i]) == in.Limit {
				break
			}
			found[i] = append(found[i], mqttstate.Row{Key: []byte(k), Value: bytes.Clone(m.rows[k])})
		}
	}
	return found, nil
}

// Kept implements mqttstate.Rows.
func (m *Memory) Kept(at []uint64) (kept []*mqttstate.Kept, _ error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, one := range at {
		kept = append(kept, m.kept[one])
	}
	return kept, nil
}

// Unread implements mqttstate.Rows. Nobody has read anything.
func (m *Memory) Unread(tenant, user string, after uint64, limit int) (found []uint64, _ error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for at, k := range m.kept {
		if k != nil && !k.ToGroup && k.Tenant == tenant && k.To == user && at > after {
			found = append(found, at)
		}
	}
	slices.Sort(found)
	slices.Reverse(found)
	return found[:min(len(found), limit)], nil
}

// SetMember adds a user to a group, or removes it.
func (m *Memory) SetMember(membership mqttstate.Membership, member bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.memberships == nil {
		m.memberships = map[mqttstate.Membership]bool{}
	}
	m.memberships[membership] = member
}

// Members implements mqttstate.Rows.
func (m *Memory) Members(memberships []mqttstate.Membership) (taken []bool, _ error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, membership := range memberships {
		taken = append(taken, m.memberships[membership])
	}
	return taken, nil
}
