package hold

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/internal/base/work"
	"imroute/node/internal/transport/handover"
)

// With Kind.ShareWrites, the commit of a request joins a queue, and the handler goes on. One goroutine writes what has gathered:
// the last state, with the replies and messages of all these commits.
//
// Invariant: callers cannot tell this from one write after the other. Answers leave in the order of the queue, each after all
// earlier commits are on disk, and everything else that the handlers send waits for the queue too. If the store refuses a shared
// write, its commits are written singly, so that only the one at fault gets that error. After a failure the id is given up, and
// the rest of the queue gets errors.

// sharedWrites is that queue. Held.mu guards it.
type sharedWrites struct {
	queue   []queuedOutput // begins with those that are being written
	bytes   int
	passed  uint64 // entries that have left the queue
	commits uint64 // passed will have this value once the last commit so far has
}

// queuedOutput is a commit, or an answer that follows one.
type queuedOutput struct {
	message client.Message
	call    *handover.StateCall // nil for an answer
	send    func(lost error)    // nil for a commit
	size    int
}

// Handlers wait while the queue has reached these limits.
const (
	maxQueuedOutputs = 512
	maxQueuedBytes   = 4 << 20
)

// maxSharedBytes limits the replies and messages that further commits add to a write.
const maxSharedBytes = 256 << 10

func (k *kind) checkSharing(handler *Handler) error {
	if k.ShareWrites && (handler.Stream != nil || handler.HTTP != nil || handler.Conn != nil) {
		return wire.Errorf(wire.BadRequest, "kind %q has ShareWrites, so its ids can have no Stream, HTTP or Conn: "+
			"these could show a state that is not on disk yet", k.Pattern)
	}
	return nil
}

// beginSharing lets the program's other ids recognize the handlers of h. One that outlasts the id may have a state that was never
// written, so it stays known until it returns.
func (h *Held) beginSharing() {
	h.link.SharesWrites.Store(true)
	mark := h.mark.Value()
	h.program.sharers.Store(mark, h)
	context.AfterFunc(h.ctx, func() {
		h.await(context.Background(), func() bool { return len(h.runs) == 0 })
		h.program.sharers.Delete(mark)
	})
}

// answeredAtOnce returns m for an answer that reveals only what is on disk.
func (h *Held) answeredAtOnce(m client.Message) client.Message {
	if !h.link.SharesWrites.Load() {
		return m
	}
	direct := m
	h.link.AnswerAtOnce(&direct)
	return direct
}

// share queues the first write of the running request. It returns false for any other commit.
func (h *Held) share(m client.Message, call *handover.StateCall) bool {
	if !h.link.SharesWrites.Load() {
		return false
	}
	running, known := h.running.Load(), h.loaded.Load()
	_, isRequest := m.Deadline()
	if !isRequest || m.At != 0 || running == nil || running.id != m.ID || running.wasSaved.Load() || !known.seen || running.committed.Swap(true) {
		return false
	}
	call.Value, call.Reply = bytes.Clone(call.Value), bytes.Clone(call.Reply)
	for i := range call.Messages {
		call.Messages[i].Payload = bytes.Clone(call.Messages[i].Payload)
	}
	h.noteCommit(call.Message)
	return h.enqueue(queuedOutput{message: m, call: call, size: call.Size()})
}

// afterWrites implements handover.Holder.
func (h *Held) afterWrites(size int, send func(lost error)) {
	if lost := h.awaitOthersWrites(); lost != nil {
		send(lost)
	} else if !h.enqueue(queuedOutput{send: send, size: size}) {
		send(h.unwritten())
	}
}

// enqueue returns false if the id is lost, or if an answer need not wait.
func (h *Held) enqueue(o queuedOutput) (queued bool) {
	s, starts := &h.shared, false
	h.await(h.ctx, func() bool {
		switch {
		case o.call == nil && len(s.queue) == 0:
			return true
		case len(s.queue) >= maxQueuedOutputs || s.bytes >= maxQueuedBytes:
			return false
		}
		if starts = len(s.queue) == 0; starts {
			h.busy++ // a move waits for the queue
		}
		s.queue, s.bytes, queued = append(s.queue, o), s.bytes+o.size, true
		if o.call != nil {
			s.commits = s.passed + uint64(len(s.queue))
		}
		return true
	})
	if starts {
		h.program.workers.Go(h.writeQueue)
	}
	return queued
}

