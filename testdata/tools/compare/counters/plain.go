package main

import (
	"context"
	"errors"
	"imroute/node/client"
	"imroute/node/hold"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

// neverIdle keeps the ids of one row open through the turns of the others.
const neverIdle = -1

// counters has the latest *hold.Held of each plain counter, by its id.
var counters sync.Map

func declarePlain(ctx context.Context, n hold.Instance, prefix string) (err error) {
	kind := hold.Kind{Pattern: prefix + "plain-*", Open: openCommitting, Idle: neverIdle}
	if *database != "" {
		if kind.Open, err = inDatabase(ctx, *database); err != nil {
			return err
		}
	}
	return errors.Join(n.Declare(ctx, kind), n.Declare(ctx, workerKind(prefix+"worker-")))
}

func openCommitting(ctx context.Context, h *hold.Held) (hold.Handler, error) {
	counters.Store(h.ID().ID, h)
	state, err := h.Load(ctx)
	n, _ := strconv.Atoi(string(state))
	return hold.Handler{Message: func(m client.Message) {
		n++
		count := []byte(strconv.Itoa(n))
		_ = h.Commit(m, count, count) // the caller gets the error
	}}, err
}

func increment(ctx context.Context, n hold.Instance, c *command, id string) error {
	_, err := n.Request(ctx, client.ToClient(id), nil, c.options()...)
	return err
}

// releaseCounters gives up the plain counters with a prefix, so that the next call gives each a new holder.
func releaseCounters(_ context.Context, _ hold.Instance, c command) (report, error) {
	var releases errgroup.Group
	for id, h := range counters.Range {
		if strings.HasPrefix(id.(string), c.Prefix) {
			counters.Delete(id)
			releases.Go(h.(*hold.Held).Release)
		}
	}
	return report{}, releases.Wait()
}

// closeAttempts lets a preparation that takes minutes outlast a stall of the machine.
const closeAttempts = 3

// leaveClosed gives an id a state and an alarm for tomorrow, and releases it. A retry replaces both.
func leaveClosed(ctx context.Context, n hold.Instance, c *command, id string) (err error) {
	for range closeAttempts {
		var h *hold.Held
		if h, err = n.Hold(ctx, id, hold.Handler{Message: func(client.Message) {}}); err != nil {
			continue
		}
		_, err = n.Send(ctx, id, nil, c.options(client.Schedule("alarm", time.Now().Add(24*time.Hour)))...)
		if err = errors.Join(err, h.Save(ctx, []byte(id)), h.Release()); err == nil {
			break
		}
	}
	return err
}
