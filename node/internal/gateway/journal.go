package gateway

import (
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/transport"
)

// journal records an event of this session: "write" or "told", see ownership.JournalLine.
func (s *Session) journal(event string, checked time.Duration, ids []wire.MessageID) {
	s.g.cfg.Journal.Write(s.journalLine(event, s.Epoch(), checked, ids))
}

// journalOneLocked is journal for one message, if there is a journal.
func (s *Session) journalOneLocked(event string, checked time.Duration, id wire.MessageID) {
	if j := s.g.cfg.Journal; j != nil {
		j.Write(s.journalLine(event, s.epoch, checked, []wire.MessageID{id}))
	}
}

func (s *Session) journalLine(event string, epoch wire.Epoch, checked time.Duration, ids []wire.MessageID) ownership.JournalLine {
	return ownership.JournalLine{Event: event, Client: s.Client().String(), Epoch: epoch, Session: s.ID().String(), Checked: checked, IDs: ids}
}

// journalWrite reports a chunk that is about to be written.
func (w *writer) journalWrite(c *chunk, checked time.Duration) {
	if w.s.g.cfg.Journal != nil && len(c.items) > 0 {
		w.s.journal("write", checked, w.s.proto.messageIDs(c))
	}
}

// messageIDs decodes the frames again, so that the queue need not carry ids for the journal only.
func (n *native) messageIDs(c *chunk) []wire.MessageID {
	ids := make([]wire.MessageID, 0, len(c.items))
	var f wire.Frame
	start := 0
	for _, it := range c.items {
		if c.lazy != 0 { // for a bundle
			ids = append(ids, wire.MessageID{Instance: it.shared.Frame().Instance, Counter: it.shared.Frame().ID})
			continue
		}
		frame := c.buf[start:it.end]
		if c.tail != nil { // so this is the only frame
			frame = slices.Concat(frame, c.tail)
		}
		err := n.conn.Decode(frame, &f)
		start = it.end
		if err != nil {
			n.g.log.Error("journal: a frame of our own cannot be read", "err", err)
			continue
		}
		if f.Type == wire.TypeDeliver {
			ids = append(ids, wire.MessageID{Instance: f.Instance, Counter: f.ID})
		}
	}
	return ids
}

// journalTold reports the messages of a written chunk that count as delivered.
func (w *writer) journalTold(c *chunk, checked time.Duration) {
	s := w.s
	if s.g.cfg.Journal == nil {
		return
	}
	var ids []wire.MessageID
	s.mu.Lock()
	for _, it := range c.items {
		if it.p != nil && it.p.confirm == transport.WhenWritten && !it.p.done {
			ids = append(ids, it.p.id)
		}
	}
	s.mu.Unlock()
	if len(ids) > 0 {
		s.journal("told", checked, ids)
	}
}
