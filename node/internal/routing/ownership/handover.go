package ownership

import (
	"context"
	"errors"
	"math"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/backoff"
	"imroute/node/internal/base/clock"
)

// handOverStep limits one wait for a holder that is finishing. It is shorter than revokeTry, so a request that
// ends before its answer shows that the taker has given up or is out of reach.
const handOverStep = revokeTry / 2

// takerWaits returns how long the client of a login still waits, or 0 if there is no taker.
func takerWaits(taker Holder) time.Duration {
	if taker == nil {
		return 0
	}
	return taker.LoginWait()
}

// handOver lets the holder of an id finish its work, unless its epoch is above upTo. That only delays a
// takeover, whose steps all follow.
//
// wait is the taker's time. handOver then returns after one step, and the taker calls it again until the holder
// has finished. If ctx ends, the taker has given up. A wait of 0 means that no client waits, so the holder gets all of ctx.
func (l *Incarnation) handOver(ctx context.Context, id wire.ClientID, by wire.SessionID, upTo wire.Epoch, wait time.Duration) (finished bool, err error) {
	h, epoch := l.entries.open(id)
	if h == nil || epoch > upTo || relocates(h, by) {
		return true, nil
	}
	if wait == 0 {
		h.HandOver(ctx)
		return true, context.Cause(ctx)
	}
	h.Wanted(wait)
	step, cancel := context.WithTimeout(ctx, handOverStep)
	defer cancel()
	h.HandOver(step)
	if ctx.Err() != nil {
		h.Wanted(0)
	}
	return step.Err() == nil, context.Cause(ctx)
}

// relocates reports whether the login by belongs to the Go program that holds the id through h. The id then stays with
// its handlers and only changes its node, so there is no work to finish.
func relocates(h Holder, by wire.SessionID) bool {
	if h.ID().Instance != by.Instance || !h.HandsOver() {
		return false
	}
	_, program := h.Program()
	return program
}

// fenceFor returns what the login by must wait for after h was closed. A guest that relocates an id confirms the end of
// the former session only after the next one is open. All other logins wait for that, so none can come in between.
func fenceFor(h Holder, by wire.SessionID) <-chan struct{} {
	if relocates(h, by) {
		return h.Stopped()
	}
	return h.Fenced()
}

// handOverHere is handOver for a taker at the holder's own node. It leaves a newer login alone, which may have replaced
// the holder meanwhile.
func (l *Incarnation) handOverHere(ctx context.Context, taker Holder) error {
	for !l.isOutdated(taker) {
		finished, err := l.handOver(ctx, taker.Client(), taker.ID(), math.MaxUint64, taker.LoginWait())
		if finished || err != nil {
			return err
		}
	}
	return nil
}

// withdraw tells the holder's node that a taker has given up, in case no call was open whose end could show that.
// Many takers can give up at once, and a node serves a limited number of calls, so withdraw repeats a refused one.
func (o *Owner) withdraw(ctx context.Context, q wire.RevokeRequest, at wire.NodeID) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), handOverStep)
	defer cancel()
	q.GivenUp = true
	pauses := backoff.Policy{First: 5 * time.Millisecond, Max: 50 * time.Millisecond, Jitter: backoff.Around}
	for attempt := 0; ; attempt++ {
		err := o.cfg.Quorum.Ask(ctx, at, wire.CallRevoke, q, &wire.RevokeReply{})
		refusal, refused := errors.AsType[*wire.Error](err)
		if !refused || refusal.Code != wire.Overloaded || !clock.Sleep(ctx, pauses.Pause(attempt)) {
			return // after an error, the id moves without a taker
		}
	}
}

// withdrawn is the other end of withdraw.
func (l *Incarnation) withdrawn(id wire.ClientID, upTo wire.Epoch) {
	if h, epoch := l.entries.open(id); h != nil && epoch <= upTo {
		h.Wanted(0)
	}
}
