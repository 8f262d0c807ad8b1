package coordinator

import (
	"context"
	"math"

	"imroute/node/internal/store"
)

// A program's id keeps no position, because its next holder may run anywhere. Its sync begins just before the oldest
// message that follows a read mark of its user, and leaves out the later ones that were read at that time.
// node/hold/DESIGN.md has the program's part.

// ExpectUnread is Expect for a session that will use Work. The id may have had a holder whose replay is still
// to come, so Merge must follow.
func (k *Coordinator) ExpectUnread(s Session, groups Groups) *Reader {
	return k.expect(s, groups, true)
}

// moveToMarks puts the reader before the oldest unread message. The caller has the turn. It does nothing and returns false if
// the user has no conversation that a reply of the store could tell of. An id without Sync gets no message up to before.
func (r *Reader) moveToMarks(before store.At) (needsReply bool, _ error) {
	w := r.worker()
	if !w.terms.onlyJobs {
		before = 0
	}
	found, err := r.readMarks(before)
	if err != nil {
		return false, err
	}
	w.skipFormerMessages(found.former)
	if len(found.read) == 0 && (w.terms.onlyJobs || !found.hasHeads && !r.visitedAtSync) {
		r.marks = nil
		return false, nil
	}
	r.marks = found
	r.reached(found.since, true)
	return true, nil
}

// learnOfStore precedes a read that must not miss the cluster's first message, which may have founded the store a
// moment ago.
func (k *Coordinator) learnOfStore(ctx context.Context) error {
	if k.driver.Exists() {
		return nil
	}
	return k.cfg.Quorum.Refresh(ctx)
}

// readMarks says which messages a user had read at one moment.
type readMarks struct {
	at   store.At                    // the last change at that moment
	read map[store.Address]store.Seq // of the conversations that had unread messages

	since    store.At     // a position before all of these
	former   []store.Head // those of them that have earlier ones, which the reader does not want
	hasHeads bool
}

// covers reports whether c brings a message that was read, or is the user's own. m may be nil.
func (m *readMarks) covers(c *store.Change, user string) bool {
	if m == nil || c.At > m.at || !bringsMessage(&c.Op) {
		return false
	}
	read, hasUnread := m.read[c.Seen(user)]
	return !hasUnread || c.Seq <= read || store.UserOf(c.From) == user
}

// readMarks returns the user's marks. The messages up to before do not count.
func (r *Reader) readMarks(before store.At) (*readMarks, error) {
	k, id := r.k, r.s.Client()
	ctx, done, err := k.admit(k.admission.syncs)
	if err != nil {
		return nil, err
	}
	defer done()
	if err := k.learnOfStore(ctx); err != nil {
		return nil, err
	}
	joins := r.selfMade.joinsSoFar()
	reply, err := k.read(ctx, store.SyncQuery{Tenant: id.Tenant, User: id.User(), SelfMade: true})
	if err != nil {
		return nil, err
	}
	if r.selfMade.replace(reply.SelfMade, joins); len(reply.SelfMade) > 0 {
		done() // the hook may be slow
		if err := r.askConsents(""); err != nil {
			return nil, err
		}
	}
	marks := &readMarks{at: reply.At, since: reply.At, read: map[store.Address]store.Seq{}, hasHeads: len(reply.Heads) > 0}
	for _, h := range reply.Heads {
		if h.Unread == 0 || !r.may(h.To) {
			continue
		}
		first, err := r.firstAfterMark(&h, reply.At)
		if err != nil {
			return nil, err
		}
		if marks.read[h.To], marks.since = h.Read, min(marks.since, max(first-1, before)); first <= before {
			marks.former = append(marks.former, h)
		}
	}
	return marks, nil
}

// firstAfterMark returns the position of the first message after a head's read mark, or the highest position if
// there is none any more. Each call has its own time-out, so that no number of conversations prevents a sync.
func (r *Reader) firstAfterMark(h *store.Head, known store.At) (store.At, error) {
	ctx, cancel := context.WithTimeout(r.k.ctx, defaultTimeout)
	defer cancel()
	id := r.s.Client()
	q := store.PageQuery{Tenant: id.Tenant, User: id.User(), With: h.To, After: h.Read, Forward: true, Limit: 1}
	page, err := r.k.ask(ctx, q, known, false)
	if err != nil || len(page.Changes) == 0 {
		return math.MaxUint64, err
	}
	return page.Changes[0].At, nil
}
