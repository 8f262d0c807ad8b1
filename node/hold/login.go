package hold

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/routing/ondemand"
	"imroute/node/internal/transport/handover"
)

// login says how an id is taken.
type login struct {
	step   uint32 // handover.Offer or Paused. With 0, the node never asks the holder to finish
	ifFree bool
	sender bool // it is the program's own id, which handlers need until the end
}

var errEnded = wire.Errorf(wire.Unavailable, "this program's node or guest has ended")

// errDrained is also Unavailable, because a caller may try again elsewhere, or after the drain.
var errDrained = fmt.Errorf("%w: %w", client.ErrUnavailable,
	wire.Errorf(wire.Draining, "this instance is drained or is stepping down, so it takes no ids and makes no calls: use another one"))

// holdForUser is hold for Hold and HoldIfFree. While the program shuts down, it delays its error until the other
// ids have finished, because a loop that holds a lost id again may exit the process over it.
func (p *program) holdForUser(ctx context.Context, id string, handler Handler, ifFree bool) (*Held, error) {
	hold := p.hold
	if !ifFree && peerHasClosed(handler.Conn) {
		hold = p.holdClosed
	}
	h, err := hold(ctx, id, handler, login{step: handover.Offer, ifFree: ifFree})
	if errors.Is(err, errEnded) && p.draining.Load() && p.ctx.Err() == nil {
		return nil, fmt.Errorf("holding %q: %w", id, errDrained)
	}
	if errors.Is(err, errEnded) && !p.mayAwaitCaller() {
		select {
		case <-p.ctx.Done():
		case <-ctx.Done():
		}
	}
	return h, err
}

// hold takes an id. After a paused login, the caller must call leave when it has opened the id.
func (p *program) hold(ctx context.Context, id string, handler Handler, how login) (*Held, error) {
	if err := cmp.Or(check(id), handler.complete()); err != nil {
		return nil, err
	}
	h := p.newHeld(id, handler, how)
	a := &attempt{held: h}
	ctx, a.cancel = context.WithCancelCause(ctx)
	defer a.cancel(nil)
	life := p.accepting
	if how.sender {
		life = p.ctx
	}
	if life.Err() != nil {
		return nil, fmt.Errorf("holding %q: %w", id, errEnded)
	}
	defer context.AfterFunc(life, func() { a.cancel(errEnded) })()
	var err error
	h.Client, err = client.Dial(ctx, client.Config{
		Client: id, Addrs: []string{"this-node:1"}, Groups: handler.Groups, IfFree: how.ifFree, DisableReconnect: true,
		OnMessage: h.onMessage, OnState: a.onState, DialContext: a.connect, Holder: &h.link, Logger: p.cfg.Log,
		Propagator: p.cfg.Propagator, Timeout: handover.CallTimeout,
	})
	if err != nil {
		if cause := context.Cause(ctx); isFull(cause) || cause == errDrained {
			err = cause
		}
		return nil, fmt.Errorf("holding %q: %w", id, err)
	}
	h.beginSync(&handler)
	h.epoch.Store(uint64(h.State().Epoch))
	h.adoptConn()
	p.track(h)
	switch { // Shutdown or Move may have missed the id
	case how.step == 0:
	case life.Err() != nil:
		h.letGo(handover.Move, wire.Draining)
	case h.place.isBefore(p.moves.Load()):
		p.goTask(h.followMove)
	}
	if how.step == handover.Paused {
		return h, nil
	}
	if err := h.finishOpening(ctx); err != nil {
		return nil, fmt.Errorf("holding %q: %w", id, err)
	}
	return h, nil
}

// finishOpening lets the messages of a held id begin, or gives the id up if its state cannot be loaded.
func (h *Held) finishOpening(ctx context.Context) error {
	defer h.leave()
	err := h.loadFor(ctx, &h.handler)
	h.change(func() { h.opening, h.stopped = false, h.stopped || err != nil })
	if err != nil {
		h.letGo(handover.Release, wire.Bye)
	}
	return err
}

