//go:build !v0.10

package main

import (
	"context"
	"errors"
	"fmt"
	"imroute/node/client"
	"imroute/node/durable"
	"imroute/node/hold"
	"maps"
	"math/rand/v2"
	"strings"
	"time"
)

// Counter is the state of a typed id.
type Counter struct {
	Count  int
	Filler string `json:",omitempty"`
}

// emptyState is more than the JSON of a Counter needs beside its filler.
const emptyState = 40

var errDeclined = errors.New("the counter declines")

// Add returns the new count, as the other methods do.
func (c *Counter) Add(_ *durable.Turn, amount int) (int, error) {
	c.Count += amount
	return c.Count, nil
}

// Resize gives the state up to so many bytes of JSON.
func (c *Counter) Resize(_ *durable.Turn, size int) (int, error) {
	c.Filler = strings.Repeat("x", max(0, size-emptyState))
	return c.Count, nil
}

// Read changes nothing.
func (c *Counter) Read(*durable.Turn, int) (int, error) { return c.Count, nil }

// Decline always fails.
func (c *Counter) Decline(*durable.Turn, int) (int, error) { return 0, errDeclined }

// Credit is Add as a job.
func (c *Counter) Credit(t *durable.Turn, amount int) (int, error) {
	jobs.noteJob()
	return c.Add(t, amount)
}

// Transfer moves one to another counter.
func (c *Counter) Transfer(t *durable.Turn, to string) (int, error) {
	t.Send(to, (*Counter).Credit, 1)
	return c.Add(t, -1)
}

// Postpone replaces the counter's alarm, as a watchdog does.
func (c *Counter) Postpone(t *durable.Turn, amount int) (int, error) {
	t.Schedule("alarm", t.Now().Add(24*time.Hour), t.ID(), (*Counter).Add, 1)
	return c.Add(t, amount)
}

// Toggle sets and removes the alarm in turn.
func (c *Counter) Toggle(t *durable.Turn, amount int) (int, error) {
	if c.Count%2 == 0 {
		return c.Postpone(t, amount)
	}
	t.Unschedule("alarm", t.ID())
	return c.Add(t, amount)
}

// Notify stores a message for the counter's owner, who is away.
func (c *Counter) Notify(t *durable.Turn, amount int) (int, error) {
	t.Publish(client.ToClient("owner-of-"+t.ID()), jobPayload)
	return c.Add(t, amount)
}

// Renew creates and deletes the state in turn.
func (c *Counter) Renew(t *durable.Turn, amount int) (int, error) {
	if c.Count == 0 {
		return c.Add(t, amount)
	}
	t.Delete()
	return 0, nil
}

func init() {
	one := func(*command) int { return 1 }
	maps.Copy(works, map[string]work{
		"Add":      callOf("Add", (*Counter).Add, one),
		"Resize":   callOf("Resize", (*Counter).Resize, func(c *command) int { return c.Size }),
		"Read":     callOf("Read", (*Counter).Read, one),
		"Decline":  declined(callOf("Decline", (*Counter).Decline, one)),
		"Credit":   sendCredit,
		"Transfer": callOf("Transfer", (*Counter).Transfer, func(c *command) string { return c.id(rand.IntN(c.IDs)) }),
		"Postpone": callOf("Postpone", (*Counter).Postpone, one),
		"Toggle":   callOf("Toggle", (*Counter).Toggle, one),
		"Notify":   callOf("Notify", (*Counter).Notify, one),
		"Renew":    callOf("Renew", (*Counter).Renew, one),
	})
	declarations = append(declarations, declareTyped, declareSharing)
}

func declareTyped(ctx context.Context, n hold.Instance, prefix string) error {
	return durable.Declare[Counter](ctx, n, prefix+"typed-*", func(k *hold.Kind) { k.Idle = neverIdle })
}

// declareSharing has plain counters that share their writes.
func declareSharing(ctx context.Context, n hold.Instance, prefix string) error {
	return n.Declare(ctx, hold.Kind{Pattern: prefix + "sharing-*", Open: openCommitting, Idle: neverIdle, ShareWrites: true})
}

// callOf returns the work that calls a method, in Go or by HTTP.
func callOf[A any](name string, method func(*Counter, *durable.Turn, A) (int, error), argument func(*command) A) work {
	return func(ctx context.Context, n hold.Instance, c *command, id string) error {
		if c.Admin != "" {
			return callByHTTP(ctx, c, id, name, argument(c))
		}
		_, err := durable.Call(ctx, n, id, method, argument(c), c.options()...)
		return err
	}
}

func sendCredit(ctx context.Context, n hold.Instance, c *command, id string) error {
	if c.Admin != "" {
		return sendByHTTP(ctx, c, id, "Credit", 1)
	}
	return durable.Send(ctx, n, id, (*Counter).Credit, 1, c.options()...)
}

// declined returns the work that expects the error of Decline.
func declined(call work) work {
	return func(ctx context.Context, n hold.Instance, c *command, id string) error {
		err := call(ctx, n, c, id)
		if refused, ok := errors.AsType[*httpAnswer](err); errors.Is(err, errDeclined) || ok && refused.Text == errDeclined.Error() {
			return nil
		}
		return fmt.Errorf("a call of Decline has returned %v", err)
	}
}
