package ondemand

import (
	"cmp"
	"context"
	"slices"
	"strings"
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

// IsCrowded reports whether an instance that has load ids has too little room for those that wait. It then releases the id of
// this start as soon as that has done its jobs.
func (q Request) IsCrowded(load, limit int) bool { return q.Wakes && load+q.Waiting >= q.Limit(limit) }

func syncs(d raftfsm.Device) bool { return Syncs(d.Client) }

// Syncs reports whether an instance of a kind has Sync.
func (s *Starter) Syncs(prefix string) bool {
	return slices.ContainsFunc(s.onDemandInstances(raftfsm.IDKind{Prefix: prefix}), syncs)
}

// wakingInstances returns those instances of a kind that take stored messages. Those with Sync take more of them, so the
// others count only without these, and only once jobs have a queue.
func (s *Starter) wakingInstances(prefix string) []raftfsm.Device {
	all := s.onDemandInstances(raftfsm.IDKind{Prefix: prefix})
	if !slices.ContainsFunc(all, syncs) && s.cfg.Table.FeatureLevel() >= raftfsm.ProgramFeatureLevel {
		return all
	}
	return slices.DeleteFunc(all, func(d raftfsm.Device) bool { return !syncs(d) })
}

// NewestInstance returns the highest epoch among those instances, or 0.
func (s *Starter) NewestInstance(prefix string) (newest wire.Epoch) {
	for _, instance := range s.wakingInstances(prefix) {
		newest = max(newest, instance.Epoch)
	}
	return newest
}

// LongerKinds returns the prefixes of the recorded kinds that take some of the ids with a prefix.
func (s *Starter) LongerKinds(prefix string) (longer []string) {
	for _, kind := range s.cfg.Table.IDKinds() {
		if kind.Tenant == "" && kind.Prefix != prefix && strings.HasPrefix(kind.Prefix, prefix) {
			longer = append(longer, kind.Prefix)
		}
	}
	return longer
}

var errOtherKind = wire.Errorf(wire.NotOwner, "the id is not of this kind")

// Wake is Start for an id of the kind with a prefix, at an instance that takes stored messages. Its error is NotOwner if
// the id belongs to a kind with a longer prefix, or can belong to none. waiting is Request.Waiting.
func (s *Starter) Wake(ctx context.Context, prefix, id string, waiting int) *wire.Error {
	switch kind, ok := s.openedBy(wire.ClientID{ID: id}); {
	case !startable(id), len(kind.Prefix) > len(prefix):
		return errOtherKind
	case !ok, kind.Prefix != prefix: // this node's table does not have the kind yet, or any more
		return errNoKind
	default:
		_, why := s.await(ctx, s.join(kind, Request{Start: id, Wakes: true, Waiting: waiting}), nil)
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
		s.askAll(ctx, s.wakingInstances(prefix), Request{ReleaseIdle: true})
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
