package ownership

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
)

// A node may deliver messages only while its lease is valid. This file renews the lease at the leader at regular
// intervals, and reacts when the lease expires or becomes valid again.

const (
	// maxRenewals is how many renewals may wait for their answers at once.
	maxRenewals = 8
	// renewRetry follows a renewal that has failed.
	renewRetry = 50 * time.Millisecond
)

// renewal is one request for a longer lease, with its outcome.
type renewal struct {
	sent  time.Duration
	until time.Duration // the end of the lease that was granted; 0: none was
	reply wire.RenewReply
	err   error
}

// Overdue reports whether the node has no lease, or has waited unusually long for a renewal.
func (o *Owner) Overdue() bool { return int64(clock.Now()) >= o.overdueAt.Load() }

// renew keeps the lease until the incarnation ends. A slow renewal is not abandoned, since its answer
// may be the first to arrive. The next one is sent beside it.
func (l *Incarnation) renew() {
	o := l.o
	defer o.overdueAt.Store(0)
	var state leaseState
	var lastSent, lastGranted time.Duration
	outcomes := make(chan renewal)
	next := time.NewTimer(0)
	defer next.Stop()
	for {
		select {
		case <-l.ctx.Done():
			return
		case <-next.C:
			lastSent = l.startRenewal(outcomes)
			next.Reset(max(o.cfg.Renew, o.cfg.Lease.length/maxRenewals))
		case r := <-outcomes:
			wait := clock.UntilTick(o.cfg.Renew) // renewals that arrive together share a proof of the leader
			switch {
			case r.err == nil && r.reply.Code == wire.BadIncarnation:
				l.end(fmt.Errorf("%w: the leader no longer grants it a lease", errEnded))
			case r.until == 0:
				wait = min(renewRetry, o.cfg.Renew)
			case r.sent > lastGranted:
				lastGranted = r.sent
				due := r.sent + o.cfg.Renew
				o.overdueAt.Store(int64(due + (r.until-due)/4))
				o.cfg.Host.Heard(r.reply.Nodes)
			}
			if r.sent == lastSent {
				next.Reset(wait)
			}
			state.err = r.err
		}
		if l.ctx.Err() == nil {
			l.followLease(&state)
		}
	}
}

// startRenewal sends a renewal, and returns when it did so. The incarnation waits for the renewal, so
// that no answer reaches the next incarnation.
func (l *Incarnation) startRenewal(outcomes chan<- renewal) time.Duration {
	q := l.o.cfg.Host.Report()
	q.Incarnation = l.incarnation
	sent := clock.Now()
	l.wg.Go(func() {
		r := l.renewOnce(q, sent)
		select {
		case outcomes <- r:
		case <-l.ctx.Done():
		}
		l.noteConfirmed(r)
	})
	return sent
}

// renewOnce asks the leader for a longer lease. The lease counts from sent, a moment before this
// request left, so it ends before the leader considers it over.
func (l *Incarnation) renewOnce(q wire.RenewRequest, sent time.Duration) renewal {
	o := l.o
	ctx, cancel := context.WithTimeout(l.ctx, o.cfg.Lease.length) // a later answer would grant nothing
	defer cancel()
	var reply wire.RenewReply
	if err := o.cfg.Quorum.TryLeader(ctx, wire.CallRenew, q, &reply); err != nil || reply.Code != wire.OK {
		return renewal{sent: sent, reply: reply, err: err}
	}
	until := o.cfg.Lease.Until(sent, time.Duration(reply.LeaseMS)*time.Millisecond)
	o.cfg.Journal.Write(JournalLine{Event: "lease", Incarnation: l.incarnation, Checked: sent, Until: until})
	o.cfg.Lease.Extend(until)
	return renewal{sent: sent, until: until, reply: reply}
}

// leaseState is what the node was last told about its lease.
type leaseState struct {
	held      bool
	admitting bool
	lostAt    time.Duration // 0: the lease was never lost
	err       error         // of the last renewal
	survey    *survey       // runs from the loss of the lease until it is back, or the holders are closed
}

// followLease tells the node when the lease comes and goes. After Config.Quiet without one it closes
// the holders, so that clients log in elsewhere, unless no other node can serve them either.
func (l *Incarnation) followLease(s *leaseState) {
	o, now := l.o, clock.Now()
	switch holds := o.cfg.Lease.Holds(now); {
	case holds && !s.held:
		s.held = true
		s.stopSurvey()
		if s.lostAt != 0 {
			o.cfg.Log.Info("this node has a lease again, and delivers")
		}
		o.stats.quiet.end(now)
		o.cfg.Host.Wake()
		o.CheckSoon()
		if !s.admitting {
			s.admitting = true
			o.cfg.Host.Admit(true)
		}
	case !holds && s.held:
		s.held, s.lostAt = false, now
		s.survey = l.startSurvey()
		o.stats.quiet.begin(now)
		o.cfg.Log.Warn("lease lost: this node delivers nothing until it has one again", "err", cmp.Or(s.err, errNoAnswer))
	case s.survey != nil && now-s.lostAt > o.cfg.Quiet:
		if s.admitting {
			s.admitting = false
			o.cfg.Host.Admit(false)
		}
		if now-time.Duration(s.survey.leaderlessAt.Load()) > o.cfg.Quiet {
			s.stopSurvey()
			o.cfg.Log.Error("no lease for too long: clients are redirected to other nodes; `imctl cluster health` shows what is missing")
			o.cfg.Host.CloseAll(wire.LeaseLost)
		}
	}
}

var errNoAnswer = errors.New("no renewal was granted in time")

func (s *leaseState) stopSurvey() {
	if s.survey != nil {
		s.survey.stop()
		s.survey = nil
	}
}
