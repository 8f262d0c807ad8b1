package moves

import (
	"context"
	"time"

	"imroute/node/gateway"
	"imroute/node/internal/routing/handover"
	"imroute/node/own"
)

// Packages own and route know a holder only as an interface. These functions give them a session's part in a move.

// HandsOver is route.Config.HandsOver.
func HandsOver(h own.Holder) bool {
	s, ok := h.(*gateway.Session)
	return ok && s.HandsOver()
}

// HandOver is own.Config.HandOver.
func HandOver(ctx context.Context, h own.Holder) {
	if s, ok := h.(*gateway.Session); ok {
		s.HandOver(ctx)
	}
}

// TakerWaits is own.Config.TakerWaits.
func TakerWaits(taker own.Holder) time.Duration {
	if s, ok := taker.(*gateway.Session); ok {
		return s.LoginWait()
	}
	return handover.NoLimit
}

// Wanted is own.Config.Wanted.
func Wanted(h own.Holder, wait time.Duration) {
	if s, ok := h.(*gateway.Session); ok {
		s.Wanted(wait)
	}
}
