package embedded

import (
	"bytes"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// indexBytes is the length of an indexValue. In the index, the first bytes of the recipient's hash
// follow that of a withheld change. That of an imported message ends with one more byte.
const indexBytes = 9

func withRecipient(indexValue []byte, c *store.Change) []byte {
	if c.Withheld {
		to := hashOfUser(c.Tenant, c.To.Name)
		indexValue = append(indexValue, to[:4]...)
	}
	if c.Imported {
		indexValue = append(indexValue, 1)
	}
	return indexValue
}

// isImported is store.Op.Imported for a value of the index.
func isImported(indexValue []byte) bool {
	return len(indexValue) == indexBytes+1 || len(indexValue) == indexBytes+4+1
}

// hiddenFrom is store.WithheldFrom for a value of the index.
func hiddenFrom(indexValue []byte, user hash) bool {
	return len(indexValue) > indexBytes && bytes.HasPrefix(indexValue[indexBytes:], user[:4])
}

// tops answers a store.TopsQuery.
func (s *State) tops(q *store.TopsQuery) (heads []store.Head, err error) {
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
		if m.To.Kind == wire.ToGroup || m.To.Kind == wire.ToClient && (!store.IsErased(m, top.Seq) || m.Read < m.Joined) {
			heads = append(heads, store.Head{To: m.To, Seq: top.Seq})
		}
	}
	return heads, err
}
