package store

import (
	"errors"
	"fmt"
	"slices"

	"imroute/mesh/wire"
)

// A Commit can have parts: the messages that its handler sends, schedules and removes. They are ordinary ops inside its
// payload, and a Txn appends them to its own, so that it reads their rows with all others.
//
// Invariant: the state and all parts take effect, or nothing does. A Txn cannot undo a rule. So the commit first finds out
// whether any part would be refused, and reserves the most that they can take of the quota. No rule refuses a part after that.

// withParts is the payload of such a Commit.
type withParts struct {
	*Saving

	Parts []Change `cbor:"10,keyasint,omitempty"`
}

// PartsOf returns the parts of a Commit, and nil for any other op.
func PartsOf(o *Op) (parts []Op) {
	if o.Parts == 0 {
		return nil
	}
	payload := decoded[struct {
		Parts []Change `cbor:"10,keyasint"`
	}](o.Payload)
	parts = make([]Op, len(payload.Parts))
	for i := range parts {
		parts[i] = payload.Parts[i].Op
	}
	return parts
}

// WithParts returns ops, followed by the parts of all of them. The result may be ops itself.
func WithParts(ops []Op) []Op {
	parts := 0
	for i := range ops {
		parts += ops[i].Parts
	}
	all := slices.Grow(slices.Clip(ops), parts)
	for i := range ops {
		all = append(all, PartsOf(&ops[i])...)
	}
	return all
}

func checkParts(o *Op) error {
	parts := PartsOf(o)
	if len(parts) != o.Parts || o.Parts > 0 && o.Kind != Commit {
		return errors.New("the op lacks some of its parts, or can have none")
	}
	for i := range parts {
		part := &parts[i]
		if part.Kind != Send && part.Kind != Schedule && part.Kind != Unschedule || part.Tenant != o.Tenant ||
			part.Kind == Send && part.Scheduling != nil || part.Streamed || part.Imported || part.Uninvited || len(part.Refs) > 0 {
			return fmt.Errorf("part %d is no plain message or schedule", i+1)
		}
		if err := part.Check(); err != nil {
			return fmt.Errorf("part %d: %w", i+1, err)
		}
	}
	return nil
}

// mostBytes returns the most that a part can take of the quota.
func mostBytes(part *Op) int {
	switch part.Kind {
	case Send:
		return MessageBytes + len(part.Payload) + len(part.Data)
	case Schedule:
		return idRowSize(ScheduleRow(part).Key, nil) + Size(&Change{Op: *part})
	default: // a removal must not fail for its few bytes
		return 0
	}
}

// refusalByQuota takes the bytes that the op in hand needs without its parts, which may be negative. The Seq of the answer
// counts the first part that does not fit from 1, and is 0 if the state itself is too much.
func (d *Txn[K]) refusalByQuota(o *Op, needed int) (_ Answer, refused bool) {
	for parts := 0; parts <= o.Parts; parts++ {
		if parts > 0 {
			needed += mostBytes(&d.ops[d.firstPart[d.index]+parts-1])
		}
		if needed > 0 && !d.fits(o.Tenant, needed) {
			answer := d.overQuota(o.Tenant)
			answer.Seq = Seq(parts)
			return answer, true
		}
	}
	return Answer{}, false
}

// refusalOfParts returns the answer to the first part of the op in hand that would be refused. Its Seq counts the parts from 1.
func (d *Txn[K]) refusalOfParts(o *Op) (_ Answer, refused bool) {
	if o.Parts == 0 {
		return Answer{}, false
	}
	added := map[string]uint64{} // schedules, by the key of their count
	for i := range o.Parts {
		part := &d.ops[d.firstPart[d.index]+i]
		answer := d.refusalOfKey(part)
		if answer.Code == wire.None && part.Scheduling != nil {
			answer = d.refusalOfSchedule(part, added)
		}
		if answer.Code != wire.None {
			answer.Seq = Seq(i + 1)
			return answer, true
		}
	}
	return Answer{}, false
}

// refusalOfKey has the code BadRequest if a part's key has been used for another message, and otherwise none.
func (d *Txn[K]) refusalOfKey(part *Op) Answer {
	var earlier Answer
	var isRepeat bool
	if part.Queueing != nil && part.Kind != Unschedule {
		earlier, isRepeat = d.earlierJob(part)
	}
	switch c := d.Sent[wire.MessageID{Instance: part.Sender, Counter: part.ID}]; {
	case isRepeat, part.Kind == Unschedule:
	case part.JobKey != nil:
		earlier, _ = d.repeatOfJob(part)
	case c != nil && c.To != part.To, c == nil && d.Senders[part.Sender].ID > part.ID:
		earlier.Code = wire.BadRequest
	}
	if earlier.Code == wire.BadRequest {
		return earlier
	}
	return Answer{}
}

func (d *Txn[K]) refusalOfSchedule(part *Op, added map[string]uint64) Answer {
	name := ScheduleRow(part)
	if _, ok := d.fenceAfter(name, part.Scheduling); !ok {
		return Answer{Code: wire.Superseded}
	}
	if part.Kind == Unschedule || d.pendingSchedule(name) != nil {
		return Answer{}
	}
	count, most, reached := name.limit()
	if added[string(count)]++; d.scheduleCount(count)+added[string(count)] > most {
		return Full(reached)
	}
	return Answer{}
}

// applyParts follows the rest of the op in hand.
func (d *Txn[K]) applyParts(o *Op, hasMessage bool) {
	first := d.firstPart[d.index]
	d.reserved = true
	if hasMessage {
		d.committer = o.From
	}
	for i := range o.Parts {
		d.Apply(first + i)
	}
	d.reserved, d.committer = false, ""
}
