package raftgroup

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"time"

	"github.com/hashicorp/raft"
)

// Propose appends cmd to the log and waits until this member has applied it. It returns the answer
// of FSM.Apply and the index of the entry. Raft keeps cmd, so it must never be changed.
//
// With ErrNotLeader, ErrOverloaded, ErrClosed, or the error of a ctx that had already ended,
// nothing happened. With ErrUnknown the command may still take effect. An error of the command
// itself is part of the result.
func (s *Store) Propose(ctx context.Context, cmd []byte) (result any, index uint64, err error) {
	if err := ctx.Err(); err != nil {
		return nil, 0, fmt.Errorf("nothing was proposed: %w", err)
	}
	if err := s.begin(); err != nil {
		return nil, 0, err
	}
	defer s.end()
	s.proposals.Add(1)
	defer s.proposals.Add(-1)
	if !s.takesEntries() {
		return nil, 0, ErrNotLeader
	}
	var f raft.ApplyFuture
	err = s.await(ctx, func() error {
		f = s.raft.Apply(cmd, enqueueWithin(ctx))
		return s.answer(f)
	})
	if err != nil {
		return nil, 0, s.translate(err)
	}
	return f.Response(), f.Index(), nil
}

// ProposeNext is Propose for a goroutine whose commands must stay in order. It returns once Raft
// has taken the command, or will not take it. Another goroutine may call answered, once.
func (s *Store) ProposeNext(cmd []byte, answered func(result any, err error)) {
	if err := s.begin(); err != nil {
		answered(nil, err)
		return
	}
	s.proposals.Add(1)
	if !s.takesEntries() {
		s.proposals.Add(-1)
		s.end()
		answered(nil, ErrNotLeader)
		return
	}
	began := time.Now()
	f := s.raft.Apply(cmd, enqueueTimeout)
	finish := func() {
		defer s.end()
		defer s.proposals.Add(-1)
		if err := s.answer(f); err != nil {
			answered(nil, s.translate(err))
			return
		}
		answered(f.Response(), nil)
	}
	if time.Since(began) < enqueueTimeout {
		go finish()
		return
	}
	finish() // Raft may have refused the command, and the caller must know before the next one
}

// enqueueTimeout bounds how long a proposal or a change of membership waits in front of Raft's
// queue.
const enqueueTimeout = 2 * time.Second

func enqueueWithin(ctx context.Context) time.Duration {
	t := enqueueTimeout
	if at, ok := ctx.Deadline(); ok {
		t = max(min(t, time.Until(at)), time.Millisecond) // 0 would mean no limit
	}
	return t
}

// errGaveUp means that await returned before Raft answered.
var errGaveUp = errors.New("gave up waiting")

// await calls ask, which hands Raft a request and waits for the answer. It returns errGaveUp early
// when ctx ends or this member fails. The request continues then, and the caller must not read what
// ask writes.
func (s *Store) await(ctx context.Context, ask func() error) error {
	answer := make(chan error, 1)
	s.calls.Go(func() {
		answer <- ask()
	})
	select {
	case err := <-answer:
		return err
	case <-ctx.Done():
		return fmt.Errorf("%w: %w", errGaveUp, context.Cause(ctx))
	case <-s.fail.failed:
		return fmt.Errorf("%w: %w", errGaveUp, s.fail.err)
	case <-s.done:
		return raft.ErrRaftShutdown
	}
}

// poll waits for a condition of which Raft gives no notice.
func (s *Store) poll(ctx context.Context, holds func() bool) error {
	for !holds() {
		select {
		case <-time.After(10 * time.Millisecond):
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-s.ctx.Done():
			return ErrClosed
		}
	}
	return nil
}

// answer waits for f, at most until s.done is closed. When Raft shuts down, it never answers the
// futures in its queues. Their Error would block for ever, one goroutine for each. Futures have a
// ShutdownCh for this purpose, but Raft mostly leaves it empty and offers no way to set it.
func (s *Store) answer(f raft.Future) error {
	if v := reflect.Indirect(reflect.ValueOf(f)); v.Kind() == reflect.Struct { // else it has its answer
		if ch := v.FieldByName("ShutdownCh"); ch.IsValid() && ch.IsNil() {
			ch.Set(reflect.ValueOf(s.done))
		}
	}
	return f.Error()
}

// translate turns Raft's errors into this package's. ErrUnknown stands for everything that may have
// had an effect.
func (s *Store) translate(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, raft.ErrNotLeader):
		return ErrNotLeader
	case errors.Is(err, raft.ErrEnqueueTimeout):
		return ErrOverloaded
	default:
		return fmt.Errorf("%w: %w", ErrUnknown, err)
	}
}
