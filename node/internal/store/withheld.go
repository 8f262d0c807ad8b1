package store

// This file has the rules for messages whose recipient blocks their sender. To the sender they look
// like messages to somebody who is away: they are stored, numbered, listed and can be recalled. The
// recipient never gets them, also not after the block has ended. The store knows no blocks: the
// sender's node sets Op.Withheld.

// WithheldFrom reports whether a user must not learn of the op.
func WithheldFrom(o *Op, user string) bool { return o.Withheld && UserOf(o.From) != user }

// hideConversation keeps a conversation out of the recipient's lists while it has nothing but
// withheld messages for that user. top is the message before seq. Read stays below Joined, which
// tells such a conversation from an erased one.
func (d *Txn[K]) hideConversation(o *Op, conv K, top, seq Seq) {
	if m := d.Members[[2]K{d.user(o.Tenant, o.To.Name), conv}]; m != nil && top <= m.Joined {
		m.Joined, m.Dirty = seq, true
	}
}
