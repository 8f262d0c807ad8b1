package coordinator

import (
	"context"
	"encoding/binary"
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
		"it was never stored, has been deleted, or is scheduled and not due yet")
	errBegun = wire.Errorf(wire.Refused, "the message cannot be cancelled: its recipient has started to handle it, or may have")
)

// find returns an op of the sender on the message, and the message's position. Only a transaction can look a message up
// by its id, so find repeats the send in a form that stores nothing: see Refuse.
func (k *Coordinator) find(ctx context.Context, m SentMessage) (store.Op, store.At, error) {
	op := store.Op{Kind: store.Send, Tenant: m.From.Tenant, From: m.From.ID, To: store.Address{Name: m.To}}
	if why := k.CanWake(); why != nil {
		return op, 0, why
	}
	if err := op.Check(); err != nil {
		return op, 0, wire.Errorf(wire.BadRequest, "%v", err)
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
		m.From.ID, m.OrFrom = m.OrFrom, ""
		return k.find(ctx, m)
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

// StatusOf returns the status of a message. Its error is Gone if the store does not have the message.
func (k *Coordinator) StatusOf(ctx context.Context, m SentMessage) (MessageStatus, error) {
	op, at, err := k.find(ctx, m)
	if err != nil {
		return MessageStatus{}, err
	}
	// A message that is set aside counts as read, so the mark must be read before the verdict.
	page, err := k.read(ctx, store.PageQuery{Tenant: op.Tenant, User: store.UserOf(op.From), With: op.To, After: op.Seq - 1, Forward: true, Limit: 1})
	if err != nil {
		return MessageStatus{}, err
	}
	if len(page.Changes) == 0 || page.Changes[0].Seq != op.Seq {
		return MessageStatus{}, errNotStored
	}
	verdict, devices, err := store.ReadVerdict(k.asking(ctx), &op)
	status := MessageStatus{State: wire.MessageWaiting, Seq: op.Seq}
	switch {
	case page.Changes[0].Gone:
		status.State = wire.MessageCancelled
	case page.Changes[0].Withheld: // the recipient blocks the sender, who must not notice that
	case verdict != nil && !verdict.Retrying:
		status.State, status.Attempts, status.Error = wire.MessageFailed, verdict.Attempts, verdict.Error
	case verdict == nil && page.Heads[0].Seen >= op.Seq:
		status.State = wire.MessageDone
	default:
		for _, a := range devices {
			if f := a.FailureOf(at); f != nil {
				status.Attempts, status.Error = f.Attempts, f.Error
			} else if at <= a.Begun && verdict == nil {
				status.Attempts = max(status.Attempts, 1)
			}
		}
		if status.Error == holderEnded { // it is recorded before the attempt, and so may not be true
			status.Error = ""
		}
	}
	return status, err
}

// Cancel recalls a message unless its recipient has begun it. The error is Refused in that case, and Gone if the store
// does not have the message. Cancel may be repeated.
func (k *Coordinator) Cancel(ctx context.Context, m SentMessage) (MessageStatus, error) {
	op, _, err := k.find(ctx, m)
	op.Kind = store.Cancel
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
