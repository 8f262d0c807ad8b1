package gateway

import (
	"imroute/mesh/wire"
	"imroute/node/internal/routing/ownership"
)

// Queue puts a frame behind the messages that wait to be written, so that the client gets both in
// order. It takes nothing from the reserve, which is for new messages. It returns Overloaded if
// there is no room: see Drained. After NotOwner the session has ended. f is not kept.
func (s *Session) Queue(f *wire.Frame) wire.Code { return s.proto.queue(f) }

// QueueShared is Queue for a frame that many sessions share.
func (s *Session) QueueShared(f *wire.Shared) wire.Code { return s.QueueCorked(f, nil) }

// QueueCorked is QueueShared with a cork, as Deliver takes one.
func (s *Session) QueueCorked(f *wire.Shared, cork *ownership.Cork) wire.Code {
	return s.proto.queueCorked(f, cork)
}

// QueueStored is QueueCorked for a stored message to a session that does not use sync. A replay keeps such a message for
// the client's next session, like a live one to many. c has only a frame, and all sessions must get the same c.
func (s *Session) QueueStored(c *ownership.Multicast, cork *ownership.Cork) wire.Code {
	return s.proto.queueStored(c, cork)
}
