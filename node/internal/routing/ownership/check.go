package ownership

import (
	"context"
	"math/rand/v2"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/backoff"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/work"
	"imroute/raftfsm"
)

// The open holders here and the rows of this incarnation in the table are the same set. The
// protocol keeps both equal.
//
// This file compares them in both directions, in case an error ever separates them, and repairs the
// differences. A row without a holder would make a client look online until the incarnation ends. A
// holder without its row would believe that it owns an id, and no message could reach it.

const (
	checkKeep = 1000 // suspects that one comparison examines
	// how long pending operations may delay the check of an id
	checkSettle  = 2 * time.Second
	checkRepair  = 5 * time.Second        // how long the effect of a repair is awaited
	checkPoll    = 20 * time.Millisecond  // between two looks
	checkNice    = 4                      // the pause of a scan is this many times its working time
	checkNotably = 500 * time.Microsecond // shorter work needs no pause
	// pause before a failed comparison is repeated; the pause doubles
	checkAgain = time.Second
)

// Check is the result of a comparison.
type Check struct {
	Index       uint64 // index that the table had applied
	Rows        uint32 // rows of this incarnation in the table
	Holders     uint32 // open here
	Differences []Difference
	More        uint32 // suspects that were not examined: check again
	Repaired    uint32 // of Differences
}

// Difference is one id about which the table and this node disagree.
type Difference struct {
	Client   wire.ClientID
	Epoch    wire.Epoch // of the row, or of the holder
	Holder   bool       // a holder without a row; otherwise a row without a holder
	Repaired bool
}

// suspect may be a difference: a row without an open holder (holder is nil), or an open holder
// without a row.
type suspect struct {
	id     wire.ClientID
	epoch  wire.Epoch
	holder Holder
}

// CheckSoon starts the next comparison of holders and table now instead of at the next regular
// time.
func (o *Owner) CheckSoon() {
	work.Wake(o.check)
}

// keepInStep compares and repairs on demand and from time to time, until the incarnation ends.
func (l *Incarnation) keepInStep() {
	o := l.o
	every := o.cfg.CheckEvery
	regular := func() time.Duration { return every*3/4 + rand.N(every/2) } // not all nodes at once
	again := backoff.Policy{First: checkAgain, Max: every, Jitter: backoff.Around}
	wait, failures := regular(), 0
	for {
		due := time.NewTimer(wait)
		select {
		case <-o.check:
		case <-due.C:
		case <-l.ctx.Done():
			due.Stop()
			return
		}
		due.Stop()
		ctx, cancel := context.WithTimeout(l.ctx, max(every, time.Minute))
		r, err := l.Check(ctx, true)
		cancel()
		if wait = regular(); err != nil { // for example because there is no quorum
			wait = min(wait, again.Pause(failures))
			failures++
		} else {
			failures = 0
		}
		switch {
		case l.ctx.Err() != nil:
			return
		case err != nil:
			o.cfg.Log.Warn("comparing the sessions with the table failed", "err", err, "again_in", wait)
		case len(r.Differences) > 0:
			o.cfg.Log.Warn("sessions and table differed", "rows", r.Rows, "sessions", r.Holders,
				"differences", len(r.Differences)+int(r.More), "repaired", r.Repaired)
		}
	}
}

// Check looks for differences and, with fix, repairs them. A suspect is compared with a table that
// holds every change acknowledged before the suspect was found. No operation of its id may be in
// flight meanwhile.
func (l *Incarnation) Check(ctx context.Context, fix bool) (Check, error) {
	select { // one at a time
	case l.comparing <- struct{}{}:
		defer func() { <-l.comparing }()
	case <-ctx.Done():
		return Check{}, context.Cause(ctx)
	}
	o := l.o
	o.stats.Checks.Add(1)
	var r Check
	suspects, err := l.suspects(ctx, &r)
	if err != nil {
		return r, err
	}
	var found []suspect
	if len(suspects) > 0 {
		if err := o.cfg.Quorum.Refresh(ctx); err != nil {
			return r, err
		}
		found = l.judge(ctx, suspects, fix)
	}
	r.Index = o.cfg.Table.Applied()
	if inc, live := o.cfg.Table.Incarnation(o.cfg.Node); !live || inc != l.incarnation {
		return r, errEnded // every row is void, so there is no difference
	}
	left := map[suspect]bool{}
	if fix && len(found) > 0 {
		left = l.unrepaired(ctx, found)
	}
	for _, s := range found {
		repaired := fix && !left[s]
		if repaired {
			r.Repaired++
		}
		r.Differences = append(r.Differences, Difference{s.id, s.epoch, s.holder != nil, repaired})
		l.report(s, repaired)
	}
	return r, nil
}

