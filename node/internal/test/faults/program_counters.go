package faults

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/hold"
	"imroute/node/internal/base/clock"
)

// The counters that callers increment, and the two that are in trouble.
const (
	healthyCounters = 6
	poisonedCounter = "counter-poisoned"
	hotCounter      = "counter-hot"
)

// increments is a service that follows the guide's recipe, with its database and its checker. Each increment
// has a serial number that only the checker reads.
type increments struct {
	mu       sync.Mutex
	epochs   map[string]wire.Epoch
	messages map[wire.MessageID]bool // that the database has applied

	applied  map[string]int // by serial number
	answered []string
	failed   []string
}

func newIncrements() *increments {
	return &increments{epochs: map[string]wire.Epoch{}, messages: map[wire.MessageID]bool{}, applied: map[string]int{}}
}

// kind returns the kind of a healthy instance.
func (c *increments) kind() hold.Kind {
	return hold.Kind{Pattern: "counter-*", Idle: time.Second, Open: func(_ context.Context, h *hold.Held) (hold.Handler, error) {
		return hold.Handler{Message: func(m client.Message) { c.handle(h, m) }}, c.write(h, nil)
	}}
}

// brokenKind returns that of a deploy with a wrong password.
func (c *increments) brokenKind() hold.Kind {
	return hold.Kind{Pattern: "counter-*", Rebalance: true, Open: func(context.Context, *hold.Held) (hold.Handler, error) {
		return hold.Handler{}, errors.New("password authentication failed")
	}}
}

func (c *increments) handle(h *hold.Held, m client.Message) {
	switch h.ID().ID {
	case poisonedCounter:
		panic("a poison message")
	case hotCounter:
		time.Sleep(50 * time.Millisecond)
	default:
		if err := c.write(h, &m); err != nil {
			m.ReplyFault(&client.Fault{Code: 409, Text: err.Error()})
			return
		}
	}
	m.Reply(nil)
}

// write is one transaction. It notes the holder's epoch, and applies m unless that is nil or a repeat.
func (c *increments) write(h *hold.Held, m *client.Message) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	id := h.ID().ID
	if h.Epoch() < c.epochs[id] {
		return errors.New("a later holder has written")
	}
	c.epochs[id] = h.Epoch()
	if m != nil && !c.messages[m.ID] {
		c.messages[m.ID] = true
		c.applied[string(m.Payload)]++
	}
	return nil
}

// increment calls the healthy counters in turn, until ctx ends.
func (c *increments) increment(ctx context.Context, from hold.IDs, caller string) {
	for i := 0; clock.Sleep(ctx, 20*time.Millisecond); i++ {
		serial, id := fmt.Sprint(caller, "/", i), fmt.Sprint("counter-", i%healthyCounters)
		_, err := from.Request(ctx, client.ToClient(id), []byte(serial), client.WithTimeout(20*time.Second))
		c.mu.Lock()
		if err == nil {
			c.answered = append(c.answered, serial)
		} else if ctx.Err() == nil {
			c.failed = append(c.failed, fmt.Sprintf("%s: %v", id, err))
		}
		c.mu.Unlock()
	}
}

// trouble sends poison messages to one id, and more requests than it can handle to another, until ctx ends.
func (c *increments) trouble(ctx context.Context, from hold.IDs) {
	var callers sync.WaitGroup
	defer callers.Wait()
	repeat := func(id string, size int) {
		for clock.Sleep(ctx, 100*time.Millisecond) {
			_, _ = from.Request(ctx, client.ToClient(id), make([]byte, size), client.WithTimeout(time.Second)) // most fail
		}
	}
	callers.Go(func() { repeat(poisonedCounter, 0) })
	for range 50 {
		callers.Go(func() { repeat(hotCounter, 1000) })
	}
}

// violations finds lost and doubled increments. Without faults of the cluster, no call may fail either.
func (c *increments) violations(clusterFaults bool) (all []Violation) {
	c.mu.Lock()
	defer c.mu.Unlock()
	add := func(format string, args ...any) {
		all = append(all, Violation{Check: "increments", Text: fmt.Sprintf(format, args...)})
	}
	if len(c.answered) == 0 {
		add("no increment was answered")
	}
	for _, serial := range c.answered {
		if c.applied[serial] == 0 {
			add("increment %s was answered and not applied", serial)
		}
	}
	for serial, times := range c.applied {
		if times > 1 {
			add("increment %s was applied %d times", serial, times)
		}
	}
	if !clusterFaults && len(c.failed) > 0 {
		add("%d calls to healthy ids failed, first %s", len(c.failed), c.failed[0])
	}
	return all
}
