package coordinator

import (
	"errors"
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/store"
)

// A recall or a deletion may lower an unread count, by an amount that only the store knows. A session whose
// sync had wire.Frame.Recount gets that count in a head after the recall, which does not wait for it.
//
// The head is never older than a change that the client got before it: changes wait while the store is read.
// It may include some of those that wait, which the client can tell by its seq. They do not wait for the
// read's admission, so a recall in a large group holds up each member's messages for one read only.

// recordRecountLocked plans a recount if a change that the client has just got calls for one.
func (r *Reader) recordRecountLocked(c *store.Change) {
	user := r.s.Client().User()
	switch store.TraitsOf(c.Kind).Removes {
	case store.OneMessage:
		if store.UserOf(c.From) == user { // own messages are never unread
			return
		}
	case store.EarlierMessages:
	default:
		return
	}
	r.planRecountLocked(c.Seen(user), false)
}

// recordDeletedUser plans a head whose client is store.Nobody. The recalls of a deleted user's messages in a group
// come before the store removes the name from them, so only this head makes a view read them again.
func (k *Coordinator) recordDeletedUser(s ownership.Holder, group store.Address) {
	if s == nil {
		return
	}
	if r := k.syncedReader(s); r != nil {
		r.recordDeletedUser(group)
	}
}

// recordDeletedUser plans that head once the client has the recalls. A view that has none yet would ignore it.
func (r *Reader) recordDeletedUser(group store.Address) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !slices.Contains(r.deletedIn, group) {
		r.deletedIn = append(r.deletedIn, group)
	}
	if !r.behind {
		r.planDeletedUsersLocked()
	}
}

func (r *Reader) planDeletedUsersLocked() {
	for _, group := range r.deletedIn {
		if r.wantsRecounts {
			r.planRecountLocked(group, true)
		}
	}
	r.deletedIn = nil
}

func (r *Reader) planRecountLocked(with store.Address, userDeleted bool) {
	if with.Kind == wire.ToGroup && !r.groups.Lasting(r.group(with.Name)) {
		return // no list has the conversation
	}
	if r.recounts == nil {
		r.recounts = map[store.Address]bool{}
		r.k.group.Go(r.recountAll)
	}
	r.recounts[with] = r.recounts[with] || userDeleted
}

// recountAll runs until no recount is left, or the session has ended.
func (r *Reader) recountAll() {
	for {
		with, found := r.nextRecount()
		if !found {
			return
		}
		err := r.recount(with)
		if errors.Is(err, errEnded) || err != nil && !clock.Sleep(r.k.ctx, retryAfter) {
			return
		}
	}
}

func (r *Reader) nextRecount() (with store.Address, found bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for with := range r.recounts {
		return with, true
	}
	r.recounts = nil
	return with, false
}

// recount queues the head of a conversation, and removes it from r.recounts.
func (r *Reader) recount(with store.Address) error {
	r.turn <- struct{}{}
	defer func() { <-r.turn }()
	ctx, done, err := r.k.admit(r.k.admission.queries)
	if err != nil {
		return r.recordFailure(err)
	}
	r.mu.Lock()
	if !r.behind {
		r.fallBehindLocked() // its goroutine passes on the waiting changes when it gets the turn
	}
	r.mu.Unlock()
	id := r.s.Client()
	reply, err := r.k.read(ctx, store.ListQuery{Tenant: id.Tenant, User: id.User(), With: with, Most: 1})
	done()
	if err != nil {
		return r.recordFailure(err)
	}
	r.mu.Lock()
	userDeleted := r.recounts[with]
	delete(r.recounts, with) // no recall has been passed on since the read began
	r.mu.Unlock()
	if len(reply.Heads) > 0 && r.may(with) {
		head := headFrame(&reply.Heads[0])
		head.Recount = 1
		if userDeleted {
			head.Client = store.Nobody
		}
		if r.queue(head) != wire.None {
			return errEnded
		}
	}
	return nil
}
