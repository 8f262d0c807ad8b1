package coordinator

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/store"
)

// This file tells a sender what has become of a stored message, and cancels one.

// SentMessage names a direct message by the id under which its sender has stored it.
type SentMessage struct {
	From wire.ClientID
	To   string
	ID   store.SendID
	// OrFrom is another name under which the sender may have stored the message with the same ID. It may be empty, and is
	// not needed for the id of a job, which is found under any name.
	OrFrom string
}

// MessageStatus is what has become of a stored message.
type MessageStatus struct {
	State    string // wire.MessageWaiting, or one of the constants beside it
	Seq      store.Seq
	Attempts int    // that have begun; 0 once it is done
	Error    string // of the last one that has failed
}

const (
	// cancelWait is how long a cancellation waits for a holder to begin a reserved message, or to give it back.
	cancelWait = 8 * reserveTime
	cancelPoll = reserveTime / 5
)

var (
	errNotStored = wire.Errorf(wire.Gone, "this sender has no stored message with that key for this recipient: "+
		"it was never stored, has been deleted, was finished more than a day ago, or is scheduled and not due yet")
	errBegun = wire.Errorf(wire.Refused, "the message cannot be cancelled: its recipient has started to handle it, or may have")
)

// find completes an op of the sender on a chat message, and returns it with the message's position. Only a transaction can look a message up
// by its id, so find repeats the send in a form that stores nothing: see Refuse.
func (k *Coordinator) find(ctx context.Context, m SentMessage, op store.Op) (store.Op, store.At, error) {
	if why := k.CanWake(); why != nil {
		return op, 0, why
	}
	if err := k.learnOfStore(ctx); err != nil {
		return op, 0, wire.ErrorOf(err, wire.Unavailable)
	}
	if !k.driver.Exists() {
		return op, 0, errNotStored
	}
	repeat := op
	repeat.Sender, repeat.ID, repeat.JobKey, repeat.Refs = m.ID.Instance, m.ID.Counter, m.ID.Job, noMessage
	answers, err := k.DoAll(ctx, defaultTimeout, repeat)
	if err != nil {
		return op, 0, err
	}
	switch a := answers[0]; {
	case a.Code == wire.Stored && m.ID.Job != nil:
		op.Seq = a.Seq
		op.From, err = k.authorOf(ctx, a.At, m.From.User())
		return op, a.At, err
	case a.Code == wire.Stored:
		op.Seq = a.Seq
		return op, a.At, nil
	case a.Code == wire.Unknown, a.Code == wire.Unavailable:
		return op, 0, wire.Errorf(wire.Unavailable, "the store could not look the message up")
	case a.Code == wire.BadRequest && m.OrFrom != "": // the ID names a message of another conversation
		op.From, m.OrFrom = m.OrFrom, ""
		return k.find(ctx, m, op)
	}
	return op, 0, errNotStored
}

// authorOf returns the sender of a message. Servers share their keys, so it may be another one than the user who asks.
func (k *Coordinator) authorOf(ctx context.Context, at store.At, user string) (string, error) {
	r, err := k.read(ctx, store.PickQuery{User: user, Numbers: binary.AppendUvarint(nil, uint64(at))})
	switch {
	case err != nil:
		return "", err
	case len(r.Changes) == 0:
		return "", errNotStored
	}
	return r.Changes[0].From, nil
}

// recordOf returns nil unless the message is a job whose key the store remembers.
func (k *Coordinator) recordOf(ctx context.Context, m SentMessage) (*store.JobRecord, error) {
	if m.ID.Queueing.Key == 0 || !k.hasQueues() {
		return nil, nil
	}
	if err := k.learnOfStore(ctx); err != nil {
		return nil, wire.ErrorOf(err, wire.Unavailable)
	}
	return store.ReadJobRecord(k.asking(ctx), wire.ClientID{Tenant: m.From.Tenant, ID: m.To}, m.ID.Queueing.Key)
}

// locate is find, and also finds a job that is no chat message, or no longer one. The op then has no Seq.
func (k *Coordinator) locate(ctx context.Context, m SentMessage) (op store.Op, at store.At, record *store.JobRecord, err error) {
	op = store.Op{Kind: store.Send, Tenant: m.From.Tenant, From: m.From.ID, To: store.Address{Name: m.To}}
	if err := op.Check(); err != nil {
		return op, 0, nil, wire.Errorf(wire.BadRequest, "%v", err)
	}
	if record, err = k.recordOf(ctx, m); err != nil {
		return op, 0, nil, err
	}
	if record == nil || record.Seq != 0 {
		if found, at, err := k.find(ctx, m, op); record == nil || !errors.Is(err, errNotStored) {
			return found, at, record, err
		}
	}
	return op, record.At, record, nil
}

