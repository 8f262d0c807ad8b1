package coordinator

import (
	"sync"

	"imroute/mesh/wire"
	"imroute/node/internal/access"
)

// maxExclusions bounds the memberships that a node remembers. Beyond it, all count as excluded once.
const maxExclusions = 4096

// exclusions numbers the removals from groups. What a session has learnt of the store before one may
// still show its user as a member. A membership without a user stands for all members. The zero value is ready.
type exclusions struct {
	mu      sync.Mutex
	count   uint64
	last    map[access.Membership]uint64
	dropped uint64 // last lacks the removals up to here
}

func (e *exclusions) record(membership access.Membership) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.last == nil || len(e.last) == maxExclusions {
		e.last, e.dropped = map[access.Membership]uint64{}, e.count
	}
	e.count++
	e.last[membership] = e.count
}

func (e *exclusions) soFar() uint64 {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.count
}

func (e *exclusions) since(count uint64, membership access.Membership) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return max(e.last[membership], e.last[access.Membership{Group: membership.Group}], e.dropped) > count
}

// Exclude stops the sessions of a user from following a group. What they have read of the store so
// far, and the changes that are on their way here, may still show the user as a member. So they
// follow the group again only if a new read says so. Exclude does not block.
//
// Without a user, it concerns all sessions that are about to follow the group, and none that does already.
func (k *Coordinator) Exclude(group wire.Topic, user string) {
	k.expelled.record(access.Membership{Group: group, User: user})
	readers := k.readersOf(wire.ClientID{Tenant: group.Tenant, ID: user})
	if user == "" {
		readers = k.allReaders()
	}
	for _, r := range readers {
		r.mu.Lock() // a reader that has decided to follow the group is in it from here on
		if user != "" {
			if r.groups.Lasting(group) {
				r.groups.Unfollow(group)
			}
			r.askAgainLocked()
		}
		r.mu.Unlock()
	}
}

// unconfirmedLocked reports whether the user was excluded from a group after the reader last began to ask the store.
func (r *Reader) unconfirmedLocked(group string) bool {
	return r.k.expelled.since(r.exclusions, access.Membership{Group: r.group(group), User: r.s.Client().User()})
}

// beginRead records that the reply to come knows of all exclusions so far.
func (r *Reader) beginRead() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.exclusions = r.k.expelled.soFar()
}
