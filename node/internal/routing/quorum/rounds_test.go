package quorum

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
)

func TestRounds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, end := context.WithCancelCause(t.Context())
		running, round := 0, 0
		release := make(chan error)
		r := newRounds(ctx, func(ctx context.Context, qs []int) ([]string, error) {
			if running++; running > 1 {
				t.Error("two rounds at once")
			}
			defer func() { running-- }()
			round++
			at := round
			select {
			case err := <-release:
				if err != nil {
					return nil, err
				}
			case <-ctx.Done():
				return nil, context.Cause(ctx)
			}
			var as []string
			for _, q := range qs {
				as = append(as, fmt.Sprintf("%d in %d of %d", q, at, len(qs)))
			}
			return as, nil
		})
		answers := map[int]string{}
		var mu sync.Mutex
		ask := func(ctx context.Context, q int) {
			go func() {
				a, err := r.do(ctx, q)
				if err != nil {
					a = err.Error()
				}
				mu.Lock()
				defer mu.Unlock()
				answers[q] = a
			}()
			synctest.Wait()
		}
		ask(ctx, 1)
		ask(ctx, 2) // the first round runs: questions 2 and 3 join the next
		ask(ctx, 3)
		impatient, cancel := context.WithCancelCause(ctx)
		ask(impatient, 4)
		cancel(errors.New("gave up"))
		synctest.Wait()
		release <- nil
		synctest.Wait()
		ask(ctx, 5) // round 2 runs
		release <- nil
		synctest.Wait()
		release <- errors.New("lost")
		synctest.Wait()
		ask(ctx, 6)
		end(errors.New("closed"))
		synctest.Wait()
		r.wait()
		ask(context.Background(), 7)
		want := map[int]string{1: "1 in 1 of 1", 2: "2 in 2 of 3", 3: "3 in 2 of 3", 4: "gave up", 5: "lost", 6: "closed", 7: "closed"}
		for q, w := range want {
			if answers[q] != w {
				t.Errorf("%d: %q, want %q", q, answers[q], w)
			}
		}
		if round != 4 {
			t.Errorf("%d rounds, want 4", round)
		}
	})
}

// A question that is asked while a round runs gets the answer of a later round.
func TestModelRoundsJoinTheNext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		begun := 0
		next := make(chan struct{})
		closed := errors.New("closed")
		ctx, cancel := context.WithCancelCause(context.Background())
		r := newRounds(ctx, func(_ context.Context, qs []int) ([]int, error) {
			mu.Lock()
			begun++
			n := begun
			mu.Unlock()
			<-next
			out := make([]int, len(qs))
			for i := range out {
				out[i] = n
			}
			return out, nil
		})
		ask := func() <-chan int {
			got := make(chan int, 1)
			go func() {
				n, err := r.do(t.Context(), 0)
				if err != nil {
					n = -1
				}
				got <- n
			}()
			synctest.Wait()
			return got
		}
		first := ask()
		during, too := ask(), ask()
		next <- struct{}{}
		synctest.Wait()
		later := ask()
		next <- struct{}{}
		next <- struct{}{}
		for i, want := range []struct {
			got   <-chan int
			round int
		}{{first, 1}, {during, 2}, {too, 2}, {later, 3}} {
			if n := <-want.got; n != want.round {
				t.Errorf("question %d was answered by round %d, want %d", i, n, want.round)
			}
		}
		cancel(closed)
		r.wait()
	})
}
