package coordinator

import (
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/node/internal/transport/handover"
)

// This file decides which sessions get the revisions of messages.

func revises(c *store.Change) bool { return store.TraitsOf(c.Kind).Revises }

// visibility says which messages of its groups a session may read, and so whose revisions it gets. Those
// have texts, which a member who joined later must not see. Reader.mu guards the fields.
type visibility struct {
	joined map[string]store.Seq // of the user's memberships, as the store has last said
	heard  map[string]store.Seq // the first message that the session got as it was sent
	former []store.Span         // the memberships that have ended
	latest string               // the group of the last such message
}

// recordReply takes the memberships from the reply to a sync.
func (s *visibility) recordReply(reply *store.Reply) {
	s.joined, s.former = nil, reply.Spans
	if len(reply.Memberships) > 0 {
		s.joined = make(map[string]store.Seq, len(reply.Memberships))
	}
	for _, m := range reply.Memberships {
		s.joined[m.Group] = m.Joined
		delete(s.heard, m.Group) // it may be from an earlier membership
	}
	s.latest = ""
}

// mostHeard bounds visibility.heard, from which a visitor's leave deletes nothing.
const mostHeard = 4 * wire.MaxGroups

// record follows a change that the session gets.
func (s *visibility) record(c *store.Change) {
	switch group := c.To.Name; {
	case c.To.Kind != wire.ToGroup:
	case c.Kind == store.Join, c.Kind == store.Leave:
		delete(s.joined, group)
		delete(s.heard, group)
		s.latest = ""
	case c.Kind == store.Send && group != s.latest:
		s.latest = group
		if _, known := s.joined[group]; known || s.heard[group] != 0 {
			return
		}
		if s.heard == nil || len(s.heard) >= mostHeard {
			s.heard = map[string]store.Seq{}
		}
		s.heard[group] = c.Seq
	}
}

// inherit takes visibility.heard of the client's former session.
func (s *visibility) inherit(heard map[string]uint64) {
	for group, first := range heard {
		if _, member := s.joined[group]; member {
			continue
		}
		if s.heard == nil {
			s.heard = map[string]store.Seq{}
		}
		s.heard[group] = store.Seq(first)
	}
}

// covers reports whether the session may read the message of a revision. Without known, only the store
// can tell whether it may.
func (s *visibility) covers(c *store.Change) (may, known bool) {
	if c.To.Kind != wire.ToGroup {
		return true, true
	}
	if joined, member := s.joined[c.To.Name]; member {
		return c.Seq > joined, true
	}
	first := s.heard[c.To.Name]
	may = first != 0 && c.Seq >= first
	return may, may
}

// covered reports whether a revision and its message both fall into a membership that has ended.
func (s *visibility) covered(c *store.Change) bool {
	return slices.ContainsFunc(s.former, func(span store.Span) bool {
		return span.Group == c.To.Name && c.Seq > span.Joined && c.At < span.Left
	})
}

// knows reports whether the client can read the frames of store.Format6.
func (r *Reader) knows() bool { return r.revision.Load() >= wire.ChatRevision }

// hasMade reports whether the client has got the result of a change. An id's job for itself comes in another name.
func (r *Reader) hasMade(c *store.Change) bool {
	return c.Sender == r.sender && (c.From != handover.StoredSender || c.To.Name != r.s.Client().User())
}

// getsLocked reports whether a change is for this session, as far as that depends on its kind.
func (r *Reader) getsLocked(c *store.Change) bool {
	traits := store.TraitsOf(c.Kind)
	switch {
	case c.Kind == store.Retry, c.Kind == store.Revisit: // it is for the node
		return false
	case c.Kind == store.Queued:
		return r.work != nil && c.To.Name == r.s.Client().ID
	case r.takesAsMessage(c):
		may, _ := r.visibility.covers(c)
		return (may || r.visibility.covered(c)) && !c.Gone && !r.hasMade(c)
	case beginsStream(c) && !r.follows.Load():
		return false
	case traits.Format >= store.Format6 && !r.knows(), traits.Revises && !r.follows.Load():
		return false
	case traits.Format >= store.Format7 && !store.Ends(c.Kind) && r.revision.Load() < wire.StreamRevision:
		return false
	case !traits.Revises:
		return !r.hasMade(c)
	}
	may, _ := r.visibility.covers(c)
	return may && !c.Gone
}

// mustAskLocked reports whether c revises a message of a group that the user has joined since the last
// reply of the store.
func (r *Reader) mustAskLocked(c *store.Change) bool {
	if !revises(c) || !r.follows.Load() && !r.takesAsMessage(c) {
		return false
	}
	_, known := r.visibility.covers(c)
	return !known && r.groups.Lasting(r.group(c.To.Name))
}

// included has the last revision that each message of a reply includes. A replay skips those revisions
// only for a new device. A returning one may already have an older copy of the message from its former
// session. It then drops this copy as a repeat, so it needs the revisions.
type included map[store.Place[store.Address]]store.At

// has takes the changes of a reply in their order. It is true for a revision that adds nothing.
func (in included) has(c *store.Change, user string) bool {
	message := store.Place[store.Address]{Conversation: c.Seen(user), Seq: c.Seq}
	if c.State != nil {
		in[message] = c.State.Revised
	}
	return revises(c) && c.At <= in[message]
}
