package replay

import (
	"context"
	"errors"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/allnodes"
	"imroute/node/internal/base/clock"
)

// Sessions that return together share their calls. One batch of each step is on its way to a source at a time, and
// takes only the calls that were made before it began. So its flush follows the joins of all its sessions.

type callKey struct {
	source
	step step
}

type call struct {
	key      listKey
	deadline time.Duration
	answer   chan answer // capacity 1
}

// answer is zero if the list is gone.
type answer struct {
	listReply
	numbers []uint32 // of its messages, in the memory of this node
}

const (
	retryPause = 50 * time.Millisecond

	// A small batch costs nearly as much as a large one, because its flush calls every node. So a batch of several calls
	// is followed by a pause, in which a crowd fills the next one.
	pausePerCall  = 5 * time.Millisecond
	maxBatchPause = 100 * time.Millisecond
)

// start adds a call to the next batch.
func (sv *Service) start(s source, what step, k listKey) <-chan answer {
	key, c := callKey{s, what}, &call{k, clock.Now() + resumeHold, make(chan answer, 1)}
	sv.mu.Lock()
	defer sv.mu.Unlock()
	waiting, running := sv.calls[key]
	sv.calls[key] = append(waiting, c)
	if !running {
		sv.tasks.Go(func() { sv.runBatches(key) })
	}
	return c.answer
}

// ask is start, and waits for the answer. That is zero if ctx ends first.
func (sv *Service) ask(ctx context.Context, s source, what step, k listKey) (a answer) {
	if ctx.Err() == nil && sv.lives(s) {
		select {
		case a = <-sv.start(s, what, k):
		case <-ctx.Done():
		}
	}
	return a
}

func (sv *Service) runBatches(key callKey) {
	ctx, cancel := context.WithCancel(sv.ctx)
	defer cancel()
	sv.tasks.Go(func() {
		_ = sv.cfg.Table.WaitIncarnationEnd(ctx, key.node, key.incarnation) // an error says that ctx has ended
		cancel()
	})
	for batch := sv.nextBatch(key, nil); len(batch) > 0; batch = sv.nextBatch(key, batch) {
		pause := min(time.Duration(len(batch)-1)*pausePerCall, maxBatchPause)
		if batch = sv.send(ctx, key, batch); len(batch) > 0 {
			pause = retryPause
		}
		if pause > 0 && !clock.Sleep(ctx, pause) {
			for _, c := range batch {
				c.answer <- answer{}
			}
			batch = nil
		}
	}
}

// nextBatch adds the new calls to those that have failed. If none is left, the caller must return.
func (sv *Service) nextBatch(key callKey, failed []*call) []*call {
	now := clock.Now()
	sv.mu.Lock()
	defer sv.mu.Unlock()
	batch := slices.DeleteFunc(append(failed, sv.calls[key]...), func(c *call) bool { return c.deadline <= now })
	if sv.calls[key] = nil; len(batch) == 0 {
		delete(sv.calls, key)
	}
	return batch
}

// send answers the calls of a batch, and returns those for which that has failed.
func (sv *Service) send(ctx context.Context, key callKey, batch []*call) (failed []*call) {
	ctx, cancel := context.WithTimeout(ctx, resumeHold)
	defer cancel()
	if key.step == stepFetch && !sv.flush(ctx, key.node) {
		return batch
	}
	for len(batch) > 0 {
		q := Request{Step: key.step, Incarnation: key.incarnation}
		for _, c := range batch[:min(len(batch), maxLists)] {
			q.Lists = append(q.Lists, c.key)
		}
		var reply Reply
		if sv.cfg.Quorum.Ask(ctx, key.node, wire.CallReplay, q, &reply) != nil {
			return batch
		}
		answers, position, err := sv.take(&reply, q.Lists)
		if err != nil {
			return batch
		}
		sv.awaitOwnCopies(ctx, key.step, position, answers)
		for i, a := range answers {
			batch[i].answer <- a
		}
		batch = batch[len(answers):]
	}
	return nil
}

// flush reports whether a source has taken every message that may have left out the sessions here.
func (sv *Service) flush(ctx context.Context, to wire.NodeID) bool {
	ask := func(ctx context.Context, node wire.NodeID) error {
		return sv.cfg.Quorum.Ask(ctx, node, wire.CallFlush, FlushRequest{to}, &struct{}{})
	}
	return sv.awaitJoins(ctx) == nil && len(allnodes.Await(ctx, sv.cfg.Table, ask)) == 0
}

var errBadReply = errors.New("the reply does not fit its request")

// take adds the messages of a reply to this node's memory, which has many of them already. position is that of the
// last stored one, or 0.
func (sv *Service) take(r *Reply, asked []listKey) (all []answer, position uint64, err error) {
	if len(r.Lists) == 0 || len(r.Lists) > len(asked) {
		return nil, 0, errBadReply
	}
	numbers := map[uint32]uint32{} // by index; only the lists of one tenant share a message
	all = make([]answer, len(r.Lists))
	for i, l := range r.Lists {
		all[i].listReply = l
		for _, index := range l.Messages {
			if index >= uint32(len(r.Messages)) {
				return nil, 0, errBadReply
			}
			number, known := numbers[index]
			if !known {
				f, deadline, err := r.Messages[index].decode()
				if err != nil {
					return nil, 0, err
				}
				number = sv.memory.add(asked[i].Client.Tenant, f, deadline)
				numbers[index], position = number, max(position, f.At)
			}
			all[i].numbers = append(all[i].numbers, number)
		}
	}
	return all, position, nil
}

func (m *messageReply) decode() (f *wire.Frame, deadline time.Time, err error) {
	f = new(wire.Frame)
	if m.LeftMS != 0 {
		deadline = time.Now().Add(time.Duration(m.LeftMS) * time.Millisecond)
	}
	return f, deadline, errors.Join(wire.DecodeFrame(m.Frame, f), f.Validate(false))
}
