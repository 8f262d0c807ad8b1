package handler

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/gateway"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/transport/handover"
)

// Packages ownership and routing know a holder only as an interface. These functions give them a session's part in a move.

// HandsOver is routing.Config.HandsOver.
func HandsOver(h ownership.Holder) bool {
	s, ok := h.(*gateway.Session)
	return ok && s.HandsOver()
}

// HandOver is ownership.Config.HandOver.
func HandOver(ctx context.Context, h ownership.Holder) {
	if s, ok := h.(*gateway.Session); ok {
		s.HandOver(ctx)
	}
}

// TakerWaits is ownership.Config.TakerWaits.
func TakerWaits(taker ownership.Holder) time.Duration {
	if s, ok := taker.(*gateway.Session); ok {
		return s.LoginWait()
	}
	return handover.NoLimit
}

// Wanted is ownership.Config.Wanted.
func Wanted(h ownership.Holder, wait time.Duration) {
	if s, ok := h.(*gateway.Session); ok {
		s.Wanted(wait)
	}
}

// LateBy is ownership.Config.LateBy.
func LateBy(taker ownership.Holder) time.Duration {
	if s, ok := taker.(*gateway.Session); ok {
		if age, late := s.LoginAge(); late {
			return age
		}
	}
	return 0
}

// Newer is ownership.Config.Newer. The slots of one connection are not compared, because their holder sends the logins in
// the order in which they are to count.
func Newer(h, taker ownership.Holder, than time.Duration) bool {
	s, ok := h.(*gateway.Session)
	if !ok || s.CloseCode() != wire.None {
		return false
	}
	if other, ok := taker.(*gateway.Session); ok && holderOf(other) == holderOf(s) {
		return false
	}
	age, _ := s.LoginAge()
	return age < than
}

func holderOf(s *gateway.Session) wire.ClientID {
	id, _ := s.Holder()
	return id
}
