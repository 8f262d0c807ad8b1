package coordinator

import (
	"cmp"
	"context"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/routing/purge"
	"imroute/node/internal/store"
)

// A session visits a group if it has joined it, but its user is no persistent member. The store's reply to a sync has
// nothing of such a group. Its changes come only from the writer, or with the replay from the former session.
//
// Clients drop a change whose position is not above the last one. So a Reader that is behind keeps these changes, and
// queues each in its place between those of the store.
//
// Invariant: before a Reader queues a change, it has queued all earlier ones of the visited groups. If it cannot, because
// one comes too late or finds no space, the client gets a gap.

const (
	// replayWait bounds the wait of a sync for a replay that the client has not asked for. It may do so only after the result.
	replayWait = 4 * time.Second
	// changesWait bounds the wait for this node's connection to the writer, which may lag behind a reply of the store.
	changesWait = 3 * time.Second

	// Limits of the changes that wait in a Reader. The replay has its own limits, and does not count.
	maxVisits     = 4096
	maxVisitBytes = 4 << 20
)

// visit is a change as all visitors of its group share it. It never changes.
type visit struct {
	store.Change                      // without its payload
	frame        *ownership.Multicast // the change itself
	message      *ownership.Multicast // see Reader.takesAsMessage; nil unless the change ends a stream
	gone         *purge.Set           // nil unless the change takes texts away
}

func (l *live) asVisit() *visit {
	if l.visit != nil {
		return l.visit
	}
	v := &visit{Change: l.Change}
	v.Payload = nil
	if l.Kind == store.Send {
		v.frame = l.asMulticast()
	} else {
		v.frame = ownership.MulticastOf(store.FrameOf(&l.Change, ""))
	}
	if store.Ends(l.Kind) {
		v.message = l.asMulticast()
	}
	if removes(&l.Change) {
		v.gone = purge.SetOf(noticeOf(&l.Change))
	}
	l.visit = v
	return v
}

// visits is guarded by Reader.mu.
type visits struct {
	had    store.At // the position in the client's sync
	given  store.At // a former holder of the id has handled the messages up to here
	passed store.At // a change up to here can no longer be queued
	before store.At // the session visited no group while the store was here, so it needs no earlier change

	// replayed is closed when the wait for the replay ends, and is then nil. Until then the changes stay in early,
	// because the replay says which revisions the client may read, and has messages that they recall.
	replayed chan struct{}
	early    []*visit
	asked    bool // see ExpectMerge

	waiting      []*ownership.Multicast // by position
	count, bytes int                    // of both; it may be too low while a replay waits
	emptied      chan struct{}          // see Merge; nil: nobody waits
}

func positionOf(c *ownership.Multicast) store.At { return store.At(c.Content().At) }

func (v *visits) insert(c *ownership.Multicast) {
	byPosition := func(c *ownership.Multicast, at store.At) int { return cmp.Compare(positionOf(c), at) }
	if i, known := slices.BinarySearchFunc(v.waiting, positionOf(c), byPosition); !known {
		v.waiting = slices.Insert(v.waiting, i, c)
	}
}

func (v *visits) removeFirst() {
	v.count, v.bytes = max(v.count-1, 0), max(v.bytes-len(v.waiting[0].Content().Payload), 0)
	v.waiting[0], v.waiting = nil, v.waiting[1:]
}

// clear drops the changes in waiting.
func (v *visits) clear() {
	if v.waiting = nil; len(v.early) == 0 {
		v.count, v.bytes = 0, 0
	}
	if v.emptied != nil {
		close(v.emptied)
		v.emptied = nil
	}
}

// withdraw applies a removal to the earlier changes that wait.
func (v *visits) withdraw(by *visit) {
	rest := v.waiting[:0]
	for _, c := range v.waiting {
		f := c.Content()
		if positionOf(c) < by.At {
			f = by.gone.Remainder(by.Tenant, f)
		}
		if f == c.Content() {
			rest = append(rest, c)
		} else if f != nil {
			rest = append(rest, ownership.MulticastOf(f))
		}
	}
	clear(v.waiting[len(rest):])
	v.waiting = rest
}

