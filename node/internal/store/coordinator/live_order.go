package coordinator

import (
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/nostore"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/store"
)

// This file implements routing.Store, which keeps a live message after a stored one of its sender.

// awayTime outlasts the election of a writer.
const awayTime = 3 * time.Second

// storeIsAway reports whether this node has had no writer for so long that live messages no longer wait for stored ones.
func (k *Coordinator) storeIsAway() bool {
	last := time.Duration(k.lastConnected.Load())
	return nostore.Built || last != 0 && k.writerConn.Writer() == 0 && clock.Now()-last > awayTime
}

// HasDispatched reports whether the sessions here have got the changes up to a position, or the store is away.
func (k *Coordinator) HasDispatched(position uint64) bool {
	if k.flushed.Load() >= position || k.storeIsAway() {
		return true
	}
	k.writerConn.AskForPosition() // the change may have concerned no session here
	return false
}

// HasGiven is HasDispatched for one session. With sync, the session must also have caught up that far.
func (k *Coordinator) HasGiven(s ownership.Holder, position uint64) bool {
	if !k.HasDispatched(position) {
		return false
	}
	for _, r := range k.readersOf(wire.ClientID{Tenant: s.Client().Tenant, ID: s.Client().User()}) {
		if sessionOf(r) == s && (r.synced.Load() || r.s != s) && !r.hasReached(position) {
			return k.storeIsAway()
		}
	}
	return true
}

func (r *Reader) hasReached(position uint64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return !r.behind || r.at >= store.At(position) || r.work.letsLivePassLocked()
}
