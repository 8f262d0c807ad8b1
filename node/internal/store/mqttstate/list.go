package mqttstate

import (
	"slices"
	"strings"
)

// ListQuestion asks for the persistent sessions of a tenant, in the order of their ids.
type ListQuestion struct {
	Tenant string `cbor:"1,keyasint,omitempty"`
	After  string `cbor:"2,keyasint,omitempty"` // an id
	Limit  int    `cbor:"3,keyasint,omitempty"` // at most pageRows
}

// Listed is a session in a list.
type Listed struct {
	ID         string `cbor:"1,keyasint"`
	Owner      Owner  `cbor:"2,keyasint,omitzero"`
	Left       int64  `cbor:"3,keyasint,omitempty"` // in milliseconds since 1970; 0: it is connected
	Expiry     uint32 `cbor:"4,keyasint,omitempty"`
	Subscribed int    `cbor:"5,keyasint,omitempty"`
	Queued     uint64 `cbor:"6,keyasint,omitempty"`
	Bytes      int64  `cbor:"7,keyasint,omitempty"`
	Dropped    int64  `cbor:"8,keyasint,omitempty"`
}

// List answers a question. It looks at all sessions, because it is rare.
func (l *State) List(q *ListQuestion) (page []Listed, err error) {
	err = l.read(func() error {
		for _, s := range l.firstSessions(q.Tenant, q.After, min(max(q.Limit, 1), pageRows)) {
			page = append(page, Listed{s.ID, s.Owner, s.Left, s.Expiry, len(s.subscriptions), s.Tail - s.Mark, s.Bytes, s.Dropped})
		}
		return nil
	})
	return page, err
}

// firstSessions sorts few sessions, however many there are.
func (l *State) firstSessions(tenant, after string, limit int) (first []*session) {
	byID := func(s *session, id string) int { return strings.Compare(s.ID, id) }
	for client, s := range l.sessions {
		if client.Tenant != tenant || client.ID <= after || len(first) == limit && client.ID > first[limit-1].ID || !s.Persistent {
			continue
		}
		i, _ := slices.BinarySearchFunc(first, s.ID, byID)
		first = slices.Insert(first, i, s)
		first = first[:min(len(first), limit)]
	}
	return first
}