// unwritten returns nil if the store has all that has been committed so far.
func (h *Held) unwritten() error {
	if h.ctx.Err() != nil {
		return fmt.Errorf("%w: the id is lost: %w", client.ErrUnavailable, context.Cause(h.ctx))
	}
	return h.lostState()
}

// awaitShared returns when the commits so far have their outcomes, or when ctx ends.
func (h *Held) awaitShared(ctx context.Context) {
	if !h.link.SharesWrites.Load() {
		return
	}
	h.mu.Lock()
	last := h.shared.commits
	h.mu.Unlock()
	h.await(ctx, func() bool { return h.shared.passed >= last })
}

// awaitCallersWrites is for a handler that acts in the name of the program.
func (p *program) awaitCallersWrites() error {
	if mark := work.CurrentMark(); mark != nil {
		if sharer, ok := p.sharers.Load(mark); ok {
			return sharer.(*Held).awaitWritten()
		}
	}
	return nil
}

// awaitOthersWrites is for the handler of another id that sends, answers or writes in the name of h.
func (h *Held) awaitOthersWrites() error {
	if h.mark.OnCaller() {
		return nil
	}
	return h.program.awaitCallersWrites()
}

func (h *Held) awaitWritten() error {
	if !h.link.SharesWrites.Load() {
		return nil
	}
	h.awaitShared(h.ctx)
	return h.unwritten()
}

// sharesKey reports whether the commit of a request with a key is in the queue.
func (h *Held) sharesKey(key uint64) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	for i := range h.shared.queue {
		if call := h.shared.queue[i].call; call != nil && call.Message.Key == key {
			return true
		}
	}
	return false
}

// writeQueue runs until the queue is empty.
func (h *Held) writeQueue() {
	defer h.leave()
	s := &h.shared
	h.mu.Lock()
	next := s.queue
	h.mu.Unlock()
	for len(next) > 0 {
		batch := h.writeFirst(next)
		h.change(func() {
			for i := range batch {
				s.bytes -= batch[i].size
			}
			clear(s.queue[:len(batch)])
			if s.queue, s.passed = s.queue[len(batch):], s.passed+uint64(len(batch)); len(s.queue) == 0 {
				s.queue = nil
			}
			next = s.queue
		})
	}
}

// writeFirst writes and answers as many entries as fit into one write, and returns them.
func (h *Held) writeFirst(queue []queuedOutput) []queuedOutput {
	call, batch := sharedCall(queue)
	var written bool
	var inDoubt error
	if call != nil {
		_ = h.withState(h.ctx, func(*loaded) error { // after an error, the single writes report it
			done, err := h.writeCall(h.ctx, call)
			if written = err == nil && !done; errors.Is(err, handover.ErrInDoubt) {
				inDoubt = err
				h.abandonState(err)
			}
			return nil
		})
	}
	for i := range batch {
		switch o := &batch[i]; {
		case o.call == nil:
			o.send(h.unwritten())
		case written || inDoubt != nil:
			_ = h.answerCommit(o.message, o.call.Reply, false, inDoubt) // the sender has the error
		default:
			h.writeAlone(o)
		}
	}
	return batch
}

func (h *Held) writeAlone(o *queuedOutput) {
	var done bool
	err := h.withState(h.ctx, func(*loaded) (err error) {
		done, err = h.writeCall(h.ctx, o.call)
		h.abandonUnlessWritten(done, err)
		return err
	})
	_ = h.answerCommit(o.message, o.call.Reply, done, err) // the sender has the error
}

// sharedCall merges the commits of the first entries. The call is nil unless there are several.
func sharedCall(queue []queuedOutput) (_ *handover.StateCall, batch []queuedOutput) {
	shared := handover.StateCall{Step: handover.SaveShared}
	n, size := 0, 0
	for ; n < len(queue); n++ {
		next := queue[n].call
		if next == nil {
			continue
		}
		if size += next.Size() - len(next.Value); shared.Message != nil {
			if size > maxSharedBytes || len(shared.Messages)+len(next.Messages) > handover.MaxOutgoing {
				break
			}
			shared.Earlier = append(shared.Earlier, handover.Answered{Message: shared.Message, Reply: shared.Reply})
		}
		shared.Value, shared.Message, shared.Reply = next.Value, next.Message, next.Reply
		shared.Messages = append(shared.Messages, next.Messages...)
		shared.Epoch, shared.ForUser = cmp.Or(next.Epoch, shared.Epoch), shared.ForUser || next.ForUser
	}
	if batch = slices.Clip(queue[:n]); len(shared.Earlier) == 0 {
		return nil, batch
	}
	return &shared, batch
}
