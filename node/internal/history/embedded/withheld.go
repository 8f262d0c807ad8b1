package embedded

import (
	"bytes"

	"imroute/mesh/wire"
	"imroute/node/internal/history"
)

// indexBytes is the length of an indexValue. In the index, the first bytes of the recipient's hash
// follow that of a withheld change.
const indexBytes = 9

func withRecipient(indexValue []byte, c *history.Change) []byte {
	if !c.Withheld {
		return indexValue
	}
	to := hashOfUser(c.Tenant, c.To.Name)
	return append(indexValue, to[:4]...)
}

// hiddenFrom is history.WithheldFrom for a value of the index.
func hiddenFrom(indexValue []byte, user hash) bool {
	return len(indexValue) > indexBytes && bytes.Equal(indexValue[indexBytes:], user[:4])
}

// tops answers a history.TopsQuery.
func (s *State) tops(q *history.TopsQuery) (heads []history.Head, err error) {
	in := key(rowMembership, []hash{hashOfUser(q.Tenant, q.User)})
	for k, v := range s.rows(in, after(in), false, &err) {
		m, err := decodeMembership(v)
		if err != nil {
			return nil, err
		}
		top, err := s.findHead(hash(k[17:33]))
		if err != nil {
			return nil, err
		}
		if m.To.Kind == wire.ToGroup || m.To.Kind == wire.ToClient && (!history.IsErased(m, top.Seq) || m.Read < m.Joined) {
			heads = append(heads, history.Head{To: m.To, Seq: top.Seq})
		}
	}
	return heads, err
}
