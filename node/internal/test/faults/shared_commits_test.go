package faults

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"imroute/node/client"
	"imroute/node/hold"
	"imroute/node/internal/base/clock"
)

// sharingKind is committingKind with shared writes.
func sharingKind() hold.Kind {
	kind := committingKind()
	kind.Pattern, kind.ShareWrites = "shared-*", true
	return kind
}

// sharedCommits checks one counter that many call at once. A reply that has left before its write, and whose write is then
// lost, shows as a count that is given twice, or as one that falls below an earlier read.
type sharedCommits struct {
	from hold.IDs
	id   string

	mu      sync.Mutex
	given   map[int]bool // counts that have answered an increment
	highest int          // of all replies so far
	open    int          // increments with an unknown outcome
	wrong   []Violation
}

func (c *sharedCommits) failLocked(format string, args ...any) {
	c.wrong = append(c.wrong, Violation{Check: "shared commits", Text: c.id + " " + fmt.Sprintf(format, args...)})
}

func (c *sharedCommits) floor() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.highest
}

// noteIncrement takes the floor from before the first attempt.
func (c *sharedCommits) noteIncrement(got, floor int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.given == nil {
		c.given = map[int]bool{}
	}
	if c.given[got] || got <= floor {
		c.failLocked("counts to %d again; it had answered %d before", got, floor)
	}
	c.given[got], c.highest = true, max(c.highest, got)
}

// withKeys sends each increment twice at once, and repeats both until they are answered. It begins none after ctx has ended.
func (c *sharedCommits) withKeys(ctx, finishing context.Context, caller int) {
	for number := 0; clock.Sleep(ctx, commitPause); number++ {
		floor, key := c.floor(), client.KeepOnce(fmt.Sprint(caller, "-", number))
		var got [2]int
		var attempts sync.WaitGroup
		for i := range got {
			attempts.Go(func() {
				for got[i] == 0 && clock.Sleep(finishing, commitPause) {
					got[i], _ = requestCount(finishing, c.from, c.id, nil, key) // 0 after an error
				}
			})
		}
		attempts.Wait()
		c.noteIncrement(got[0], floor)
		c.mu.Lock()
		if got[0] != got[1] {
			c.failLocked("answers one key with %d and %d", got[0], got[1])
		}
		c.mu.Unlock()
	}
}

func (c *sharedCommits) withoutKeys(ctx, finishing context.Context) {
	for clock.Sleep(ctx, commitPause) {
		floor := c.floor()
		switch got, err := requestCount(finishing, c.from, c.id, nil); {
		case errors.Is(err, client.ErrUnavailable), errors.Is(err, client.ErrOverloaded), errors.Is(err, client.ErrOffline):
		case err != nil:
			c.mu.Lock()
			c.open++
			c.mu.Unlock()
		default:
			c.noteIncrement(got, floor)
		}
	}
}

func (c *sharedCommits) read(ctx context.Context) (int, error) {
	floor := c.floor()
	got, err := requestCount(ctx, c.from, c.id, []byte("read"))
	c.mu.Lock()
	defer c.mu.Unlock()
	if err == nil && got < floor {
		c.failLocked("reads %d after it has answered %d", got, floor)
	}
	c.highest = max(c.highest, got)
	return got, err
}

// call starts the callers. They stop with ctx, and end their calls within finishing.
func (c *sharedCommits) call(ctx, finishing context.Context, callers *sync.WaitGroup) {
	for caller := range 4 {
		callers.Go(func() { c.withKeys(ctx, finishing, caller) })
		callers.Go(func() { c.withoutKeys(ctx, finishing) })
	}
	callers.Go(func() {
		for clock.Sleep(ctx, commitPause) {
			_, _ = c.read(ctx) // only a reply can be wrong
		}
	})
}

// violations takes the count after all callers have ended.
func (c *sharedCommits) violations(last int) []Violation {
	c.mu.Lock()
	defer c.mu.Unlock()
	if answered := len(c.given); answered == 0 || last < answered || last > answered+c.open {
		c.failLocked("ends at %d, after %d answered increments and %d with an unknown outcome", last, answered, c.open)
	}
	return c.wrong
}
