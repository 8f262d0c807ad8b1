package mqttstate

import (
	"container/heap"
	"maps"
	"slices"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/walltime"
)

// This file has what the writer looks after. No row depends on it.

// owned has the sessions that are connected to one node.
type owned struct {
	all     map[*session]struct{}
	pending map[*session]struct{} // those whose queue has grown, until it is empty again
}

func (l *State) attach(s *session) {
	if !s.connected() {
		return
	}
	if l.owners[s.Owner] == nil {
		l.owners[s.Owner] = &owned{map[*session]struct{}{}, map[*session]struct{}{}}
	}
	l.owners[s.Owner].all[s] = struct{}{}
}

func (l *State) detach(s *session) {
	o := l.owners[s.Owner]
	delete(o.all, s)
	delete(o.pending, s)
	if len(o.all) == 0 {
		delete(l.owners, s.Owner)
	}
}

// expiryDelay lets one Expire drop many messages of a queue.
const expiryDelay = 10_000

// settled files a session whose rows are written.
func (l *State) settled(s *session, grown bool) {
	l.deadlines.remove(s)
	if s.Losing {
		l.losing[s] = struct{}{}
	} else {
		delete(l.losing, s)
	}
	if !s.connected() {
		s.due = min(s.willTime(), s.endTime())
		if s.Soonest != 0 {
			s.due = min(s.due, s.Soonest+expiryDelay)
		}
		if s.due != never {
			heap.Push(&l.deadlines, s)
		}
		return
	}
	pending := l.owners[s.Owner].pending
	switch {
	case s.Mark == s.Tail:
		delete(pending, s)
	case grown:
		s.grown, pending[s] = l.Last, struct{}{}
		l.waiters.wake(s.Owner)
	}
}

// deadlines is a heap of the absent sessions, by the time at which an Expire has something to do.
type deadlines []*session

func (a deadlines) Len() int           { return len(a) }
func (a deadlines) Less(i, j int) bool { return a[i].due < a[j].due }

func (a deadlines) Swap(i, j int) {
	a[i], a[j] = a[j], a[i]
	a[i].slot, a[j].slot = i+1, j+1
}

func (a *deadlines) Push(s any) {
	*a = append(*a, s.(*session))
	s.(*session).slot = len(*a)
}

func (a *deadlines) Pop() any {
	last := len(*a) - 1
	s := (*a)[last]
	(*a)[last], s.slot = nil, 0
	*a = (*a)[:last]
	return s
}

func (a *deadlines) remove(s *session) {
	if s.slot != 0 {
		heap.Remove(a, s.slot-1)
	}
}

// due adds the clients whose time has come, from the part of the heap below i.
func (a deadlines) due(list []wire.ClientID, i int, now int64) []wire.ClientID {
	if i >= len(a) || a[i].due > now || len(list) == maintenanceAtOnce {
		return list
	}
	list = append(list, a[i].client())
	return a.due(a.due(list, 2*i+1, now), 2*i+2, now)
}

// waiters has a channel for each owner whose news somebody awaits.
type waiters struct {
	mu  sync.Mutex
	all map[Owner]chan struct{}
}

func (w *waiters) of(o Owner) <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.all == nil {
		w.all = map[Owner]chan struct{}{}
	}
	if w.all[o] == nil {
		w.all[o] = make(chan struct{})
	}
	return w.all[o]
}

func (w *waiters) wake(o Owner) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if c := w.all[o]; c != nil {
		close(c)
		delete(w.all, o)
	}
}

// maintenanceAtOnce bounds each list of Maintenance.
const maintenanceAtOnce = 1000

// Maintenance is what the writer must see to.
type Maintenance struct {
	Owners   []Owner         // all that have sessions; some may have died
	Due      []wire.ClientID // each needs an Expire
	Backlogs []Backlog
	Losing   map[wire.ClientID]int64 // some sessions whose queues are full, with all that each has ever dropped
	Sweep    *Sweep                  // nil: none is needed
	Stats    Stats
	Used     bool // the MQTT state has had a command
	Expiring bool // some retained message has an expiry
}

// Maintenance is MaintenanceOf without corrections of the time.
func (l *State) Maintenance(now time.Time) (Maintenance, error) { return MaintenanceOf(l, now, nil) }

// MaintenanceOf returns some of what is due.
func MaintenanceOf(l *State, now time.Time, corrections walltime.Corrections) (c Maintenance, err error) {
	err = l.read(func() error {
		c = Maintenance{Owners: slices.Collect(maps.Keys(l.owners)), Due: l.deadlines.due(nil, 0, now.UnixMilli()), Stats: l.stats()}
		c.Used, c.Expiring = l.Last != 0, l.Expiring > 0
		c.Backlogs, c.Losing = l.backlogs(now.UnixMilli()), l.someLosing()
		var idle []uint64
		for id, s := range l.streams {
			if s.idle(now, corrections) && len(idle) < maintenanceAtOnce {
				idle = append(idle, id)
			}
		}
		unswept := len(idle) + len(l.ended) + len(l.broadcasts)
		if unswept > 0 || l.fences.before(corrections.Cutoff(now, FenceMemory+expiryDelay*time.Millisecond)) {
			c.Sweep = &Sweep{Streams: idle}
		}
		return nil
	})
	return c, err
}

func (l *State) someLosing() map[wire.ClientID]int64 {
	some := map[wire.ClientID]int64{}
	for s := range l.losing {
		if len(some) == maintenanceAtOnce {
			break
		}
		some[s.client()] = s.Dropped
	}
	return some
}

// Connections returns the epochs of some of an owner's sessions.
func (l *State) Connections(o Owner) (map[wire.ClientID]wire.Epoch, error) {
	some := map[wire.ClientID]wire.Epoch{}
	return some, l.read(func() error {
		if l.owners[o] == nil {
			return nil
		}
		for s := range l.owners[o].all {
			if len(some) == maintenanceAtOnce {
				break
			}
			some[s.client()] = s.Epoch
		}
		return nil
	})
}

// Outbox returns the oldest wills that wait, and a channel that is closed when another one comes.
// The caller must not change them.
func (l *State) Outbox(most int) (wills []*Outgoing, more <-chan struct{}, err error) {
	err = l.read(func() error {
		for _, at := range slices.Sorted(maps.Keys(l.outbox))[:min(most, len(l.outbox))] {
			wills = append(wills, l.outbox[at])
		}
		more = l.waiters.of(Owner{})
		return nil
	})
	return wills, more, err
}
