package coordinator

import (
	"cmp"
	"context"
	"log/slog"
	"math"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"imroute/mesh/wire"
	"imroute/node/internal/access"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/work"
	"imroute/node/internal/routing"
	"imroute/node/internal/store"
)

// Schedule is Send for a message that is stored now, and sent when it is due. Recipients see id, which must be that of no other message.
func (k *Coordinator) Schedule(end routing.Sender, m *wire.Forward, id store.SendID, s store.Scheduling, timeout time.Duration) {
	counter := m.Counter
	answer := func(a store.Answer, why *wire.Error) { end.Ended(counter, outcome(a, why)) }
	if why := k.refusalOfSchedule(m.Payload, &s); why != nil {
		answer(store.Answer{}, why)
		return
	}
	op := k.messageOf(m, id)
	setScheduling(&op, store.Schedule, s)
	k.Do(op, timeout, answer)
}

// refusalOfSchedule returns which limit a scheduled message exceeds, or nil.
func (k *Coordinator) refusalOfSchedule(payload []byte, s *store.Scheduling) *wire.Error {
	const year = 365 * 24 * time.Hour
	switch due := time.UnixMilli(s.Due); {
	case len(payload) > store.MaxScheduledPayload:
		return wire.Errorf(wire.TooLarge, "a scheduled message has at most %d bytes", store.MaxScheduledPayload)
	case uint64(s.Due) == wire.DueOf(time.Time{}):
		return wire.Errorf(wire.BadRequest, "the due time is zero, or before 1970: set it, or give the present time to send at once")
	case due.Sub(k.cfg.Clock.Now()).Abs() > store.MaxScheduleDistance:
		return wire.Errorf(wire.BadRequest, "the due time %s is more than %d years from now",
			due.UTC().Format(time.RFC3339), store.MaxScheduleDistance/year)
	}
	return nil
}

func setScheduling(op *store.Op, kind store.Kind, s store.Scheduling) {
	if op.Kind, op.Scheduling = kind, &s; op.Queueing != nil {
		op.Queueing.Sent = 0
	} else {
		s.Holder = 0 // it needs the same format
	}
}

// isOfFormerHolder reports whether an op is an id's call for its own schedule, and the id has moved on since.
func (k *Coordinator) isOfFormerHolder(op *store.Op) bool {
	if op.Scheduling == nil || op.Scheduling.Holder == 0 || op.Kind != store.Schedule && op.Kind != store.Unschedule {
		return false
	}
	route, found := k.cfg.Table.Lookup(wire.ClientID{Tenant: op.Tenant, ID: op.To.Name})
	return found && route.Epoch > op.Scheduling.Holder
}

// Unschedule removes the scheduled message that has a key and m's recipient. The outcome is wire.Stored, with the count 1
// if there was such a message.
func (k *Coordinator) Unschedule(end routing.Sender, m *wire.Forward, s store.Scheduling, timeout time.Duration) {
	counter := m.Counter
	op := k.sendOf(m, store.SendID{})
	setScheduling(&op, store.Unschedule, s)
	k.Do(op, timeout, func(a store.Answer, why *wire.Error) {
		switch {
		case why == nil && a.Code == wire.OK:
			end.Ended(counter, wire.Outcome{Code: wire.Stored, Count: 1})
		case why == nil && a.Code == wire.Gone:
			end.Ended(counter, wire.Outcome{Code: wire.Stored})
		default:
			end.Ended(counter, outcome(a, why))
		}
	})
}

const (
	// scheduleTick is the longest time between two checks of the clock and the term. They need no query.
	scheduleTick = time.Second
	// idleHorizon is the longest time between two looks at the store.
	idleHorizon = time.Minute
	// A scan begins again at the earliest message retryDueAfter it has left one behind. It also does every rescanEvery,
	// because a write that has failed may still take effect later.
	retryDueAfter = 5 * time.Second
	rescanEvery   = 10 * time.Minute
	// minSchedulePause lets messages that are due at nearly the same time share a batch.
	minSchedulePause = 10 * time.Millisecond
)

