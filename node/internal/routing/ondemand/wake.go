package ondemand

import (
	"cmp"
	"context"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/raftfsm"
)

// This file starts the ids for which stored messages wait.

// IdleTime is how long an id must have had nothing to do before Request.ReleaseIdle releases it.
const IdleTime = 100 * time.Millisecond

// Limit returns how many ids an instance with a limit may have after the start. Stored messages can wait, so they leave
// a tenth of it to callers.
func (q Request) Limit(limit int) int {
	if q.Wakes {
		return limit - limit/10
	}
	return limit
}

func onlySyncing(all []raftfsm.Device) []raftfsm.Device {
	return slices.DeleteFunc(all, func(d raftfsm.Device) bool { return !Syncs(d.Client) })
}

func (s *Starter) syncingInstances(prefix string) []raftfsm.Device {
	return onlySyncing(s.onDemandInstances(raftfsm.IDKind{Prefix: prefix}))
}

// NewestInstance returns the highest epoch among those instances of a kind that take stored messages, or 0.
func (s *Starter) NewestInstance(prefix string) (newest wire.Epoch) {
	for _, instance := range s.syncingInstances(prefix) {
		newest = max(newest, instance.Epoch)
	}
	return newest
}

var errOtherKind = wire.Errorf(wire.NotOwner, "the id is not of this kind")

// Wake is Start for an id of the kind with a prefix, at an instance that takes stored messages. Its error is NotOwner if
// the id belongs to a kind with a longer prefix, or can belong to none.
func (s *Starter) Wake(ctx context.Context, prefix, id string) *wire.Error {
	switch kind, ok := s.openedBy(wire.ClientID{ID: id}); {
	case !startable(id), len(kind.Prefix) > len(prefix):
		return errOtherKind
	case !ok, kind.Prefix != prefix: // this node's table does not have the kind yet, or any more
		return errNoKind
	default:
		_, why := s.await(ctx, s.join(kind, Request{Start: id, Wakes: true}), nil)
		return why
	}
}

// ReleaseIdle has the full instances of a kind release ids that have nothing to do. Otherwise a backlog for many ids
// would wait for the kind's idle time again and again. Calls in quick succession count as one.
func (s *Starter) ReleaseIdle(ctx context.Context, prefix string) {
	s.mu.Lock()
	last, known := s.released.Get(prefix)
	due := !known || clock.Now()-last >= IdleTime
	if due {
		s.released.Put(prefix, clock.Now())
	}
	s.mu.Unlock()
	if due {
		ctx, cancel := context.WithTimeout(ctx, dialTimeout)
		defer cancel()
		s.askAll(ctx, s.syncingInstances(prefix), Request{ReleaseIdle: true})
	}
}

// Surplus returns those ids that an instance releases for Request.ReleaseIdle: the ones that have been idle longest,
// until it has half of its limit. idle has how long each id has had nothing to do.
func Surplus[ID comparable](idle map[ID]time.Duration, held, limit int) []ID {
	var ids []ID
	for id, since := range idle {
		if since >= IdleTime {
			ids = append(ids, id)
		}
	}
	slices.SortFunc(ids, func(a, b ID) int { return cmp.Compare(idle[b], idle[a]) })
	return ids[:min(len(ids), max(held-limit/2, 0))]
}
