package embedded

import "imroute/node/internal/store"

// AddRevision implements store.Rows.
func (b *batch) AddRevision(c *store.Change, i int) error {
	b.list(b.Places[i], c.At, withRecipient(indexValue(c.Kind, authorOf(c), 0), c))
	return nil
}

// rewrite replaces the payloads of earlier changes, unless the batch removes these. It must follow all
// deletions and recalls.
func (b *batch) rewrite() error {
	for at, payload := range b.Rewritten {
		c, err := b.s.change(at)
		if err != nil {
			return err
		}
		if _, gone := b.gone[at]; gone || c == nil || at <= b.first {
			continue
		}
		growth := len(payload) - len(c.Payload)
		c.Payload = payload
		b.set(key(rowChange, nil, uint64(at)), store.AppendRow(nil, c))
		b.s.freed.Store(false)
		if c.Kind != store.Send {
			continue
		}
		place := store.Place[hash]{Conversation: conversationOf(&c.Op), Seq: c.Seq}
		b.list(place, at, withRecipient(indexValue(c.Kind, authorOf(c), len(payload)), c))
		if err := b.count(c.Tenant, 0, int64(growth)); err != nil {
			return err
		}
	}
	return nil
}
