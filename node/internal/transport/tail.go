package transport

import (
	"imroute/node/internal/transport/wsconn"
)

// A large message for many clients is in memory once. Each session encodes only the start of its frame,
// and writes the rest, the tail, from the shared bytes. Otherwise a crowd of slow readers would hold a
// copy each, for as long as they make progress.

// LargestCopy is the size in bytes above which a frame may have a tail.
const LargestCopy = 64 << 10

// writeTail writes the rest of a frame.
func (s *Stream) writeTail(tail []byte) (int, error) {
	if err := s.raw.resume(); err != nil {
		return 0, err
	}
	return s.top().Write(tail)
}

// writeWithTail writes the last frame of a buffer. It consists of head and tail.
func (t *WebSocket) writeWithTail(head, tail []byte) error {
	if t.inParts {
		return t.writeParts(head, tail)
	}
	size := len(head) + len(tail)
	t.batch.Begin(t.ws, len(head)+announcementSize)
	if t.announce != nil {
		t.batch.Add(t.announce(size))
	}
	t.batch.AddStart(head, size, t.binary)
	return t.ws.SendWithRest(&t.batch, func() error {
		_, err := t.writeTail(tail)
		return err
	})
}

// writeParts is addParts for a frame with a tail. It copies a few parts at a time. The head is one part.
func (t *WebSocket) writeParts(head, tail []byte) error {
	t.batch.Begin(t.ws, sealedAtOnce)
	t.addPartsPong(1 + countParts(tail))
	t.batch.Add(head)
	for {
		for len(tail) > 0 && t.batch.Len()+PartSize+wsconn.Overhead <= sealedAtOnce {
			end := partEnd(tail)
			t.batch.Add(tail[:end])
			tail = tail[end:]
		}
		_, err := t.ws.Send(&t.batch)
		if err != nil || len(tail) == 0 {
			return err
		}
		if err := t.raw.resume(); err != nil {
			return err
		}
		t.batch.Begin(t.ws, sealedAtOnce)
	}
}