// newSchedules tells keepSendingDue of the schedules that this writer stores. Its methods are safe for concurrent use.
type newSchedules struct {
	soon chan struct{} // has a token if one of them is due before the next tick; capacity 1

	mu       sync.Mutex
	earliest int64 // their first due time, in milliseconds; 0: there are none
}

func (n *newSchedules) add(due int64, now time.Time) {
	n.mu.Lock()
	if n.earliest == 0 || due < n.earliest {
		n.earliest = due
	}
	n.mu.Unlock()
	if time.UnixMilli(due).Sub(now) <= scheduleTick {
		work.Wake(n.soon)
	}
}

// take returns the first due time of the schedules since the last call, or the highest time.
func (n *newSchedules) take() int64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	due := n.earliest
	if n.earliest = 0; due == 0 {
		return math.MaxInt64
	}
	return due
}

// dueScan is a store.ScheduleScan that does not query the store while it knows that nothing is due.
type dueScan struct {
	scan       store.ScheduleScan
	idle       bool  // the last look has found nothing
	quietUntil int64 // no message is due before this time, in milliseconds
}

// expect takes the due time of a new message, in milliseconds.
func (s *dueScan) expect(due int64) {
	s.scan.Rewind(due)
	s.quietUntil = min(s.quietUntil, due)
}

// look returns what is to be done at now. A full store takes no messages, but the cleanup gives it space. A failed look is
// an outage of the store, which others report.
func (s *dueScan) look(ask store.Asking, now time.Time, full bool) store.DueWork {
	if now.UnixMilli() < s.quietUntil {
		return store.DueWork{Next: time.UnixMilli(s.quietUntil)}
	}
	if full {
		found, _ := s.scan.LookForEnded(ask, now)
		return found
	}
	horizon := 2 * scheduleTick
	if s.idle { // a long look may pass many deleted entries, so a busy scan avoids it
		horizon = idleHorizon
	}
	found, err := s.scan.Look(ask, now, horizon)
	s.idle, s.quietUntil = err == nil && !found.More && len(found.Messages)+len(found.Cleanup) == 0, 0
	if s.idle {
		s.quietUntil = cmp.Or(found.Next, now.Add(horizon)).UnixMilli()
	}
	return found
}

// keepSendingDue sends the scheduled messages when they are due, while this node is elected.
//
// Only one page of messages is on its way at a time. While more are due, the pause after a page is as long as the page
// took. So a backlog of any size needs little memory, and leaves the store at least half of its time for other ops.
func (k *Coordinator) keepSendingDue() {
	var scan dueScan
	var scanned writingPeriod
	var rescanAt time.Duration
	for k.ctx.Err() == nil {
		began, c := clock.Now(), k.elected()
		if period := k.writingPeriod(c); period != scanned || began >= rescanAt {
			scan, scanned, rescanAt = dueScan{}, period, began+rescanEvery
		}
		scan.expect(k.writer.schedules.take())
		var found store.DueWork
		if now := k.cfg.Clock.Passed(); c != nil && !now.IsZero() {
			found = scan.look(askingWriter(k.ctx, c), now, k.writer.server.Full())
		}
		switch someLeft, err := k.sendDue(found); {
		case err != nil && k.ctx.Err() == nil:
			k.log.Write(slog.LevelWarn, "schedules", "scheduled messages are due and could not be stored; trying again", "err", err)
			found, rescanAt = store.DueWork{}, 0
		case someLeft:
			rescanAt = min(rescanAt, began+retryDueAfter)
		}
		k.awaitDue(found, clock.Now()-began)
	}
}

// writingPeriod changes whenever the store may have got schedules of which newSchedules knows nothing: from another writer,
// or from a restore.
type writingPeriod struct {
	term     uint64
	timeline store.Timeline
}

