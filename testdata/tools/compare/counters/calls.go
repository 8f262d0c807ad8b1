package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"imroute/node/client"
	"imroute/node/hold"
	"strconv"
	"time"

	random "math/rand/v2"

	"golang.org/x/sync/errgroup"
)

// work makes one call to an id.
type work func(ctx context.Context, n hold.Instance, c *command, id string) error

var works = map[string]work{"commit": increment, "job": storeJob, "close": leaveClosed}

const (
	callTimeout = time.Minute
	sampled     = 7 // of how many latencies one is kept
)

func (c *command) work() (work, error) {
	if w := works[c.Work]; w != nil {
		return w, nil
	}
	return nil, fmt.Errorf("this build has no work %q", c.Work)
}

func (c *command) id(number int) string { return c.Prefix + strconv.Itoa(number%c.IDs) }

// key returns the key for one call, or "".
func (c *command) key() string {
	if c.Keys {
		return rand.Text()
	}
	return ""
}

// options returns those of one call.
func (c *command) options(more ...client.SendOption) []client.SendOption {
	if key := c.key(); key != "" {
		more = append(more, client.KeepOnce(key))
	}
	return append(more, client.WithTimeout(callTimeout))
}

// callShare makes this instance's part of a number of calls, which go to the ids in turn.
func callShare(ctx context.Context, n hold.Instance, c command) (report, error) {
	do, err := c.work()
	if err != nil {
		return report{}, err
	}
	calls, ctx := errgroup.WithContext(ctx)
	calls.SetLimit(c.Callers)
	for i := c.First; i < c.Calls && ctx.Err() == nil; i += c.Step {
		calls.Go(func() error { return do(ctx, n, &c, c.id(i)) })
	}
	return report{}, calls.Wait()
}

// callForATime has each caller make one call after another, each to a random id.
func callForATime(ctx context.Context, n hold.Instance, c command) (all report, err error) {
	do, err := c.work()
	if err != nil {
		return all, err
	}
	var callers errgroup.Group
	reports, began := make([]report, c.Callers), time.Now()
	for caller := range reports {
		choice := random.New(random.NewPCG(uint64(*index), uint64(caller)))
		callers.Go(func() (err error) {
			reports[caller], err = c.repeat(began, func() error { return do(ctx, n, &c, c.id(choice.IntN(c.IDs))) })
			return err
		})
	}
	err = callers.Wait()
	for _, r := range reports {
		all.All += r.All
		all.Measured += r.Measured
		all.Took = append(all.Took, r.Took...)
	}
	return all, err
}

func (c *command) repeat(began time.Time, call func() error) (r report, err error) {
	for sent := time.Since(began); sent < c.WarmUp+c.Length; {
		if err := call(); err != nil {
			return r, err
		}
		r.All++
		now := time.Since(began)
		if now >= c.WarmUp && now < c.WarmUp+c.Length {
			if r.Measured++; r.Measured%sampled == 1 {
				r.Took = append(r.Took, now-sent)
			}
		}
		sent = now
	}
	return r, nil
}
