package coordinator

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/store"
	"imroute/node/webhook"
)

// feeder posts all changes to the back end, in their order. It runs beside the pusher, which records
// no position beyond the feeder's. So the next writer repeats some changes, and leaves out none.
type feeder struct {
	k     *Coordinator
	c     store.Storage
	leads func() bool

	at   atomic.Uint64 // the back end has accepted everything up to here
	upTo store.At      // where the events of the last call of Next end
}

// feedTick is the time between two looks for new changes.
const feedTick = 25 * time.Millisecond

// startFeeder begins to post the changes after a position. stop returns when that has ended.
func (k *Coordinator) startFeeder(
	ctx context.Context, c store.Storage, timeline store.Timeline, from store.At, leads func() bool,
) (f *feeder, stop func(), err error) {
	if timeline.After == 0 {
		from = max(from, timeline.From)
	}
	// Without a noted position, the next writer would begin with the changes of its last hour.
	if err := k.writer.markPushed(c, timeline, from); err != nil {
		return nil, nil, err
	}
	f = &feeder{k: k, c: c, leads: leads}
	f.at.Store(uint64(from))
	k.feeder.Store(f)
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		k.cfg.Webhook.Stream(ctx, f.next, func() { f.at.Store(uint64(f.upTo)) })
	}()
	return f, func() {
		cancel()
		<-done
		k.feeder.Store(nil)
	}, nil
}

// limit lowers a position to the feeder's. f may be nil.
func (f *feeder) limit(at store.At) store.At {
	if f == nil {
		return at
	}
	return min(at, store.At(f.at.Load()))
}

// feedWait is how long retention waits for the webhook before it keeps the marks that it would delete.
const feedWait = 5 * time.Second

// feedLacks reports whether the webhook has not accepted the changes up to a position, even after a while.
func (k *Coordinator) feedLacks(ctx context.Context, upTo store.At) bool {
	if !k.cfg.Webhook.Wants(webhook.Change) {
		return false
	}
	for end := clock.Now() + feedWait; ; {
		if f := k.feeder.Load(); f != nil && f.limit(upTo) == upTo {
			return false
		}
		if clock.Now() >= end || !clock.Sleep(ctx, feedTick) {
			return true
		}
	}
}

// FeedLag returns how many changes wait for the webhook. It is 0 unless this node writes.
func (k *Coordinator) FeedLag() uint64 {
	f := k.feeder.Load()
	if f == nil || !f.leads() {
		return 0
	}
	return f.c.Timeline().Distance(store.At(f.at.Load()), f.c.Last())
}

// next waits for events, and returns none when this node stops writing. It reads the store for each
// attempt, so that no request has a text that was recalled or deleted before.
func (f *feeder) next(ctx context.Context, most int) []webhook.Event {
	for ctx.Err() == nil && f.leads() {
		if store.At(f.at.Load()) == f.c.Last() {
			clock.Sleep(ctx, feedTick)
			continue
		}
		events, err := f.read(ctx, most)
		switch {
		case err != nil && ctx.Err() == nil:
			f.k.log.Write(slog.LevelWarn, "feed", "the changes for the webhook cannot be read; trying again", "err", err)
			clock.Sleep(ctx, pushTick)
		case len(events) > 0:
			return events
		case err == nil:
			f.at.Store(uint64(f.upTo))
		}
	}
	return nil
}

func (f *feeder) read(ctx context.Context, most int) (events []webhook.Event, err error) {
	p := f.k.prover.prove(ctx)
	if p.err != nil {
		return nil, p.err
	}
	since := store.At(f.at.Load())
	r, err := f.c.Ask(ctx, store.FeedQuery{AllTenants: true, Since: since, Limit: most}, p.last)
	switch {
	case err != nil:
		return nil, err
	case r.Void || r.At < since: // a restored backup brings its own position
		noted, err := f.c.Pushed(ctx, f.k.cfg.Clock.Now().Add(-firstPush))
		if noted == since {
			noted = 0
		}
		return f.gap(noted, admin.StatusPositionVoid), err
	case r.Expired != 0:
		return f.gap(r.Expired, admin.StatusPositionExpired), nil
	}
	f.upTo = r.At
	for _, c := range describeAll(r.Changes) {
		events = append(events, f.event(fmt.Sprintf("%s-%d", webhook.Change, c.At), c))
	}
	return events, nil
}

// gap returns the event that tells the back end where the changes continue, and why.
func (f *feeder) gap(at store.At, why admin.Status) []webhook.Event {
	f.upTo = at
	c := admin.Change{At: uint64(at), Type: admin.ChangeGap, Time: f.k.cfg.Clock.Now().UTC(), Kind: wire.ToUser}
	e := f.event(fmt.Sprintf("%s-%d-%d", admin.ChangeGap, f.at.Load(), at), c)
	e.Reason = string(why)
	return []webhook.Event{e}
}

func (f *feeder) event(id string, c admin.Change) webhook.Event {
	node := f.k.cfg.Table.NameOf(f.k.cfg.Self)
	return webhook.Event{ID: id, Event: webhook.Change, Time: c.Time, Node: node, Client: c.From, Tenant: c.Tenant, Change: &c}
}
