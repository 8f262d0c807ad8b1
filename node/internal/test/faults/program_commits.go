package faults

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"imroute/node/client"
	"imroute/node/hold"
	"imroute/node/internal/base/clock"
)

// committingKind has counters that keep their state in the cluster. A message with a payload only reads the count.
func committingKind() hold.Kind {
	return hold.Kind{Pattern: "committed-*", Rebalance: true, Open: func(ctx context.Context, h *hold.Held) (hold.Handler, error) {
		state, err := h.Load(ctx)
		n, _ := strconv.Atoi(string(state))
		return hold.Handler{Sync: &hold.Sync{}, Message: func(m client.Message) {
			if len(m.Payload) > 0 {
				m.Reply([]byte(strconv.Itoa(n)))
				return
			}
			n++
			_ = h.Commit(m, []byte(strconv.Itoa(n)), []byte(strconv.Itoa(n))) // the caller gets the error
		}}, err
	}}
}

// commits checks that each answered increment is counted once. Each counter has one caller, who makes one call at a
// time, and so knows what each reply may be.
type commits struct {
	mu       sync.Mutex
	answered map[string]int // by counter
	wrong    []Violation
}

// increment adds one to a counter, and returns the count. key may be empty.
type increment func(ctx context.Context, key string) (int, error)

const (
	commitPause   = 50 * time.Millisecond
	commitTimeout = 20 * time.Second
)

func requestCount(ctx context.Context, from hold.IDs, id string, payload []byte, opts ...client.SendOption) (int, error) {
	reply, err := from.Request(ctx, client.ToClient(id), payload, append(opts, client.WithTimeout(commitTimeout))...)
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(string(reply.Payload))
}

func incrementBy(from hold.IDs, id string) increment {
	return func(ctx context.Context, key string) (int, error) {
		if key == "" {
			return requestCount(ctx, from, id, nil)
		}
		return requestCount(ctx, from, id, nil, client.KeepOnce(key))
	}
}

// note records a reply. It returns false if that is not from least to most.
func (c *commits) note(id string, got, least, most int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.answered == nil {
		c.answered = map[string]int{}
	}
	if got < least || got > most {
		c.wrong = append(c.wrong, Violation{Check: "commits", Text: fmt.Sprintf("%s answers %d, want %d to %d", id, got, least, most)})
		return false
	}
	c.answered[id]++
	return true
}

// withKeys repeats each call until it is answered, so the count is exact. It also repeats calls that were answered.
func (c *commits) withKeys(ctx context.Context, id string, call increment) {
	answers := func(number int) bool {
		for clock.Sleep(ctx, commitPause) {
			if got, err := call(ctx, fmt.Sprint("call-", number)); err == nil {
				return c.note(id, got, number, number)
			}
		}
		return false
	}
	for number := 1; answers(number) && answers((number+1)/2); number++ {
	}
}

// withoutKeys leaves retries to the cluster. Only a call whose outcome is open may count without an answer.
func (c *commits) withoutKeys(ctx context.Context, id string, call increment) {
	for count, open := 0, 0; clock.Sleep(ctx, commitPause); {
		switch got, err := call(ctx, ""); {
		case errors.Is(err, client.ErrUnavailable), errors.Is(err, client.ErrOverloaded), errors.Is(err, client.ErrOffline):
		case err != nil:
			open++
		case c.note(id, got, count+1, count+1+open):
			count, open = got, open-(got-count-1)
		default:
			return
		}
	}
}

// stored stores increments until ctx ends, and returns how many. It stores the last one within finishing.
func (c *commits) stored(ctx, finishing context.Context, from hold.IDs, id string) (count int) {
	for clock.Sleep(ctx, commitPause) {
		count++
		for key := client.KeepOnce(fmt.Sprint(id, "/", count)); finishing.Err() == nil; clock.Sleep(finishing, commitPause) {
			if _, err := from.Send(finishing, id, nil, key); err == nil {
				break
			}
		}
		if got, err := requestCount(ctx, from, id, []byte("read")); err == nil && !c.note(id, got, 0, count) {
			break
		}
	}
	return count
}

// progress counts the replies of a counter so far.
func (c *commits) progress(id string) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.answered[id]
}

// hasFailed reports whether a reply was wrong. Its caller has stopped then.
func (c *commits) hasFailed() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.wrong) > 0
}

func (c *commits) violations() []Violation {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.answered) == 0 {
		return append(c.wrong, Violation{Check: "commits", Text: "no increment was answered"})
	}
	return c.wrong
}
