package hold

import (
	"context"
	"fmt"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/internal/routing/handover"
)

// ownID is the id in whose name the program sends: see Config.Name.
//
// When a guest changes its node, that id stays there until its calls have their answers. New calls cannot wait
// for that, because the old ones may depend on them. They use a stand-in meanwhile.
type ownID struct {
	turn chan struct{} // guards the other fields, also during a login; capacity 1

	current  *Held // takes new calls; nil: the next call logs in
	named    *Held // the last one with Config.Name
	standIns int
	closed   bool
}

func (o *ownID) lock(ctx context.Context) bool {
	select {
	case o.turn <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

func (o *ownID) unlock() { <-o.turn }

// retireLocked gives the current id up when its calls have ended.
func (o *ownID) retireLocked() (former *Held) {
	if former, o.current = o.current, nil; former != nil {
		former.letGo(handover.Release, wire.Bye)
	}
	return former
}

func (p *Program) Send(ctx context.Context, to string, payload []byte, opts ...client.SendOption) (client.Result, error) {
	self, err := p.itself(ctx)
	if err != nil {
		return client.Result{Code: wire.ErrorOf(err, wire.Unavailable).Code}, err
	}
	defer self.leave()
	return self.Send(ctx, to, payload, opts...)
}

func (p *Program) Request(ctx context.Context, to client.Address, payload []byte, opts ...client.SendOption) (client.Reply, error) {
	self, err := p.itself(ctx)
	if err != nil {
		return client.Reply{}, err
	}
	defer self.leave()
	return self.Request(ctx, to, payload, opts...)
}

// itself returns the program's own id for one call, which ends with leave. The first call logs it in.
func (p *Program) itself(ctx context.Context) (*Held, error) {
	o := &p.self
	if !o.lock(ctx) {
		return nil, context.Cause(ctx)
	}
	defer o.unlock()
	nameFree := o.named == nil || o.named.ctx.Err() != nil
	if o.current == nil || o.current.ctx.Err() != nil || nameFree {
		if err := p.logInLocked(ctx, nameFree); err != nil {
			return nil, fmt.Errorf("sending in the name of this program: %w", err)
		}
	}
	o.current.enter()
	return o.current, nil
}

func (p *Program) logInLocked(ctx context.Context, nameFree bool) (err error) {
	o, name := &p.self, p.cfg.Name
	if o.closed {
		return errEnded
	}
	o.retireLocked()
	if !nameFree {
		o.standIns++
		name = fmt.Sprintf("%s+%d", name, o.standIns)
	}
	o.current, err = p.hold(ctx, name, Handler{FinishTimeout: handover.MaxTimeout}, login{sender: true})
	if nameFree {
		o.named = o.current
	}
	return err
}

// closeOwnID refuses further calls. It returns the id of those that are running, or nil.
func (p *Program) closeOwnID(ctx context.Context) *Held {
	if !p.self.lock(ctx) {
		return nil
	}
	defer p.self.unlock()
	p.self.closed = true
	return p.self.retireLocked()
}