// writingPeriod returns the zero value for a nil c.
func (k *Coordinator) writingPeriod(c store.Storage) writingPeriod {
	if c == nil {
		return writingPeriod{}
	}
	return writingPeriod{k.writer.term.Load(), c.Timeline()}
}

// awaitDue returns when the next look should begin. took is the duration of the last one, with its ops.
func (k *Coordinator) awaitDue(last store.DueWork, took time.Duration) {
	if last.More {
		clock.Sleep(k.ctx, min(max(took, minSchedulePause), scheduleTick))
		return
	}
	tick := time.After(clock.UntilTick(scheduleTick))
	if len(last.Messages) > 0 {
		clock.Sleep(k.ctx, minSchedulePause)
	}
	var next <-chan time.Time
	if !last.Next.IsZero() {
		next = time.After(last.Next.Sub(k.cfg.Clock.Passed()))
	}
	select {
	case <-tick:
	case <-next:
	case <-k.writer.schedules.soon:
	case <-k.ctx.Done():
	}
}

// checkDue returns for each message why its sender may not send it now, or nil. The join hook may be slow, so the checks
// run concurrently and share one deadline. Those that miss it are repeated later.
func (k *Coordinator) checkDue(messages []store.Op) []*wire.Error {
	ctx, cancel := context.WithTimeout(k.ctx, defaultTimeout)
	defer cancel()
	refusals := make([]*wire.Error, len(messages))
	var checking errgroup.Group
	checking.SetLimit(consentsAtOnce)
	for i := range messages {
		if op := &messages[i]; op.Scheduling.FromSession {
			checking.Go(func() error {
				refusals[i] = k.clients.MaySendDue(ctx, op)
				return nil
			})
		}
	}
	_ = checking.Wait() // the failures are in refusals
	return refusals
}

// sendDue stores the messages that their senders may still send, and removes the others. someLeft says that the policy
// or the store could not deal with a message at the moment.
func (k *Coordinator) sendDue(found store.DueWork) (someLeft bool, _ error) {
	var ops []store.Op
	var refusals []*wire.Error // of each op
	for i, why := range k.checkDue(found.Messages) {
		if op := found.Messages[i]; why == nil {
			// A message from before there were queues has no Queueing, and only a chat remembers its key.
			k.setQueueing(&op, *cmp.Or(op.Queueing, &store.Queueing{ByProgram: !op.Scheduling.Own, InChat: true}))
			ops, refusals = append(ops, op), append(refusals, nil)
		} else if why.Code == wire.Forbidden {
			ops, refusals = append(ops, store.DropOf(&op)), append(refusals, why)
		}
	}
	answers, err := k.DoAll(k.ctx, defaultTimeout, append(ops, found.Cleanup...)...)
	if err != nil {
		return true, err
	}
	someLeft = len(ops) < len(found.Messages)
	for i := range ops {
		op, a := &ops[i], answers[i]
		someLeft = someLeft || a.Code.Class() != wire.Final
		switch {
		case a.Code == wire.Stored && k.mayReachShares(op):
			k.clients.KeptToShares(op)
		case a.Code == wire.OK:
			k.clients.RefusedDue(op, wire.Errorf(refusals[i].Code, "its scheduled message is deleted: %s", refusals[i].Text))
		case a.Code == wire.BadRequest: // its key has been used in another conversation since
			k.clients.RefusedDue(op, wire.Errorf(a.Code, "its scheduled message is deleted: %s", reasons[a.Code]))
		case a.Code == wire.Forbidden:
			k.clients.RefusedDue(op, wire.Errorf(a.Code, "its scheduled message is deleted: %s", access.TextUninvited))
		case a.Code == wire.Full:
			k.clients.RefusedDue(op, wire.Errorf(a.Code, "its scheduled message is postponed: %s", store.LimitOf(a)))
		}
	}
	return someLeft, nil
}
