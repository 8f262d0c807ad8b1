package coordinator

import (
	"context"
	"encoding/json"
	"strconv"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// A continuation is a later message of an answer's sender, whose data has a part of that answer. The stores
// know nothing of this relation: the node that gets a recall turns it into one recall for each message.

// lookAhead is how many messages are searched beyond the last one that can be expected to be a continuation.
// An author that has not learnt of its answer's end yet may have stored some there.
const lookAhead = 256

// Recall carries out a recall, also for the continuations of its message. The timeout applies to each step.
func (k *Coordinator) Recall(ctx context.Context, timeout time.Duration, op store.Op) (store.Answer, error) {
	message, err := k.ownMessage(ctx, timeout, op)
	if err != nil {
		return store.Answer{}, err
	}
	continued := message != nil && (message.Streamed || lastContinuation(message.Data) != 0)
	if continued { // first, so that a repeat after a failure still finds them
		if err := k.recallContinuations(ctx, timeout, op, message); err != nil {
			return store.Answer{}, err
		}
	}
	answers, err := k.DoAll(ctx, timeout, op)
	if err != nil {
		return store.Answer{}, err
	}
	if continued && !message.Gone { // its author may have added one meanwhile
		err = k.recallContinuations(ctx, timeout, op, message)
	}
	return answers[0], err
}

// ownMessage returns message op.Seq if op's user has sent it, and otherwise nil.
func (k *Coordinator) ownMessage(ctx context.Context, timeout time.Duration, op store.Op) (*store.Change, error) {
	if err := op.Check(); err != nil {
		return nil, wire.Errorf(wire.BadRequest, "%v", err)
	}
	found, err := k.readMessages(ctx, timeout, store.OneMessageQuery(&op))
	if err != nil || len(found) == 0 || found[0].Seq != op.Seq || store.UserOf(found[0].From) != store.UserOf(op.From) {
		return nil, err
	}
	return &found[0], nil
}

func (k *Coordinator) readMessages(ctx context.Context, timeout time.Duration, q store.FormerQuery) ([]store.Change, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	r, err := k.read(ctx, q)
	return r.Changes, err
}

// recallContinuations searches the messages after an answer, because the answer names neither the
// continuations of a former author nor those that are being written.
func (k *Coordinator) recallContinuations(ctx context.Context, timeout time.Duration, op store.Op, answer *store.Change) error {
	user, last := store.UserOf(op.From), lastContinuation(answer.Data)
	q := store.FormerQuery{Tenant: op.Tenant, User: user, With: op.To, Forward: true, After: answer.Seq, Limit: lookAhead}
	for beyond := 0; beyond < lookAhead; {
		page, err := k.readMessages(ctx, timeout, q)
		if err != nil || len(page) == 0 {
			return err
		}
		var recalls []store.Op
		for i := range page {
			switch m := &page[i]; {
			case store.UserOf(m.From) == user && answerOf(m.Data) == answer.Seq:
				op.Seq, beyond = m.Seq, 0
				recalls = append(recalls, op)
			case m.Seq > last && !wasOpenAt(answer, m.At):
				beyond++
			}
		}
		if _, err := k.DoAll(ctx, timeout, recalls...); err != nil {
			return err
		}
		q.After = page[len(page)-1].Seq
	}
	return nil
}

func wasOpenAt(message *store.Change, at store.At) bool {
	return message.State != nil && (message.State.Open || at < message.State.Ended)
}

// fillContinuation carries out a SetData that makes a continuation, unless the answer is recalled. Either its
// second check sees a concurrent recall, or the second search of that recall finds the continuation.
func (k *Coordinator) fillContinuation(ctx context.Context, timeout time.Duration, op store.Op) (store.Answer, error) {
	recall := store.Op{Kind: store.Recall, Tenant: op.Tenant, From: op.From, To: op.To, Seq: op.Seq}
	ofAnswer := recall
	ofAnswer.Seq = answerOf(string(op.Payload))
	answer, err := k.ownMessage(ctx, timeout, ofAnswer)
	if err != nil || answer != nil && answer.Gone {
		return store.Answer{Code: wire.Gone}, err
	}
	result, err := k.addAndWait(ctx, timeout, op)
	if err != nil || result.Code != wire.OK {
		return result, err
	}
	if answer, err = k.ownMessage(ctx, timeout, ofAnswer); err != nil || answer == nil || !answer.Gone {
		return result, err
	}
	_, err = k.DoAll(ctx, timeout, recall)
	return store.Answer{Code: wire.Gone}, err
}

func (k *Coordinator) addAndWait(ctx context.Context, timeout time.Duration, op store.Op) (store.Answer, error) {
	var answer store.Answer
	done := make(chan *wire.Error, 1)
	k.writerConn.Add(op, timeout, func(a store.Answer, why *wire.Error) {
		answer = a
		done <- why
	})
	select {
	case why := <-done:
		if why != nil {
			return store.Answer{}, why
		}
		return answer, nil
	case <-ctx.Done():
		return store.Answer{}, context.Cause(ctx)
	}
}

// inSteps carries out an op that needs several requests, and does not block.
func (k *Coordinator) inSteps(
	steps func(context.Context, time.Duration, store.Op) (store.Answer, error), op store.Op, timeout time.Duration, answer answerFunc,
) {
	started := k.group.Go(func() {
		if a, err := steps(k.ctx, timeout, op); err != nil {
			answer(store.Answer{}, wire.ErrorOf(err, wire.Unavailable))
		} else {
			answer(a, nil)
		}
	})
	if !started {
		answer(store.Answer{}, errStopping)
	}
}

// answerOf returns the answer that a message with this data continues, or 0.
func answerOf(data string) store.Seq {
	var fields struct {
		PartsOf string `json:"partsOf"`
	}
	_ = json.Unmarshal([]byte(data), &fields) // other data makes no continuation
	return seqOf(fields.PartsOf)
}

// lastContinuation returns the continuation that an answer with this data names, or 0.
func lastContinuation(data string) store.Seq {
	var fields struct {
		PartsLog struct {
			After string `json:"after"`
		} `json:"partsLog"`
	}
	_ = json.Unmarshal([]byte(data), &fields) // other data names none
	return seqOf(fields.PartsLog.After)
}

func seqOf(text string) store.Seq {
	seq, err := strconv.ParseInt(text, 10, 64)
	if err != nil || seq < 0 {
		return 0
	}
	return store.Seq(seq)
}
