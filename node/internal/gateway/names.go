package gateway

import (
	"imroute/mesh/wire"
	"imroute/node/auth"
)

// StompSuffix follows the name of a Spring app in the user whose devices exchange the app's STOMP messages.
const StompSuffix = "%stomp"

var errNoSlotsClaim = wire.Errorf(wire.Forbidden, `only a server may hold other ids: its own token needs the claim "slots":true, `+
	"which `imctl client token --server` adds")

// mayHold reports whether a connection with these grants may ask for slots or a lease.
func (g *Gateway) mayHold(grants *auth.Grants) bool {
	return grants.Slots() || !g.cfg.RestrictsSlots
}

// mayAdmit returns why this node admits no client, although it may hold the ids of programs, or nil.
func (g *Gateway) mayAdmit() *wire.Error {
	if g.cfg.MayAdmit == nil {
		return nil
	}
	return g.cfg.MayAdmit()
}

// checkName returns why a session may not have its id with these grants, or nil. It is asked at each login, by
// whatever protocol, and at each renewal. The node itself makes the id of an MQTT account, with a prefix that is
// reserved for accounts.
func (g *Gateway) checkName(who *identity, grants *auth.Grants) *wire.Error {
	if g.cfg.CheckName == nil || grants.ServerClaim() || who.IsDevice() || who.isHoldersOwn() {
		return nil
	}
	return g.cfg.CheckName(who.client)
}

// Role implements ownership.Holder.
func (s *Session) Role() wire.Role {
	switch ofProgram := s.role.program != nil || s.Leased(); {
	case ofProgram && !s.role.public && s.g.cfg.IsPrivate != nil && s.g.cfg.IsPrivate(s.client):
		return wire.OfPrivateProgram
	case ofProgram:
		return wire.OfProgram
	case s.g.cfg.DevMode, s.Grants().ServerClaim(), s.isHoldersOwn():
		return wire.OfAnybody
	}
	return wire.OfPerson
}

// IsPrivate implements access.Recipient.
func (s *Session) IsPrivate() bool { return s.Role() == wire.OfPrivateProgram }

// SeesCauses reports whether the client may learn why a program has failed, which can reveal that program's secrets.
func (s *Session) SeesCauses() bool { return s.g.cfg.DevMode || s.OfServer() && s.Relay() == 0 }
