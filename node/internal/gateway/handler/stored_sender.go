package handler

import (
	"strings"

	"imroute/mesh/wire"
	"imroute/node/hold"
	"imroute/node/internal/gateway"
)

// senderOf returns the name under which a session sends a message. An instance of a program has an id of its own,
// to which answers return. Its stored messages outlast it, so they come from the name that all instances share.
func senderOf(s *gateway.Session, f *wire.Frame) wire.ClientID {
	if f.Keep == 0 {
		return s.Client()
	}
	return sharedName(s)
}

// isWorkForItself reports whether a server's id stores an alarm for itself, or a job for its own handler. An id without
// a kind or a sync from its read marks may be a user who writes notes to themselves.
func (c *Clients) isWorkForItself(s *gateway.Session, f *wire.Frame) bool {
	switch {
	case !c.isOwnUserOfServer(s, f):
		return false
	case f.Schedule != "":
		return true
	}
	return !f.Schedules() && f.Open == 0 && f.To == s.Client().ID && (s.MaySyncUnread() || c.Coordinator.IsOfKind(s.Client()))
}

// isOwnUserOfServer reports whether a frame of a server's id is addressed to that id's own user.
func (c *Clients) isOwnUserOfServer(s *gateway.Session, f *wire.Frame) bool {
	return c.storesAsServer(s) && f.Kind != wire.ToGroup && f.To == s.Client().User()
}

// sharedName returns the id of a session, or the name of all instances if it is that of a program.
func sharedName(s *gateway.Session) wire.ClientID {
	id := s.Client()
	if _, program := s.Program(); program && isInstance(id.ID) {
		id.ID = hold.StoredSender
	}
	return id
}

func isInstance(id string) bool {
	return strings.HasPrefix(id, "node:") || strings.HasPrefix(id, "guest:")
}

// checkNotStoredSender keeps clients of all protocols from that name and its devices, whatever their tokens say and
// also in development mode. They would read all commands, and could use up their keys.
func checkNotStoredSender(s *gateway.Session) *wire.Error {
	if _, program := s.Program(); program || s.Client().User() != hold.StoredSender {
		return nil
	}
	return wire.Errorf(wire.Forbidden, "the name %q is reserved for the stored messages of Go programs", hold.StoredSender)
}
