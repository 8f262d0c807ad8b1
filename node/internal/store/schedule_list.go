package store

import "imroute/mesh/wire"

// indexOfSchedules lists the schedules for ids by id and key. totals.go writes it, so it is complete with Totals.HasIndexes.
const indexOfSchedules = 'S'

// SchedulesWithPrefix is the range of that index for the ids of a tenant that begin with prefix.ID.
func SchedulesWithPrefix(prefix wire.ClientID) Keys { return indexWithPrefix(indexOfSchedules, prefix) }

// ListedSchedule is a message that is scheduled for an id.
type ListedSchedule struct {
	Send  Op    // has the Scheduling
	Next  int64 // when the writer submits it, in milliseconds
	Owner string
}

// ScheduleSelection names some schedules.
type ScheduleSelection struct {
	IDs

	Key, Owner string // with one id: only that schedule, unless Key is empty. Owner is empty for a key that servers share
}

func (s *ScheduleSelection) ranges() []Keys {
	if s.Key == "" {
		return s.in(indexOfSchedules)
	}
	row := ScheduleRow(&Op{Tenant: s.ID.Tenant, From: s.Owner, To: Address{Name: s.ID.ID}, Scheduling: &Scheduling{Key: s.Key, Own: true}})
	return []Keys{Only(indexKey([]byte{indexOfSchedules}, row))}
}

// ListSchedules returns a page of schedules, sorted by id, owner and key. next is where the list continues, or nil.
func ListSchedules(ask Asking, of ScheduleSelection, p Paging) (schedules []ListedSchedule, next []byte, _ error) {
	next, err := p.readRowsOfPage(ask, of.ranges(), func(e IndexEntry, row *IDRow) (int, error) {
		s := decoded[schedule](row.Value)
		var message Change
		if err := DecodeChange(&message, s.Message); err != nil {
			return 0, err
		}
		owner, _ := e.parties()
		schedules = append(schedules, ListedSchedule{Send: message.Op, Next: s.Next, Owner: owner})
		return len(row.Value), nil
	})
	return schedules, next, err
}
