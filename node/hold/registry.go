package hold

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/internal/base/backoff"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/routing/registry"
	"imroute/node/internal/wiring"
)

// Holder is an id that is online, as List yields it.
type Holder struct {
	ID       string
	Instance string     // the name of the node that holds the id, itself or for a guest or a client
	Epoch    wire.Epoch // see Held.Epoch

	// The remaining fields come from that node. They stay zero if the node does not answer within a second.
	Since       time.Time
	Description string // see Handler.Description
	Guest       string // the machine, process and name of the guest that holds the id, for people
}

// Event is a change that Watch reports.
type Event struct {
	ID       string
	Online   bool       // the id has a new holder, and may have had another one before. False: it has none any more
	Instance string     // as in Holder; without Online, that of the last holder
	Epoch    wire.Epoch // likewise
}

// Registry returns that of Config.
func (p *program) Registry() wiring.Registry { return p.cfg.Registry }

// List implements Instance.
func (p *program) List(ctx context.Context, prefix string) iter.Seq2[Holder, error] {
	return func(yield func(Holder, error) bool) {
		for q := (registry.Query{Prefix: prefix}); ; {
			page, err := p.page(ctx, q)
			if err != nil {
				yield(Holder{}, fmt.Errorf("listing %q: %w", prefix, err))
				return
			}
			now := time.Now()
			for _, e := range page.Entries {
				if !yield(holderOf(e, now), nil) {
					return
				}
			}
			if q.Cursor = page.Next; q.Cursor == "" {
				return
			}
		}
	}
}

func (p *program) page(ctx context.Context, q registry.Query) (registry.Page, error) {
	if err := checkPrefix(q.Prefix); err != nil {
		return registry.Page{}, err
	}
	page, err := p.cfg.Registry.Page(ctx, q)
	if err != nil {
		err = wire.ErrorOf(err, wire.Unavailable)
	}
	return page, cmp.Or(context.Cause(ctx), err) // after the end of ctx, the details may be missing
}

func holderOf(e registry.Entry, now time.Time) Holder {
	h := Holder{ID: e.ID, Instance: e.Node, Epoch: e.Epoch, Description: e.Texts.Description, Guest: e.Texts.Guest}
	if e.Age > 0 {
		h.Since = now.Add(-e.Age)
	}
	return h
}

// checkPrefix refuses what no id can begin with, above all the star of a Kind.Pattern.
func checkPrefix(prefix string) error {
	if prefix == "" || check(prefix) == nil || check(prefix+"x") == nil {
		return nil
	}
	return wire.Errorf(wire.BadRequest, `no id begins with %q: want a prefix such as "room-", without a star`, prefix)
}

// Watch implements Instance.
func (p *program) Watch(ctx context.Context, prefix string, report func(Event)) error {
	if err := checkPrefix(prefix); err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(p.ctx, func() { cancel(errEnded) })()
	w := watcher{ctx: ctx, report: report, online: map[string]watched{}}
	pauses := backoff.Policy{First: dialRetry, Max: time.Second}
	for try := 0; ; try++ {
		lists := w.list
		if err := p.cfg.Registry.Follow(ctx, prefix, w.apply); errors.Is(err, client.ErrBadRequest) {
			return fmt.Errorf("watching %q: %w", prefix, err)
		}
		if w.list > lists {
			try = 0
		}
		if !clock.Sleep(ctx, pauses.Pause(try)) {
			return context.Cause(ctx)
		}
	}
}

// watcher turns updates into events. It remembers what it has reported, so that it can report only the differences
// when the whole list comes again.
type watcher struct {
	ctx    context.Context
	report func(Event)
	online map[string]watched
	list   uint64 // counts the whole lists that have begun
}

type watched struct {
	instance string
	epoch    wire.Epoch
	list     uint64 // the last one that had the id
}

func (w *watcher) apply(u registry.Update) error {
	if u.First {
		w.list++
	}
	for _, e := range u.Online {
		former := w.online[e.ID]
		w.online[e.ID] = watched{e.Node, e.Epoch, w.list}
		if former.epoch != e.Epoch {
			w.tell(Event{ID: e.ID, Online: true, Instance: e.Node, Epoch: e.Epoch})
		}
	}
	w.remove(u.Gone)
	if u.Last {
		for id, last := range w.online {
			if last.list != w.list {
				w.remove(id)
			}
		}
	}
	return context.Cause(w.ctx)
}

func (w *watcher) remove(id string) {
	if last, was := w.online[id]; was {
		delete(w.online, id)
		w.tell(Event{ID: id, Instance: last.instance, Epoch: last.epoch})
	}
}

func (w *watcher) tell(e Event) {
	if w.ctx.Err() == nil {
		w.report(e)
	}
}
