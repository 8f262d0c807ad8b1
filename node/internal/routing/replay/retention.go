package replay

import (
	"context"
	"errors"
	"slices"

	"imroute/node/internal/base/clock"
	"imroute/node/internal/routing"
)

// Retention is the time for which a list keeps the messages that a holder has returned. It ends when a next holder has
// confirmed the list, or when the list ends without that.
type Retention struct {
	ctx context.Context
	end context.CancelCauseFunc
}

var errConfirmed = errors.New("a next holder has the list")

// Ended returns a channel that is closed at the end of the retention.
func (r *Retention) Ended() <-chan struct{} { return r.ctx.Done() }

// Confirmed reports whether a next holder has the messages.
func (r *Retention) Confirmed() bool { return errors.Is(context.Cause(r.ctx), errConfirmed) }

// KeepForReturned follows Close if the list has messages that a holder has returned. Their senders were told delivered,
// so they wait as long as direct ones. It returns nil if the list has already ended.
func (l *List) KeepForReturned() *Retention {
	sv := l.client.sv
	sv.mu.Lock()
	defer sv.mu.Unlock()
	if !slices.Contains(sv.absent[l.client.member.Client()], l) {
		return nil
	}
	a := l.absence
	a.keptUntil = max(a.keptUntil, clock.Now()+routing.ReturnedTimeout)
	if a.retention == nil {
		ctx, end := context.WithCancelCause(sv.ctx)
		a.retention = &Retention{ctx, end}
	}
	return a.retention
}

// confirm notes that a later session has the messages of a list.
func (sv *Service) confirm(l *List) {
	sv.mu.Lock()
	defer sv.mu.Unlock()
	if r := l.absence.retention; r != nil {
		r.end(errConfirmed)
	}
}
