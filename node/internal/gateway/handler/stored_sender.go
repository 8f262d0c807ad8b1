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
	id := s.Client()
	if _, program := s.Program(); program && f.Keep != 0 && isInstance(id.ID) {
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
