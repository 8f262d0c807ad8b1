package gateway

import (
	"strings"

	"imroute/mesh/wire"
	"imroute/node/auth"
)

// StompSuffix follows the name of a Spring app in the user whose devices exchange the app's STOMP messages.
const StompSuffix = "%stomp"

var errNoSlotsClaim = wire.Errorf(wire.Forbidden, `only a server may hold other ids: its own token needs the claim "slots":true, `+
	"which `imctl client token --server` adds")

// mayHold reports whether a connection with these grants may ask for slots or a lease.
func (g *Gateway) mayHold(grants *auth.Grants) bool {
	return grants.Slots() || g.cfg.RestrictsSlots == nil || !g.cfg.RestrictsSlots()
}

// mayAdmit returns why this node admits no client, although it may hold the ids of programs, or nil.
func (g *Gateway) mayAdmit() *wire.Error {
	if g.cfg.MayAdmit == nil {
		return nil
	}
	return g.cfg.MayAdmit()
}

// checkName returns why the session may not have its id with these grants, or nil. It is asked at each login, by
// whatever protocol, and at each renewal. The node itself makes the id of an MQTT account, with a prefix that is
// reserved for accounts.
func (s *Session) checkName(grants *auth.Grants) *wire.Error {
	if s.g.cfg.CheckName == nil || grants.ServerClaim() || s.IsDevice() || s.isHoldersOwn() {
		return nil
	}
	return s.g.cfg.CheckName(s.client)
}

// Relay stands for the holder of a user's socket, and is the same in all instances of that server. It is 0 for a server's
// own ids, and for a client with a connection of its own.
func (s *Session) Relay() uint64 {
	sl := s.slot()
	if sl == nil || s.role.program != nil || s.isHoldersOwn() {
		return 0
	}
	return sl.c.relay
}

// isHoldersOwn reports whether a slot is an id of the server itself: a fenced id, or a device of the connection's
// user or of its user for STOMP. The other slots stand for the sockets of the server's users.
func (s *Session) isHoldersOwn() bool {
	sl := s.slot()
	if sl == nil || !sl.c.own.OfServer() {
		return false
	}
	holder := sl.c.own.client
	return sl.c.fenced || holder.Tenant == s.client.Tenant && holder.User() == strings.TrimSuffix(s.client.User(), StompSuffix)
}
