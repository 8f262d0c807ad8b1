package coordinator

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// passReply queues the heads and changes of a reply, also those of its backlog, and returns the last
// change that it has dealt with. upsets is Reader.upsets before the question.
func (r *Reader) passReply(reply *store.Reply, removed *removals, upsets uint64) (passed store.At, err error) {
	rejoined, err := r.passHeads(reply)
	if err != nil {
		return 0, err
	}
	user, w := r.s.Client().User(), r.worker()
	w.expectJobs()
	replay := store.NewReplay(user, reply)
	for {
		changes, more, err := replay.Next(r.askForPage)
		if err != nil {
			return passed, err
		}
		if passed != 0 && r.upsets.Load() != upsets { // each reply brings a page at least
			return passed, errOutdated
		}
		had := included{}
		for i := range changes {
			c := &changes[i]
			own := r.hasMade(c) && !revises(c)
			wanted := !own && !forOtherDevice(r.s, c) && !(r.hasNoCopies() && r.follows.Load() && had.has(c, user))
			if wanted && !r.marks.covers(c, user) && (c.Kind == store.Leave || r.may(c.To)) && !r.withheld(reply, c) {
				if err := r.passOthers(w, c.At-1, removed); err != nil {
					return passed, err
				}
				if err := r.queueStored(c, removed, 0); err != nil {
					return passed, err
				}
				r.dropVisit(c.At)
			}
			if h := rejoined[c.At]; h != nil && r.queue(headFrame(h)) != wire.None {
				return passed, errEnded
			}
			passed = c.At
		}
		if !more {
			return passed, r.passOthers(w, reply.At, removed)
		}
	}
}

// passOthers queues the jobs and the changes of visited groups up to a position. w may be nil.
func (r *Reader) passOthers(w *Worker, upTo store.At, removed *removals) error {
	if err := w.passJobs(upTo, removed); err != nil {
		return err
	}
	return r.passVisits(upTo)
}

// passHeads queues the heads of a reply. It keeps back those of groups that the user has left and joined
// again, and returns them by the leave that they must follow: a leave makes applications forget the group.
func (r *Reader) passHeads(reply *store.Reply) (rejoined map[store.At]*store.Head, _ error) {
	left := map[store.Address]store.At{}
	for i := range reply.Changes {
		if c := &reply.Changes[i]; c.Kind == store.Leave {
			left[c.To] = c.At
		}
	}
	rejoined = map[store.At]*store.Head{}
	for i := range reply.Heads {
		switch h := &reply.Heads[i]; {
		case !h.Left && !r.may(h.To):
		case left[h.To] != 0:
			rejoined[left[h.To]] = h
		case r.queue(headFrame(h)) != wire.None:
			return nil, errEnded
		}
	}
	return rejoined, nil
}

// askForPage reads a page of a backlog.
func (r *Reader) askForPage(q store.Query) (store.Reply, error) {
	ctx, cancel := context.WithTimeout(r.k.ctx, defaultTimeout)
	defer cancel()
	page, err := r.k.read(ctx, q)
	return page, r.recordFailure(err)
}

// hasNoCopies reports whether the device has messages only from this session's sync. After any login but its first,
// a former session may still deliver some, although the sync had no position. A client may also have fetched some,
// before its sync or while that waited for the store.
func (r *Reader) hasNoCopies() bool { return r.fresh && r.s.ID().Attempt <= 1 && !r.fetched.Load() }
