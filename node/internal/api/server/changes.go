package server

import (
	"cmp"
	"context"
	"math"
	"strconv"
	"time"

	"imroute/node/admin"
	"imroute/node/internal/base/backoff"
)

// A request that waits asks again and again, because a node gets only the changes that concern its
// clients.
var changePolls = backoff.Policy{First: 10 * time.Millisecond, Max: 160 * time.Millisecond}

func changes(r *request) (admin.ChangePage, error) {
	q, err := r.changeQuery()
	if err != nil {
		return admin.ChangePage{}, err
	}
	page, err := r.service.Changes(r.ctx, q)
	if err != nil || len(page.Changes) > 0 || q.Wait == 0 {
		return page, err
	}
	if !r.s.watches.TryTake(r.who.claimant(), 1) {
		return admin.ChangePage{}, admin.Errorf(admin.StatusOverloaded, "too many watches and requests wait at this node").WithHint("try again in a moment")
	}
	defer r.s.watches.Give(r.who.claimant(), 1)
	return r.awaitChanges(q, page)
}

// awaitChanges continues after an empty page, and returns the last empty one if no change comes.
func (r *request) awaitChanges(q admin.ChangeQuery, page admin.ChangePage) (admin.ChangePage, error) {
	ctx, cancel := context.WithTimeout(r.ctx, q.Wait)
	defer cancel()
	for try := 0; len(page.Changes) == 0; try++ {
		r.pageRoom.Release()
		if page.More {
			try = 0
		}
		select {
		case <-time.After(changePolls.Pause(try)):
		case <-ctx.Done():
			return page, nil
		case <-r.s.closing:
			return page, nil
		}
		if r.roomForPage(ctx) != nil {
			continue
		}
		q.Since, q.Now = page.Next, false
		next, err := r.service.Changes(ctx, q)
		switch refused := r.s.recheck(r.Context(), r.who); {
		case refused != nil:
			return page, refused
		case err != nil && ctx.Err() != nil:
			return page, nil
		case err != nil:
			return page, err
		}
		page = next
	}
	return page, nil
}

func (r *request) changeQuery() (q admin.ChangeQuery, err error) {
	q.Tenant = r.optionalTenant()
	if r.who.key != nil && r.who.key.OneTenant {
		q.Tenant = &r.in
	}
	var errSince, errLimit, errWait error
	if q.Now = r.q.Get("since") == "now"; !q.Now {
		if q.Since, errSince = r.number("since", 0, 0, math.MaxUint64); errSince != nil {
			errSince = badRequest(`parameter "since" is %.40q: want the "next" of an earlier answer, 0 or now`, r.q.Get("since"))
		}
	}
	q.Limit, errLimit = r.limit()
	q.Wait, errWait = r.changeWait()
	return q, cmp.Or(errSince, errLimit, errWait, checkTenant(r.in))
}

// changeWait reads the parameter "wait": seconds, or a duration with its unit.
func (r *request) changeWait() (time.Duration, error) {
	if !r.q.Has("wait") {
		return 0, nil
	}
	text := r.q.Get("wait")
	if _, err := strconv.ParseFloat(text, 64); err == nil {
		text += "s"
	}
	wait, err := time.ParseDuration(text)
	if err != nil || wait < 0 || wait > admin.MaxChangeWait {
		return 0, badRequest("parameter %q is %.40q: want 0 to %.0f seconds", "wait", r.q.Get("wait"), admin.MaxChangeWait.Seconds())
	}
	return wait, nil
}
