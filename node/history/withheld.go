package history

import (
	"bytes"

	"imroute/mesh/wire"
)

// This file has the rules for messages whose recipient blocks their sender. To the sender they look
// like messages to somebody who is away: they are stored, numbered, listed and can be recalled. The
// recipient never gets them, also not after the block has ended. The store knows no blocks: the
// sender's node sets Op.Withheld.

// withheldFrom reports whether a user must not learn of the op.
func (o *Op) withheldFrom(user string) bool { return o.Withheld && UserOf(o.From) != user }

// hideConversation keeps a conversation out of the recipient's lists while it has nothing but
// withheld messages for that user. top is the message before seq. Read stays below Joined, which
// tells such a conversation from an erased one.
func (d *Draft[K]) hideConversation(o *Op, conv K, top, seq Seq) {
	if m := d.Members[[2]K{d.user(o.Tenant, o.To.Name), conv}]; m != nil && top <= m.Joined {
		m.Joined, m.Dirty = seq, true
	}
}

// indexBytes is the length of an indexValue. In the index, the first bytes of the recipient's hash
// follow that of a withheld change.
const indexBytes = 9

func withRecipient(indexValue []byte, c *Change) []byte {
	if !c.Withheld {
		return indexValue
	}
	to := hashOfUser(c.Tenant, c.To.Name)
	return append(indexValue, to[:4]...)
}

// hiddenFrom is Op.withheldFrom for a value of the index.
func hiddenFrom(indexValue []byte, user hash) bool {
	return len(indexValue) > indexBytes && bytes.Equal(indexValue[indexBytes:], user[:4])
}

// tops answers a question with Tops.
func (s *State) tops(q *Question) (heads []Head, err error) {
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
		if m.To.Kind == wire.ToGroup || m.To.Kind == wire.ToClient && (!m.erased(top.Seq) || m.Read < m.Joined) {
			heads = append(heads, Head{To: m.To, Seq: top.Seq})
		}
	}
	return heads, err
}
