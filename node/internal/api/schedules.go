package api

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/store"
)

// Scheduling has the checked fields of an admin.SendRequest that schedule its message, or remove a scheduled one.
type Scheduling struct {
	Key string
	Due time.Time // zero: the waiting message with this key is removed
}

// Schedule is SendMessage for a message that is stored now and sent when it is due, and for its removal. terms may be nil.
func (s *Service) Schedule(ctx context.Context, m Message, terms *wire.Terms, when Scheduling) (admin.SendResult, error) {
	one := s.newSend(m, terms)
	left, why := s.Coordinator.AwaitRules(ctx, m.Timeout)
	scheduling := store.Scheduling{Key: when.Key, Call: wire.Stamp{Caller: one.seenID.Instance, Number: one.seenID.Counter}}
	if !m.Keyed { // a key of its own gives it an id that no other message has
		one.seenID = store.ScheduledID(one.seenID)
	}
	switch {
	case why != nil:
		one.end.Ended(m.ID.Counter, wire.Outcome{Code: why.Code, Text: why.Text})
	case when.Due.IsZero():
		s.Coordinator.Unschedule(one.end, &one.forward, scheduling, left)
	default:
		scheduling.Due = int64(wire.DueOf(when.Due))
		s.Coordinator.Schedule(one.end, &one.forward, s.storedID(one), scheduling, left)
	}
	return s.awaitStored(ctx, one)
}

// scheduledFor says when the next message to a client's user is due. It returns nil if none is scheduled.
func (s *Service) scheduledFor(ctx context.Context, c wire.ClientID) *admin.Scheduled {
	ctx, cancel := context.WithTimeout(ctx, time.Second) // the route matters more
	defer cancel()
	switch _, next, err := store.SchedulesTo(s.asking(ctx), c.Tenant, store.Address{Name: c.User()}, 1); {
	case err != nil:
		return &admin.Scheduled{Error: err.Error()}
	case next.IsZero():
		return nil
	default:
		return &admin.Scheduled{NextDue: next.UTC()}
	}
}

// deleteSchedules removes the messages that are scheduled for a group.
func (s *Service) deleteSchedules(ctx context.Context, group wire.Topic) error {
	return s.dropIDRows(ctx, func() ([]store.IDRowName, error) {
		names, _, err := store.SchedulesTo(s.asking(ctx), group.Tenant, store.AddressOf(wire.ToGroup, group.Name), store.StepOps)
		return names, err
	})
}

// schedules emits the messages that the user has scheduled. Those for the user are still their senders' secret.
func (e *export) schedules() error {
	return store.EachScheduleFrom(e.ask, e.user, func(op *store.Op) error {
		line := admin.ExportLine{Type: admin.ExportTypeScheduled, Kind: wire.ToUser, With: op.To.Name}
		if op.To.Kind == wire.ToGroup {
			line.Kind = wire.ToGroup
		}
		line.Message = new(MessageOf(&store.Change{Time: time.UnixMilli(op.Scheduling.Due), Op: *op}))
		return e.emit(line)
	})
}