// StatusOf returns the status of a message. Its error is Gone if the store does not have the message.
func (k *Coordinator) StatusOf(ctx context.Context, m SentMessage) (MessageStatus, error) {
	op, at, record, err := k.locate(ctx, m)
	if err != nil {
		return MessageStatus{}, err
	}
	if op.Seq != 0 {
		// Retention may delete the message and its verdict at any moment. A job's record outlasts them.
		inChat, why := k.statusInChat(ctx, &op, at)
		seemsDone := why == nil && inChat.State == wire.MessageDone
		if record == nil || !seemsDone && !errors.Is(why, errNotStored) {
			return inChat, why
		}
		switch record, err = k.recordOf(ctx, m); {
		case err != nil:
			return MessageStatus{}, err
		case record == nil, seemsDone && record.State != wire.MessageFailed && record.State != wire.MessageExpired:
			return inChat, why
		}
	}
	status := MessageStatus{State: record.State, Seq: record.Seq, Attempts: record.Attempts, Error: record.Error}
	if status.State != wire.MessageWaiting {
		return status, nil
	}
	progress, err := store.ReadProgress(k.asking(ctx), &op)
	status.addAttempts(progress.Devices, at, record.Retrying)
	return status, err
}

func (k *Coordinator) statusInChat(ctx context.Context, op *store.Op, at store.At) (MessageStatus, error) {
	// A message that is set aside counts as read, so the mark must be read before the verdict.
	page, err := k.read(ctx, store.PageQuery{Tenant: op.Tenant, User: store.UserOf(op.From), With: op.To, After: op.Seq - 1, Forward: true, Limit: 1})
	if err != nil {
		return MessageStatus{}, err
	}
	if len(page.Changes) == 0 || page.Changes[0].Seq != op.Seq {
		return MessageStatus{}, errNotStored
	}
	progress, err := store.ReadProgress(k.asking(ctx), op)
	status := MessageStatus{State: wire.MessageWaiting, Seq: op.Seq}
	switch verdict := progress.Verdict; {
	case page.Changes[0].Gone:
		status.State = wire.MessageCancelled
	case page.Changes[0].Withheld: // the recipient blocks the sender, who must not notice that
	case verdict != nil && !verdict.Retrying:
		status.State, status.Attempts, status.Error = cmp.Or(verdict.State, wire.MessageFailed), verdict.Attempts, verdict.Error
	case verdict == nil && (page.Heads[0].Seen >= op.Seq || progress.HasReceipt):
		status.State = wire.MessageDone
	default:
		status.addAttempts(progress.Devices, at, verdict != nil)
	}
	return status, err
}

// addAttempts completes the status of a message that waits. One that an operator has retried begins without attempts.
func (s *MessageStatus) addAttempts(devices []store.Attempts, at store.At, retrying bool) {
	for _, a := range devices {
		if f := a.FailureOf(at); f != nil {
			s.Attempts, s.Error = f.Attempts, f.LastError()
		} else if at <= a.Begun && !retrying {
			s.Attempts = max(s.Attempts, 1)
		}
	}
}

// Cancel ends a message unless its recipient has begun it, and recalls it if it is in a chat. The error is Refused in the
// first case, and Gone if the store does not have the message. Cancel may be repeated.
func (k *Coordinator) Cancel(ctx context.Context, m SentMessage) (MessageStatus, error) {
	op, at, _, err := k.locate(ctx, m)
	if op.Kind = store.Cancel; k.hasQueues() {
		op = store.CancelJobOp(op, at, m.ID.Queueing.Key)
	}
	for waited := time.Duration(0); err == nil; waited += cancelPoll {
		var answers []store.Answer
		if answers, err = k.DoAll(ctx, defaultTimeout, op); err != nil {
			break
		}
		switch code := answers[0].Code; {
		case code == wire.OK:
			return MessageStatus{State: wire.MessageCancelled, Seq: op.Seq}, nil
		case code == wire.Gone:
			err = errNotStored
		case code == wire.Refused, code == wire.Busy && waited >= cancelWait:
			err = errBegun
		case code != wire.Busy || !clock.Sleep(ctx, cancelPoll):
			err = wire.Errorf(wire.Unavailable, "the message has not been cancelled: try again")
		}
	}
	return MessageStatus{}, err
}

// AnswerStatus answers a status frame, which with cancel asks for that. It does not block.
func (k *Coordinator) AnswerStatus(s Session, id uint64, m SentMessage, cancel bool) {
	ask := k.StatusOf
	if cancel {
		ask = k.Cancel
	}
	started := k.group.Go(func() {
		status, err := ask(k.ctx, m)
		if err != nil {
			s.Ended(id, outcome(store.Answer{}, wire.ErrorOf(err, wire.Unavailable)))
			return
		}
		s.Ended(id, wire.Outcome{Code: wire.OK, Claim: status.State, Seq: uint64(status.Seq), Count: uint32(status.Attempts), Text: status.Error})
	})
	if !started {
		s.Ended(id, outcome(store.Answer{}, errStopping))
	}
}
