package quorum

import (
	"context"
	"math"
	"runtime"

	"imroute/node/internal/base/work"
)

// rounds lets many callers share one expensive query. At most one round runs at a time. A caller that arrives during a
// round waits for the next one, because its answer must reflect a state from after its call.
type rounds[Q, A any] struct {
	ask    func(ctx context.Context, qs []Q) ([]A, error) // one round; one answer for each question
	closed context.Context                                // ends all rounds
	group  work.Group
	next   work.Queue[*question[Q, A]]
}

type question[Q, A any] struct {
	q      Q
	done   chan struct{}
	answer A
	err    error
}

// newRounds returns rounds that end with ctx. Their callers then get the cause of ctx.
func newRounds[Q, A any](ctx context.Context, ask func(context.Context, []Q) ([]A, error)) *rounds[Q, A] {
	r := &rounds[Q, A]{ask: ask, closed: ctx}
	r.next.Group, r.next.Do = &r.group, r.run
	r.next.Limit, r.next.Batch = math.MaxInt, math.MaxInt // each caller has one question at a time
	return r
}

// do returns the answer of a round that started after the call.
func (r *rounds[Q, A]) do(ctx context.Context, q Q) (none A, err error) {
	mine := &question[Q, A]{q: q, done: make(chan struct{})}
	if r.next.Add(mine) != nil {
		return none, context.Cause(r.closed)
	}
	select {
	case <-mine.done:
		return mine.answer, mine.err
	case <-ctx.Done():
		return none, context.Cause(ctx)
	}
}

func (r *rounds[Q, A]) run(round []*question[Q, A]) {
	questions := make([]Q, len(round))
	for i, asked := range round {
		questions[i] = asked.q
	}
	answers, err := r.ask(r.closed, questions)
	for i, asked := range round {
		if asked.err = err; err == nil {
			asked.answer = answers[i]
		}
		close(asked.done)
	}
	runtime.Gosched() // callers that ask again at once can then share the next round
}

// wait returns when every round has ended. The context given to newRounds must have ended.
func (r *rounds[Q, A]) wait() { r.group.Wait() }
