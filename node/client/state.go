package client

import (
	"fmt"
	"time"

	"imroute/mesh/wire"
)

// StateKind is the kind of a State.
type StateKind uint8

const (
	// Closed means that there is no session. Code and Text give the reason.
	Closed StateKind = iota
	// Waiting means that a login waits until the former holder of the client id is fenced.
	Waiting
	// Connected means that there is a session.
	Connected
)

func (k StateKind) String() string {
	return [...]string{"closed", "waiting", "connected"}[min(k, Connected)]
}

// State describes the connection of a Client.
type State struct {
	Kind     StateKind
	Addr     string        // of the node
	Node     string        // Connected: the node's name
	Epoch    wire.Epoch    // Connected: the session's fencing token
	Left     time.Duration // Waiting: at most this long from now
	Code     wire.Code     // Closed: why
	Text     string        // Closed: for people
	Retrying bool          // Closed: the Client logs in again
	After    time.Duration // Closed: until the next login; 0: it has started
	Peer     Peer          // Closed: what accepted the connection, if not a client port
}

func (s State) String() string {
	switch s.Kind {
	case Connected:
		return fmt.Sprintf("connected to %s (%s), epoch %d", s.Node, s.Addr, s.Epoch)
	case Waiting:
		return fmt.Sprintf("waiting at %s, %s left at most", s.Addr, s.Left)
	}
	why := s.Code.String()
	if s.Text != "" && s.Text != why {
		why += " (" + s.Text + ")"
	}
	if s.Retrying {
		return fmt.Sprintf("closed: %s, next login in %s", why, s.After)
	}
	return "closed: " + why
}
