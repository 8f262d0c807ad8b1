package hold

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/internal/transport/handover"
)

// ownID is the id in whose name the program sends: see Config.Name.
//
// When a guest changes its node, that id stays there until its calls have their answers. New calls cannot wait
// for that, because the old ones may depend on them. They use a stand-in meanwhile.
type ownID struct {
	callers  atomic.Int32                       // that wait for a login
	endLogin atomic.Pointer[context.CancelFunc] // ends the latest attempt
	closing  atomic.Bool
	usual    atomic.Pointer[Held] // current, if that is named; otherwise nil

	turn     chan struct{} // guards the fields below, also during a login; capacity 1
	current  *Held         // takes new calls; nil: the next call logs in
	named    *Held         // the last one with Config.Name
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

func (o *ownID) endUnneededLogin() {
	if end := o.endLogin.Load(); end != nil && o.closing.Load() && o.callers.Load() == 0 {
		(*end)()
	}
}

// retireLocked gives the current id up when its calls have ended.
func (o *ownID) retireLocked() (former *Held) {
	o.usual.Store(nil)
	if former, o.current = o.current, nil; former != nil {
		former.letGo(handover.Release, wire.Bye)
	}
	return former
}

func (p *program) Send(ctx context.Context, to string, payload []byte, opts ...client.SendOption) (client.Result, error) {
	self, opts, err := p.itselfFor(ctx, payload, opts)
	if err != nil {
		return client.Result{Code: wire.ErrorOf(err, wire.Unavailable).Code}, err
	}
	defer self.leave()
	return self.Send(ctx, to, payload, opts...)
}

func (p *program) Request(ctx context.Context, to client.Address, payload []byte, opts ...client.SendOption) (client.Reply, error) {
	self, opts, err := p.itselfFor(ctx, payload, opts)
	if err != nil {
		return client.Reply{}, err
	}
	defer self.leave()
	return self.Request(ctx, to, payload, opts...)
}

// loginAttempt limits one attempt to log the program's own id in.
const loginAttempt = 5 * time.Second

var errNoLogin = wire.Errorf(wire.Unavailable, "this program could not log in within the time-out: its node may have no quorum")

// itselfFor is itself within the time-out of a call. It returns the call's options, with the time that is left.
func (p *program) itselfFor(ctx context.Context, payload []byte, opts []client.SendOption) (*Held, []client.SendOption, error) {
	if self := p.self.enterUsual(); self != nil {
		return self, opts, nil
	}
	timeout := client.TimeoutOf(opts...)
	if why := wire.CheckTimeout(cmp.Or(timeout, handover.CallTimeout), len(payload)); why != nil {
		return nil, nil, why
	}
	if _, bounded := ctx.Deadline(); bounded && timeout == 0 { // that deadline is the only time that the caller has named
		self, err := p.itself(ctx)
		return self, opts, err
	}
	end := time.Now().Add(cmp.Or(timeout, handover.CallTimeout))
	ctx, cancel := context.WithDeadlineCause(ctx, end, errNoLogin)
	defer cancel()
	self, err := p.itself(ctx)
	return self, append(slices.Clip(opts), client.WithTimeout(max(time.Until(end), time.Millisecond))), err
}

// itself returns the program's own id for one call, which ends with leave. The first call logs it in.
func (p *program) itself(ctx context.Context) (*Held, error) {
	o := &p.self
	o.callers.Add(1)
	defer func() {
		o.callers.Add(-1)
		o.endUnneededLogin()
	}()
	for o.lock(ctx) {
		if self := o.enterLocked(); self != nil {
			o.unlock()
			return self, nil
		}
		select {
		case err := <-p.logInAndUnlock():
			if err != nil {
				return nil, fmt.Errorf("sending in the name of this program: %w", err)
			}
		case <-ctx.Done():
		}
	}
	if cause := context.Cause(ctx); cause != errNoLogin {
		return nil, fmt.Errorf("%w: %w", cause, errNoLogin)
	}
	return nil, errNoLogin
}

// enterUsual spares most calls the lock. retireLocked clears usual before the id waits for its calls, so a call that
// finds usual unchanged after it has entered is waited for.
func (o *ownID) enterUsual() *Held {
	self := o.usual.Load()
	if self == nil {
		return nil
	}
	self.enter()
	if o.usual.Load() != self || self.ctx.Err() != nil {
		self.leave()
		return nil
	}
	return self
}

// enterLocked begins a call of the current id. It returns nil if a login must come first.
func (o *ownID) enterLocked() *Held {
	if o.current == nil || o.current.ctx.Err() != nil || o.nameFreeLocked() {
		return nil
	}
	o.current.enter()
	return o.current
}

func (o *ownID) nameFreeLocked() bool { return o.named == nil || o.named.ctx.Err() != nil }

// logInAndUnlock makes one attempt, which outlasts its caller. Otherwise calls with short time-outs would never
// get a login. An attempt that has run out of time is no error, because callers with more time try again.
func (p *program) logInAndUnlock() <-chan error {
	result := make(chan error, 1)
	ctx, cancel := context.WithTimeout(context.Background(), loginAttempt)
	p.self.endLogin.Store(&cancel)
	began := p.goTask(func() {
		defer p.self.unlock()
		defer cancel()
		err := p.logInLocked(ctx, p.self.nameFreeLocked())
		if ctx.Err() != nil {
			err = nil
		}
		result <- err
	})
	if !began {
		cancel()
		p.self.unlock()
		result <- errEnded
	}
	return result
}

func (p *program) logInLocked(ctx context.Context, nameFree bool) (err error) {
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
		o.usual.Store(o.current)
	}
	return err
}

// closeOwnID refuses further calls. It returns the id of those that are running, or nil. It waits for a login only
// while a call does.
func (p *program) closeOwnID(ctx context.Context) *Held {
	p.self.closing.Store(true)
	p.self.endUnneededLogin()
	if !p.self.lock(ctx) {
		return nil
	}
	defer p.self.unlock()
	p.self.closed = true
	return p.self.retireLocked()
}