// newHeld returns a Held that is busy with its login, so that no move ends before it.
func (p *program) newHeld(id string, handler Handler, how login) *Held {
	h := &Held{state: &state{
		program: p, name: id, handler: handler, sender: how.sender, busy: 1,
		opening: how.step == handover.Paused || handler.Load != nil,
	}}
	h.link = handover.Link{
		Holder: holder{h}, Login: how.step, Timeout: handler.FinishTimeout, Syncs: handler.Sync != nil,
		Description: handler.Description, HidesSender: handler.hidesSender(), Public: handler.isPublic(), Deaf: handler.Message == nil,
		Outcomes: &p.counts.outcomes, Skip: p.cfg.Skip,
	}
	h.link.Began, h.link.OfConn = clock.Now(), handler.Conn != nil
	h.link.ForgetAfter.Store(int64(handler.ForgetAfter))
	return h
}

// holder implements handover.Holder. Users must not see its methods on a Held.
type holder struct{ held *Held }

func (h holder) Context() context.Context     { return h.held.handlerContext() }
func (h holder) Go(handlers func())           { h.held.goHandlers(handlers) }
func (h holder) MayBegin() bool               { return h.held.mayBegin() }
func (h holder) Leaves() bool                 { return h.held.leavesStored() }
func (h holder) Detached() bool               { return h.held.place.detached.Load() }
func (h holder) Panicked(value any)           { h.held.onPanic("Message", value) }
func (h holder) Sealed(left time.Duration)    { h.held.onSealed(left) }
func (h holder) TakenOver(left time.Duration) { h.held.onTakenOver(left) }
func (h holder) Wanted(left time.Duration)    { h.held.onWanted(left) }
func (h holder) Refused(why error)            { h.held.reportLateRefusal(why) }
func (h holder) Rests()                       { h.held.onRests() }
func (h holder) Withdrawn()                   { h.held.onWithdrawn() }
func (h holder) Due(left time.Duration)       { h.held.onDue(left) }
func (h holder) EnterService() (leave func()) { return h.held.enterService() }
func (h holder) Contested()                   { h.held.onContested() }

func (h holder) AwaitWrites() error {
	return cmp.Or(h.held.awaitWritten(), h.held.awaitOthersWrites())
}

func (h holder) AfterWrites(size int, send func(error))    { h.held.afterWrites(size, send) }
func (h holder) Sealing(left time.Duration, takeover bool) { h.held.onSealing(left, takeover) }

// attempt follows the logins for one id.
type attempt struct {
	held   *Held
	cancel context.CancelCauseFunc
}

func (a *attempt) connect(ctx context.Context, _, _ string) (net.Conn, error) {
	h := a.held
	if next := h.place.next.Load(); next != nil { // a relocation has opened it
		return next.conn, nil
	}
	h.ctx, h.lose = context.WithCancelCause(context.Background())
	first := &slot{counts: true}
	h.place.begin(first)
	err := h.openSlot(ctx, first)
	if isFull(err) {
		a.cancel(err) // another login would meet the same limit
	}
	return first.conn, err
}

// onState gives up a start on demand at the first refusal, because another instance can do it. A drain
// ends the logins for which the application waits, except at a guest, which finds another node.
func (a *attempt) onState(s client.State) {
	switch h := a.held; {
	case !s.Retrying:
	case h.link.Login == handover.Paused:
		a.cancel(wire.Errorf(wire.NotReady, "%v", s))
	case s.Code == wire.Draining && !h.program.isGuest() && !ondemand.IsInstance(wire.ClientID{ID: h.name}):
		a.cancel(errDrained)
	}
}

// track lists an id until it is lost.
func (p *program) track(h *Held) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if former := p.held[h.ID()]; former == nil || former.Epoch() < h.Epoch() {
		p.held[h.ID()] = h
	}
	context.AfterFunc(h.ctx, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.held[h.ID()] == h {
			delete(p.held, h.ID())
		}
	})
}

// isFull reports whether a guest has no room for another id.
func isFull(err error) bool {
	refused, ok := errors.AsType[*wire.Error](err)
	return ok && refused.Code == wire.Overloaded
}