// offerToMember gives the reader changes of one conversation, which it gets as a member of a group.
func (r *Reader) offerToMember(changes []*live) {
	if len(changes) == 0 || changes[0].To.Kind != wire.ToGroup {
		return
	}
	follows := r.groups.Lasting(r.group(changes[0].To.Name))
	for _, c := range changes {
		if follows {
			r.offer(c.encoded())
		} else {
			r.offerVisit(c)
		}
	}
}

func (r *Reader) offerVisit(c *live) {
	change := c.asVisit()
	r.mu.Lock()
	defer r.mu.Unlock()
	v := &r.visits
	if change.gone != nil {
		r.recordRemovalLocked(&c.Change)
	}
	if v.replayed != nil {
		r.reserveVisitLocked(change.frame)
		v.early = append(v.early, change)
		return
	}
	multicast := r.chooseLocked(change)
	if multicast == nil {
		return
	}
	r.s.ListStored(multicast)
	switch {
	case r.ended, c.At <= v.before:
	case c.At <= v.passed:
		r.s.ReportLoss()
	case !r.behind && r.queueVisit(multicast, c.gather) != wire.Overloaded:
		r.at, v.passed = max(r.at, c.At), c.At
	default:
		r.reserveVisitLocked(multicast)
		v.insert(multicast)
		if !r.behind {
			r.fallBehindLocked()
		}
	}
}

// reserveVisitLocked counts a change that is about to wait. If there is no space, the earlier ones become a gap.
func (r *Reader) reserveVisitLocked(c *ownership.Multicast) {
	v, size := &r.visits, len(c.Content().Payload)
	if v.count >= maxVisits || v.count > 0 && v.bytes+size > maxVisitBytes {
		v.early = nil
		v.clear()
		r.s.ReportLoss()
	}
	v.count, v.bytes = v.count+1, v.bytes+size
}

// chooseLocked takes the changes in their order, and returns the form in which the client gets one, or nil.
func (r *Reader) chooseLocked(c *visit) *ownership.Multicast {
	if c.gone != nil {
		r.visits.withdraw(c)
	}
	r.updateVisibilityLocked(&c.Change)
	switch {
	case c.At <= max(r.visits.had, r.visits.given) || !r.getsLocked(&c.Change):
		return nil
	case r.takesAsMessage(&c.Change):
		return c.message
	}
	return c.frame
}

// queueVisit queues a change for the client. gather may be nil.
func (r *Reader) queueVisit(c *ownership.Multicast, gather *gathering) wire.Code {
	if c.Notice != nil {
		return r.s.Queue(c.Notice)
	}
	code := gather.queue(r.s, c.Frame)
	if code == wire.None {
		r.work.sentVisitLocked(c)
	}
	return code
}

// passVisitsLocked queues the changes that wait, up to a position. After None, the caller may queue later ones.
func (r *Reader) passVisitsLocked(upTo store.At) wire.Code {
	v := &r.visits
	r.endReplayWaitLocked()
	for len(v.waiting) > 0 && positionOf(v.waiting[0]) <= upTo {
		if c := v.waiting[0]; positionOf(c) > max(v.had, v.given) {
			if code := r.queueVisit(c, nil); code != wire.None {
				return code
			}
			v.passed = max(v.passed, positionOf(c))
		}
		v.removeFirst()
	}
	if v.passed = max(v.passed, upTo); len(v.waiting) == 0 {
		v.clear()
	}
	return wire.None
}

// dropVisit follows when the store's reply has brought the change at a position, after all earlier visits. That change
// also waits here if the user was a member when it was made, and has left the group since.
func (r *Reader) dropVisit(at store.At) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if v := &r.visits; len(v.waiting) > 0 && positionOf(v.waiting[0]) == at {
		v.removeFirst()
	}
}

// passWaitingLocked queues all changes that wait.
func (r *Reader) passWaitingLocked() wire.Code {
	r.endReplayWaitLocked()
	last := r.visits.passed
	if n := len(r.visits.waiting); n > 0 {
		last = positionOf(r.visits.waiting[n-1])
	}
	return r.passVisitsLocked(last)
}

