package store

import (
	"bytes"
	"encoding/binary"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/transport/handover"
)

// This file reads the rows of schedule.go.

// ScheduleScan finds the scheduled messages that are due. Both stores are slow to skip deleted entries until they
// have compacted them, so each look continues where the last one ended. The zero value begins with the earliest message.
type ScheduleScan struct {
	due, ended []byte // the keys at which the next look begins
}

// DueWork is what one look has found.
type DueWork struct {
	Messages []Op      // each is the Send of a message that is due
	Cleanup  []Op      // deletes what the store no longer needs to know of ended schedules
	More     bool      // the next look will find more at once
	Next     time.Time // when another message is due; zero if none is within the look's horizon
}

// Rewind makes the next look find a message that was scheduled for a time, in milliseconds, that the scan has passed.
func (s *ScheduleScan) Rewind(due int64) {
	if key := keyWith(indexDue, uint64(due)); bytes.Compare(key, s.due) < 0 {
		s.due = key
	}
}

// Look returns up to StepOps messages that are due at now, and that no earlier look has returned. Its cost does not
// depend on the number of messages that are due after now and horizon.
func (s *ScheduleScan) Look(ask Asking, now time.Time, horizon time.Duration) (work DueWork, _ error) {
	s.begin()
	later := uint64(now.UnixMilli() + 1)
	found, err := askRanges(ask, AttributesQuery{Ranges: []AttributeRange{
		{Keys: Keys{s.due, keyWith(indexDue, later)}, Most: StepOps},
		{Keys: Keys{keyWith(indexDue, later), keyWith(indexDue, later+uint64(horizon.Milliseconds()))}, Most: 1},
		s.endedBefore(later),
	}})
	if err != nil {
		return work, err
	}
	due, next, ended := found[0], found[1], found[2]
	if len(next) > 0 {
		work.Next = timeAt(next[0].Key, len(indexDue))
	}
	if len(due) > 0 {
		names := make([]IDRowName, len(due))
		for i := range due {
			names[i] = indexEntryOf(due[i].Key).IDRowName
		}
		// A message may have been replaced by a later one since the first read.
		if work.Messages, err = readSchedules(ask, names, func(s *schedule) bool { return s.Next <= now.UnixMilli() }); err != nil {
			return work, err
		}
	}
	s.due = continuation(s.due, due, keyWith(indexDue, later))
	if work.More = len(due) == StepOps; work.More { // due messages come first
		return work, nil
	}
	work.Cleanup, work.More = s.forget(ended, later), len(ended) == StepOps
	return work, nil
}

// LookForEnded is Look for a full store. It returns only the Cleanup, and leaves the due messages to a later Look.
func (s *ScheduleScan) LookForEnded(ask Asking, now time.Time) (DueWork, error) {
	s.begin()
	later := uint64(now.UnixMilli() + 1)
	found, err := askRanges(ask, AttributesQuery{Ranges: []AttributeRange{s.endedBefore(later)}})
	if err != nil {
		return DueWork{}, err
	}
	return DueWork{Cleanup: s.forget(found[0], later), More: len(found[0]) == StepOps}, nil
}

func (s *ScheduleScan) begin() {
	if s.due == nil {
		s.due, s.ended = []byte(indexDue), []byte(indexEnded)
	}
}

func (s *ScheduleScan) endedBefore(later uint64) AttributeRange {
	return AttributeRange{Keys: Keys{s.ended, keyWith(indexEnded, later)}, Most: StepOps}
}

// forget moves past a page of endedBefore, and returns the ops that delete its entries.
func (s *ScheduleScan) forget(ended []Attribute, later uint64) []Op {
	s.ended = continuation(s.ended, ended, keyWith(indexEnded, later))
	if len(ended) == 0 {
		return nil
	}
	op := OpOfID(ForgetSchedules, wire.ClientID{ID: handover.StoredSender})
	for _, n := range ended {
		op.Payload = append(op.Payload, n.Key...)
	}
	return []Op{op}
}

// continuation returns the key at which the next page begins, after a page of the keys between from and to.
func continuation(from []byte, page []Attribute, to []byte) []byte {
	if len(page) == StepOps {
		return Only(page[len(page)-1].Key).To
	}
	return slices.MaxFunc([][]byte{from, to}, bytes.Compare) // the clock may have gone back
}

func timeAt(key []byte, offset int) time.Time {
	return time.UnixMilli(int64(binary.BigEndian.Uint64(key[offset:])))
}

// readSchedules returns the Send of each named row that exists and is wanted.
func readSchedules(ask Asking, names []IDRowName, wanted func(*schedule) bool) (messages []Op, _ error) {
	rows, err := ReadNamedIDRows(ask, names...)
	if err != nil {
		return nil, err
	}
	for _, row := range rows {
		if row == nil {
			continue
		}
		if s := decoded[schedule](row.Value); wanted(s) {
			var message Change
			if err := DecodeChange(&message, s.Message); err != nil {
				return nil, err
			}
			messages = append(messages, message.Op)
		}
	}
	return messages, nil
}

// DropOf returns the op that removes the scheduled message of a Send, unless that has been replaced.
func DropOf(send *Op) Op {
	return Op{Kind: DropSchedule, Tenant: send.Tenant, From: send.From, To: send.To, Scheduling: send.Scheduling}
}

// SchedulesTo returns the rows of the first messages that are scheduled for a user or a group, and when the first one
// is due. That is the zero time if there is none.
func SchedulesTo(ask Asking, tenant string, to Address, most int) (names []IDRowName, next time.Time, _ error) {
	prefix := keyWith(indexRecipient, recipientHash(tenant, to))
	entries, err := ReadIndex(ask, Under(prefix), most)
	if err != nil || len(entries) == 0 {
		return nil, next, err
	}
	for _, entry := range entries {
		names = append(names, entry.IDRowName)
	}
	return names, timeAt(entries[0].Index, len(prefix)), nil
}

// schedulesPerPage keeps a page of the largest messages within the limit of a reply between nodes.
const schedulesPerPage = MaxReply / MaxScheduledPayload

// EachScheduleFrom visits the Send of each message that a user has scheduled.
func EachScheduleFrom(ask Asking, user wire.ClientID, visit func(*Op) error) error {
	for keys := Under(partyIndex(user.Tenant, user.ID)); ; {
		entries, err := ReadIndex(ask, keys, schedulesPerPage)
		if err != nil || len(entries) == 0 {
			return err
		}
		var names []IDRowName
		for _, entry := range entries {
			if keys.From = Only(entry.Position).To; entry.isSchedule() {
				names = append(names, entry.IDRowName)
			}
		}
		messages, err := readSchedules(ask, names, func(*schedule) bool { return true })
		for i := 0; i < len(messages) && err == nil; i++ {
			err = visit(&messages[i])
		}
		if err != nil {
			return err
		}
	}
}
