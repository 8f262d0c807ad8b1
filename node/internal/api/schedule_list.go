package api

import (
	"context"
	"time"

	"imroute/node/admin"
	"imroute/node/internal/store"
)

// selectSchedules fails while the list would lack some.
func (s *Service) selectSchedules(ctx context.Context, of admin.IDSelection) (store.ScheduleSelection, error) {
	if err := s.needProgramLevel(ctx); err != nil {
		return store.ScheduleSelection{}, err
	}
	ids, err := s.selectIDs(ctx, of)
	if err != nil || !s.hasStore() {
		return store.ScheduleSelection{IDs: ids}, err
	}
	totals, err := s.awaitTotals(ctx, (*store.Totals).HasIndexes)
	if err == nil && !totals.HasIndexes() {
		err = admin.Errorf(admin.StatusUnavailable, "the store is still building its list of schedules").WithHint("try again in a moment")
	}
	return store.ScheduleSelection{IDs: ids}, err
}

// Schedules lists a page of the messages that are scheduled for some ids.
func (s *Service) Schedules(ctx context.Context, of admin.IDSelection, cursor string, limit int) (page admin.Schedules, _ error) {
	paging, err := pagingOf(cursor, limit)
	if err != nil {
		return page, err
	}
	selected, err := s.selectSchedules(ctx, of)
	if err != nil {
		return page, err
	}
	schedules, next, err := store.ListSchedules(s.asking(ctx), selected, paging)
	for i := range schedules {
		page.Schedules = append(page.Schedules, describeSchedule(&schedules[i]))
	}
	page.Next = cursorOf(next)
	return page, err
}

func describeSchedule(l *store.ListedSchedule) admin.Schedule {
	m, when := MessageOf(&store.Change{Op: l.Send}), l.Send.Scheduling
	schedule := admin.Schedule{
		Client: l.Send.To.Name, Key: when.Key, Owner: l.Owner, From: m.From, Due: time.UnixMilli(when.Due).UTC(),
		Payload: m.Payload, PayloadB64: m.PayloadB64,
	}
	if l.Next != when.Due {
		schedule.NextAttempt = time.UnixMilli(l.Next).UTC()
	}
	return schedule
}

// DiscardSchedules removes the schedules of some ids, or with a key only that one.
func (s *Service) DiscardSchedules(ctx context.Context, of admin.IDSelection, key, owner string) (done admin.DiscardedSchedules, _ error) {
	selected, err := s.selectSchedules(ctx, of)
	if err != nil {
		return done, err
	}
	selected.Key, selected.Owner = key, owner
	err = eachPage(func(p store.Paging) ([]byte, error) {
		schedules, next, err := store.ListSchedules(s.asking(ctx), selected, p)
		if err != nil {
			return nil, err
		}
		drops := make([]store.Op, len(schedules))
		for i := range schedules {
			drops[i] = store.ScheduleRow(&schedules[i].Send).DropOp()
		}
		if err = s.doAll(ctx, drops...); err == nil {
			done.Count += uint32(len(drops))
		}
		return next, err
	})
	return done, partlyDone(done.Count, err)
}
