package api

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/store"
)

// endless is the Until of a membership that has not ended.
const endless store.Seq = math.MaxInt64

// exported is a conversation in an export.
type exported struct {
	head  store.Head
	spans []store.Span // the messages that are or were for the user; they may overlap
}

// nextCovered returns the first number from seq on that a span has, or endless.
func (c *exported) nextCovered(seq store.Seq) store.Seq {
	next := endless
	for _, s := range c.spans {
		if first := max(seq, s.Joined+1); first <= s.Until && s.Cleared == 0 {
			next = min(next, first)
		}
	}
	return next
}

// exportList has the conversations of an export.
type exportList map[store.Address]*exported

func (l exportList) group(name string) *exported {
	to := store.AddressOf(wire.ToGroup, name)
	if l[to] == nil {
		l[to] = &exported{head: store.Head{To: to, Left: true}}
	}
	return l[to]
}

func (e *export) conversations() error {
	list := exportList{}
	if err := e.listPresent(list); err != nil { // first, so a membership that ends meanwhile is found too
		return err
	}
	if err := e.listFormer(list); err != nil {
		return err
	}
	byName := func(a, b store.Address) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name))
	}
	for _, to := range slices.SortedFunc(maps.Keys(list), byName) {
		if err := e.conversation(list[to]); err != nil {
			return err
		}
	}
	return nil
}

func (e *export) listPresent(list exportList) error {
	r, err := e.ask(store.SyncQuery{Tenant: e.user.Tenant, User: e.user.ID, Groups: true, Joined: true})
	if err == nil {
		err = store.DescribeHeads(e.ask, e.user.Tenant, e.user.ID, r.Heads)
	}
	for _, head := range r.Heads {
		list[head.To] = &exported{head: head}
	}
	for _, span := range r.Memberships {
		span.Until = endless
		list.group(span.Group).spans = []store.Span{span}
	}
	return err
}

// listFormer adds the memberships that have ended, and the groups to which the user has only written.
func (e *export) listFormer(list exportList) error {
	past, err := e.ask(store.PastQuery{Tenant: e.user.Tenant, User: e.user.ID, Since: math.MaxInt64})
	if err != nil {
		return err
	}
	for _, span := range past.Spans {
		if span.Left != 0 { // otherwise it is of a deleted user with this name
			c := list.group(span.Group)
			c.spans = append(c.spans, span)
		}
	}
	written, err := e.ask(store.WrittenQuery{Tenant: e.user.Tenant, User: e.user.ID})
	for _, name := range written.Members {
		list.group(name)
	}
	return err
}

func (e *export) conversation(c *exported) error {
	about := ConversationOf(c.head)
	lines := []admin.ExportLine{{Type: admin.ExportTypeConversation, Conversation: &about}}
	slices.SortFunc(c.spans, func(a, b store.Span) int { return cmp.Compare(a.Until, b.Until) })
	for _, s := range c.spans {
		line := admin.ExportLine{Type: admin.ExportTypeMembership, After: uint64(s.Joined)}
		if s.Until != endless {
			line.Until, line.Left = uint64(s.Until), true
		}
		lines = append(lines, line)
	}
	emit := func(line admin.ExportLine) error {
		line.Kind, line.With = about.Kind, about.With
		return e.emit(line)
	}
	for _, line := range lines {
		if err := emit(line); err != nil {
			return err
		}
	}
	return e.messages(c, emit)
}

func (e *export) messages(c *exported, emit Emit) error {
	for after := store.Seq(0); ; {
		page, err := e.page(c, after)
		if err != nil || len(page.Changes) == 0 {
			return err
		}
		for i := range page.Changes {
			m := &page.Changes[i]
			if after = m.Seq; !e.includes(c, m) {
				continue
			}
			if err := emit(admin.ExportLine{Type: admin.ExportTypeMessage, Message: new(MessageOf(m))}); err != nil {
				return err
			}
		}
	}
}

// includes is true for the messages that the user could read, and for the user's own texts.
func (e *export) includes(c *exported, m *store.Change) bool {
	return m.To.Kind != wire.ToGroup || c.nextCovered(m.Seq) == m.Seq || !m.Gone && store.UserOf(m.From) == e.user.ID
}

// page returns messages after a number. In a group, it skips to the first one that the export includes.
func (e *export) page(c *exported, after store.Seq) (store.Reply, error) {
	q := store.PageQuery{
		Tenant: e.user.Tenant, User: e.user.ID, With: c.head.To, After: after, Forward: true, Limit: store.MaxPage,
	}
	if q.With.Kind != wire.ToGroup {
		return e.ask(q)
	}
	first := c.nextCovered(after + 1)
	if first > after+1 {
		next := store.OwnQuery(q)
		next.Limit = 1
		own, err := e.ask(next)
		if err != nil {
			return own, err
		}
		if len(own.Changes) > 0 {
			first = min(first, own.Changes[0].Seq)
		}
	}
	q.After = first - 1
	return e.ask(store.FormerQuery(q))
}