// passVisits is passVisitsLocked, and waits for space.
func (r *Reader) passVisits(upTo store.At) error {
	for {
		r.mu.Lock()
		if r.work.isHaltedLocked() {
			r.mu.Unlock()
			return errHalted
		}
		code := r.passVisitsLocked(upTo)
		r.mu.Unlock()
		switch {
		case code == wire.None:
			return nil
		case code != wire.Overloaded:
			return errEnded
		}
		select {
		case <-r.s.Drained():
		case <-r.s.Fenced():
			return errEnded
		}
	}
}

// visitsGroups reports whether the session is in a group that it does not follow.
func (r *Reader) visitsGroups() bool {
	return slices.ContainsFunc(r.groups.Topics(), func(t wire.Topic) bool { return t.Kind == wire.TopicGroup && !r.groups.Lasting(t) })
}

// awaitVisits precedes a reply of the store that reaches up to a position. It returns when the Reader has the changes
// of the visited groups up to there, or has waited long enough.
func (r *Reader) awaitVisits(upTo store.At) {
	visits := r.visitedAtSync || r.visitsGroups()
	if visits {
		r.awaitReplay()
		if upTo != 0 {
			ctx, cancel := context.WithTimeout(r.k.ctx, changesWait)
			defer cancel()
			_ = r.k.AwaitChanges(ctx, uint64(upTo)) // after an error, a change that comes too late is a gap
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if !visits {
		r.visits.before = upTo
	}
	r.endReplayWaitLocked()
	r.visits.waiting = slices.DeleteFunc(r.visits.waiting, func(c *ownership.Multicast) bool { // the reply has those of a membership
		f := c.Content()
		joined, member := r.visibility.joined[f.To]
		return member && store.Seq(f.Seq) > joined && positionOf(c) <= upTo
	})
}

// awaitReplay does not give up on a replay that is under way. The client's position would pass the changes that it lacks,
// and if its session ended before the Merge, no later one could tell that.
func (r *Reader) awaitReplay() {
	for first := true; ; first = false {
		r.mu.Lock()
		replayed, asked := r.visits.replayed, r.visits.asked
		r.mu.Unlock()
		if replayed == nil || !first && !asked {
			return
		}
		select {
		case <-replayed:
		case <-time.After(replayWait):
		case <-r.s.Fenced():
			return
		}
	}
}

// endReplayWaitLocked lets the early changes wait like all later ones.
func (r *Reader) endReplayWaitLocked() {
	v := &r.visits
	if v.replayed == nil {
		return
	}
	for _, change := range v.early {
		if c := r.chooseLocked(change); c != nil {
			v.insert(c)
		}
	}
	close(v.replayed)
	v.replayed, v.early = nil, nil
}

// ExpectMerge implements replay.Sync, as do the following methods.
func (r *Reader) ExpectMerge() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.visits.asked = true
}

func (r *Reader) Merge(missed []*ownership.Multicast, heard map[string]uint64, given uint64) <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	v, emptied := &r.visits, make(chan struct{})
	r.visibility.inherit(heard)
	v.given = store.At(given)
	for _, c := range missed {
		switch at := positionOf(c); {
		case at <= max(v.had, v.given):
		case at <= v.passed:
			r.s.ReportLoss()
		default:
			v.insert(c)
		}
	}
	r.endReplayWaitLocked()
	for _, c := range v.waiting {
		r.s.ListStored(c)
	}
	v.emptied = emptied
	switch {
	case r.ended || len(v.waiting) == 0:
		v.clear()
	case !r.behind && r.passWaitingLocked() == wire.Overloaded:
		r.fallBehindLocked()
	}
	return emptied
}

func (r *Reader) DropMissed() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.visits.emptied != nil {
		r.visits.clear()
		r.s.ReportLoss()
	}
}

func (r *Reader) Position() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return uint64(r.visits.had)
}

func (r *Reader) Heard() map[string]uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	heard := make(map[string]uint64, len(r.visibility.heard))
	for group, first := range r.visibility.heard {
		heard[group] = uint64(first)
	}
	return heard
}

// forgetPosition follows when the client's position has turned out to be void.
func (r *Reader) forgetPosition() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.visits.had, r.visits.given, r.visits.passed, r.visits.before = 0, 0, 0, 0
}