func (l *Incarnation) report(s suspect, repaired bool) {
	kind, count := "row_without_session", &l.o.stats.RepairedRows
	if s.holder != nil {
		kind, count = "session_without_row", &l.o.stats.RepairedHolders
	}
	if repaired {
		count.Add(1)
	}
	l.o.cfg.Log.Warn("a session and the table differ", "kind", kind,
		"client", s.id.String(), "epoch", uint64(s.epoch), "repaired", repaired)
}

// suspects compares the present state. Changes in flight look like differences here, too.
func (l *Incarnation) suspects(ctx context.Context, r *Check) (out []suspect, err error) {
	note := func(s suspect) {
		if len(out) < checkKeep {
			out = append(out, s)
		} else {
			r.More++
		}
	}
	rest := func(began time.Time) bool {
		worked := time.Since(began)
		return worked < checkNotably || clock.Sleep(ctx, checkNice*worked)
	}
	view := l.o.cfg.Table.Grab()
	for part := range raftfsm.Stripes {
		began := time.Now()
		view.Owned(part, l.o.cfg.Node, l.incarnation, func(row raftfsm.Route) {
			r.Rows++
			if l.Find(row.Client, row.Epoch) == nil {
				note(suspect{id: row.Client, epoch: row.Epoch})
			}
		})
		if !rest(began) {
			return nil, context.Cause(ctx)
		}
	}
	for shard := range l.entries.shards {
		began := time.Now()
		for _, s := range l.entries.opened(shard) {
			r.Holders++
			if !l.hasRow(s.id, s.epoch) {
				note(s)
			}
		}
		if !rest(began) {
			return nil, context.Cause(ctx)
		}
	}
	return out, nil
}

// opened lists the open holders of one shard.
func (c *entries) opened(shard int) (out []suspect) {
	sh := &c.shards[shard]
	sh.mu.Lock()
	defer sh.mu.Unlock()
	for id, seat := range sh.by {
		if seat.Open != nil {
			out = append(out, suspect{id, seat.Epoch, seat.Open})
		}
	}
	return out
}

// hasRow tells whether this node's table gives the id to this incarnation under that epoch.
func (l *Incarnation) hasRow(id wire.ClientID, epoch wire.Epoch) bool {
	row, ok := l.o.cfg.Table.Lookup(id)
	return ok && row.Node == l.o.cfg.Node && row.Incarnation == l.incarnation && row.Epoch == epoch
}

// judge returns the suspects that are differences and, with fix, repairs them. It waits a while for
// suspects whose ids have operations in flight. The next comparison examines the rest.
func (l *Incarnation) judge(ctx context.Context, suspects []suspect, fix bool) (found []suspect) {
	for deadline := clock.Now() + checkSettle; len(suspects) > 0; {
		var busy []suspect
		for _, s := range suspects {
			differs := false
			settled := l.proposer.whenIdle(s.id, l.o.cfg.Table.Applied(), func() *operation {
				differs = l.differs(s)
				if !differs || !fix || s.holder != nil {
					return nil
				}
				// No holder of this epoch can appear any more, and no message is written to one. So
				// the epoch may be unregistered like that of a fenced holder.
				return l.unregistration(s.id, s.epoch)
			})
			switch {
			case !settled:
				busy = append(busy, s)
			case differs:
				found = append(found, s)
				if fix && s.holder != nil {
					s.holder.Close(wire.LeaseLost, "the cluster does not have this session any more: log in again")
				}
			}
		}
		if suspects = busy; clock.Now() > deadline || len(busy) > 0 && !clock.Sleep(ctx, checkPoll) {
			break
		}
	}
	return found
}

// differs tells whether a suspect is a difference. Its id has no operation queued or in flight, and
// the proposer is locked.
func (l *Incarnation) differs(s suspect) bool {
	if s.holder != nil {
		return l.Find(s.id, s.epoch) == s.holder && !l.hasRow(s.id, s.epoch)
	}
	settling := false
	l.entries.change(s.id, func(c *Entry[Holder]) { settling = len(c.Pending) > 0 || len(c.Closing) > 0 })
	return !settling && l.hasRow(s.id, s.epoch) && !l.vacancies.Covers(s.id, s.epoch) && l.Find(s.id, s.epoch) == nil
}

// unrepaired waits until the repairs have taken effect, and returns the differences that remain.
func (l *Incarnation) unrepaired(ctx context.Context, found []suspect) map[suspect]bool {
	left := map[suspect]bool{}
	for _, s := range found {
		left[s] = true
	}
	for deadline := clock.Now() + checkRepair; ; {
		for s := range left {
			if s.holder != nil && l.Find(s.id, s.epoch) == nil || s.holder == nil && !l.hasRow(s.id, s.epoch) {
				delete(left, s)
			}
		}
		if len(left) == 0 || clock.Now() > deadline || !clock.Sleep(ctx, checkPoll) {
			return left
		}
	}
}
