package embedded

import (
	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// A batch implements store.Rows and store.Upkeep. The methods that are not here stand beside the
// rows that they write.

func authorOf(c *store.Change) hash { return hashOfUser(c.Tenant, store.UserOf(c.From)) }

func (b *batch) AddMessage(c *store.Change, i int) error {
	at, user := b.Places[i], authorOf(c)
	b.list(at, c.At, withRecipient(indexValue(c.Kind, user, len(c.Payload)), c))
	if c.To.Kind == wire.ToGroup {
		b.set(key(rowWritten, []hash{user, at.Conversation}), []byte(c.To.Name))
	}
	return nil
}

// AddRecall lists the recall like a message. finish rewrites the message itself.
func (b *batch) AddRecall(c *store.Change, i int) error { return b.AddMessage(c, i) }

// AddMark has nothing to add to the Txn's memberships.
func (b *batch) AddMark(*store.Change, int) error { return nil }

func (b *batch) AddJoin(c *store.Change, i int) error {
	b.set(key(rowMember, []hash{b.Places[i].Conversation, authorOf(c)}), []byte(store.UserOf(c.From)))
	b.memberChanges = append(b.memberChanges, memberChange{b.Places[i].Conversation, store.UserOf(c.From), true})
	if b.format < store.Format6 {
		return nil
	}
	return b.followLeave(c, b.Places[i].Conversation)
}

func (b *batch) SetRule(r store.RuleSetting) error {
	k := append([]byte{rowRules}, r.Scope()...)
	if len(r.Rules) == 0 {
		b.delete(k)
	} else {
		b.set(k, r.Rules)
	}
	return nil
}

func (b *batch) Expire(e store.Expiry) error {
	if e.UpTo > b.first && e.UpTo <= b.s.last {
		b.first = e.UpTo
		_ = b.b.DeleteRange(key(rowChange, nil), key(rowChange, nil, uint64(e.UpTo)+1), nil)
	}
	return nil
}

func (b *batch) SetPushed(p store.PushMark) error {
	b.pushed = max(b.pushed, p.UpTo)
	return nil
}

func (b *batch) Check() error {
	b.check = true
	return nil
}

func (b *batch) ForgetUnnumbered(o *store.Op) error {
	if b.Remembers {
		return nil
	}
	return b.forget(conversationOf(o), o.Seq)
}
