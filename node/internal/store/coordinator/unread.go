package coordinator

import (
	"context"
	"errors"
	"math"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/store"
)

// A program's id keeps no position, because its next holder may run anywhere. Its sync begins just before the oldest
// message that follows a read mark of its user, and leaves out the later ones that were read at that time.
// node/hold/DESIGN.md has the program's part.

// UnreadSession is a session whose sync begins at the read marks. *gateway.Session implements it.
type UnreadSession interface {
	Session
	// CaughtUp is called when all messages that have waited are in the session's queue.
	CaughtUp()
}

// ExpectUnread is Expect for a session that will use SyncUnread. The id may have had a holder whose replay is still
// to come, so Merge must follow.
func (k *Coordinator) ExpectUnread(s Session, groups Groups) *Reader {
	return k.expect(s, groups, true)
}

// SyncUnread serves the guests of 0.9.0, which mark messages themselves. Other holders use Work.
//
// It gives a session a reset frame, the unread messages of its user, and from then on what is new. It keeps
// trying while the store is unavailable, and sends no result. SyncUnread does not block.
//
// It does not count as the session's one query: it lasts until the handler has worked through the backlog, and the
// handler may read the history meanwhile.
func (k *Coordinator) SyncUnread(s UnreadSession, groups Groups) {
	r := k.ReaderOf(s, groups)
	k.group.Go(func() {
		if syncs, ok := r.beginAtMarks(); ok {
			r.keepTrying(usualLimit, syncs)
			s.CaughtUp()
		}
	})
}

// beginAtMarks sets the reader's position. It returns Reader.syncs, or false if the session has ended first.
func (r *Reader) beginAtMarks() (syncs int, ok bool) {
	r.turn <- struct{}{}
	defer func() { <-r.turn }()
	r.begin(&wire.Frame{After: 1}) // without a limit, also if the store is still empty
	for err := r.sendReset(0); !errors.Is(err, errEnded); {
		if err = r.moveToMarks(); err == nil {
			return r.syncs, true
		}
		if err = r.recordFailure(err); !clock.Sleep(r.k.ctx, retryAfter) {
			break
		}
	}
	return 0, false
}

// moveToMarks puts the reader before the oldest unread message. The caller has the turn.
func (r *Reader) moveToMarks() (err error) {
	var since store.At
	if r.marks, since, err = r.readMarks(); err == nil {
		r.reached(since, true)
	}
	return err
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
}

// covers reports whether c brings a message that was read, or is the user's own. m may be nil.
func (m *readMarks) covers(c *store.Change, user string) bool {
	if m == nil || c.At > m.at || !bringsMessage(&c.Op) {
		return false
	}
	read, hasUnread := m.read[c.Seen(user)]
	return !hasUnread || c.Seq <= read || store.UserOf(c.From) == user
}

// readMarks returns the user's marks, and a position before all unread messages.
func (r *Reader) readMarks() (*readMarks, store.At, error) {
	k, id := r.k, r.s.Client()
	ctx, done, err := k.admit(k.admission.syncs)
	if err != nil {
		return nil, 0, err
	}
	defer done()
	if err := k.learnOfStore(ctx); err != nil {
		return nil, 0, err
	}
	joins := r.selfMade.joinsSoFar()
	reply, err := k.read(ctx, store.SyncQuery{Tenant: id.Tenant, User: id.User(), SelfMade: k.rules().Protects()})
	if err != nil {
		return nil, 0, err
	}
	if r.selfMade.replace(reply.SelfMade, joins); len(reply.SelfMade) > 0 {
		done() // the hook may be slow
		if err := r.askConsents(""); err != nil {
			return nil, 0, err
		}
	}
	marks, since := &readMarks{at: reply.At, read: map[store.Address]store.Seq{}}, reply.At
	for _, h := range reply.Heads {
		if h.Unread == 0 || !r.may(h.To) {
			continue
		}
		first, err := r.firstAfterMark(&h, reply.At)
		if err != nil {
			return nil, 0, err
		}
		marks.read[h.To], since = h.Read, min(since, first-1)
	}
	return marks, since, nil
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
