package main

import (
	"context"
	"fmt"
	"imroute/node/client"
	"imroute/node/hold"
	"io"
	"net"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	callsAtOnce = 256
	onDemand    = "demand-"
)

var (
	payload = make([]byte, 128)
	patient = client.WithTimeout(30 * time.Second)
)

// step is the part of some work that is measured.
type step func(context.Context) error

// pair is two instances at different nodes.
type pair struct {
	caller, holder hold.Instance
	trials         int
	step           step

	mu   sync.Mutex
	held []*hold.Held
}

func (p *pair) note(h *hold.Held) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.held = append(p.held, h)
}

func (p *pair) releaseAll() error {
	p.mu.Lock()
	held := p.held
	p.held = nil
	p.mu.Unlock()
	return each(len(held), func(i int) error { return held[i].Release() })
}

func each(n int, do func(i int) error) error {
	var calls errgroup.Group
	calls.SetLimit(callsAtOnce)
	for i := range n {
		calls.Go(func() error { return do(i) })
	}
	return calls.Wait()
}

func echo(m client.Message) { m.Reply(m.Payload) }

func (p *pair) kind() hold.Kind {
	return hold.Kind{Pattern: onDemand + "*", Open: func(_ context.Context, h *hold.Held) (hold.Handler, error) {
		p.note(h)
		return hold.Handler{Message: echo}, nil
	}}
}

// trial is one run of some work, with ids of its own.
type trial struct {
	*pair
	prefix  string
	size    int
	handled chan struct{} // has room for size messages
}

func (t trial) id(i int) string { return t.prefix + strconv.Itoa(i) }

func (p *pair) prepare(ctx context.Context, work string, size int) (step, error) {
	p.trials++
	t := trial{p, fmt.Sprint("t", p.trials, "-"), size, make(chan struct{}, size)}
	withSync := hold.Handler{Message: t.count, Sync: &hold.Sync{}}
	switch work {
	case "hold":
		return t.holdAndRelease, nil
	case "send":
		return t.sendToEach(patient), t.hold(ctx, size, hold.Handler{Message: t.count})
	case "request":
		return t.request, t.hold(ctx, size, hold.Handler{Message: echo})
	case "store":
		return t.sendToEach(patient, client.Keep()), t.hold(ctx, size, withSync)
	case "backlog":
		return t.catchUp(withSync), t.send(ctx, func(int) string { return t.id(0) }, patient, client.Keep())
	case "open":
		t.prefix = onDemand + t.prefix
		return t.request, nil
	case "stream":
		return t.stream, t.hold(ctx, size, hold.Handler{Stream: func(_ context.Context, c net.Conn) {
			_, _ = io.CopyN(c, c, int64(len(payload))) // the caller notices a short answer
		}})
	}
	return nil, fmt.Errorf("unknown work %q", work)
}

func (t trial) count(client.Message) {
	select {
	case t.handled <- struct{}{}:
	default: // a duplicate
	}
}

func (t trial) awaitHandled(ctx context.Context) error {
	for i := range t.size {
		select {
		case <-t.handled:
		case <-ctx.Done():
			return fmt.Errorf("%d of %d messages were handled", i, t.size)
		}
	}
	return nil
}

func (t trial) hold(ctx context.Context, ids int, handler hold.Handler) error {
	return each(ids, func(i int) error {
		h, err := t.holder.Hold(ctx, t.id(i), handler)
		if err == nil {
			t.note(h)
		}
		return err
	})
}

func (t trial) holdAndRelease(ctx context.Context) error {
	if err := t.hold(ctx, t.size, hold.Handler{Message: echo}); err != nil {
		return err
	}
	return t.releaseAll()
}

func (t trial) send(ctx context.Context, to func(i int) string, options ...client.SendOption) error {
	return each(t.size, func(i int) error {
		_, err := t.caller.Send(ctx, to(i), payload, options...)
		return err
	})
}

func (t trial) sendToEach(options ...client.SendOption) step {
	return func(ctx context.Context) error {
		if err := t.send(ctx, t.id, options...); err != nil {
			return err
		}
		return t.awaitHandled(ctx)
	}
}

func (t trial) catchUp(handler hold.Handler) step {
	return func(ctx context.Context) error {
		if err := t.hold(ctx, 1, handler); err != nil {
			return err
		}
		return t.awaitHandled(ctx)
	}
}

func (t trial) request(ctx context.Context) error {
	return each(t.size, func(i int) error {
		_, err := t.caller.Request(ctx, client.ToClient(t.id(i)), payload, patient)
		return err
	})
}

// stream opens a stream to each id, and exchanges one payload.
func (t trial) stream(ctx context.Context) error {
	return each(t.size, func(i int) error {
		c, err := t.caller.Dial(ctx, t.id(i))
		if err != nil {
			return err
		}
		defer c.Close()
		deadline, _ := ctx.Deadline()
		_ = c.SetDeadline(deadline) // a failure shows in the next write
		if _, err := c.Write(payload); err != nil {
			return err
		}
		_, err = io.CopyN(io.Discard, c, int64(len(payload)))
		return err
	})
}
