package writerconn

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"fmt"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/store"
)

// This file brings the cause of a failed write to the senders.

// refusal says that the database has rejected an op, and why. The op is not stored.
type refusal struct {
	ref   uint64
	cause string
}

// maxCause bounds a text of the database on its way to clients, in characters.
const maxCause = 200

func writeRefusal(w *bufio.Writer, r refusal) error {
	b := binary.BigEndian.AppendUint64(beginFrame(w, frameRefusal), r.ref)
	return endFrame(w, fmt.Appendf(b, "%.*s", maxCause, r.cause))
}

func readRefusal(b []byte) (refusal, error) {
	if len(b) < 8 {
		return refusal{}, fmt.Errorf("a refusal of %d bytes", len(b))
	}
	return refusal{binary.BigEndian.Uint64(b), string(b[8:])}, nil
}

// failed handles an op whose batch has failed. Unless the database has rejected it, the connection ends,
// and the node repeats the op at the next writer.
func (s *served) failed(ref uint64, err error) {
	cause, rejected := s.w.writer.Rejection(err)
	if !rejected {
		s.end(err)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.refusals = append(s.refusals, refusal{ref, cause})
}

// writeRefusals writes those that wait. The next flush returns the error.
func (s *served) writeRefusals() {
	s.mu.Lock()
	waiting := s.refusals
	s.refusals = nil
	s.mu.Unlock()
	for _, r := range waiting {
		_ = writeRefusal(s.out, r)
	}
}

// refused answers a request that the database has rejected.
func (l *Client) refused(frame []byte) error {
	refusal, err := readRefusal(frame)
	if err != nil {
		return err
	}
	if r := l.take(refusal.ref); r != nil {
		r.fail(r.sent > 1, refusal.cause) // an earlier attempt may have succeeded
	}
	return nil
}

// fail answers a request without an answer of the store. cause may be empty.
func (r *request) fail(inDoubt bool, cause string) {
	why := wire.Errorf(wire.Unavailable, "no majority of the nodes that store messages can be reached")
	switch {
	case inDoubt && cause != "":
		why = wire.Errorf(wire.Timeout, "%s; %s", cause, perhapsStored)
	case inDoubt:
		why = wire.Errorf(wire.Timeout, perhapsStored)
	case cause != "":
		why = wire.Errorf(wire.Unavailable, "nothing was stored: %s", cause)
	}
	r.answer(store.Answer{}, why)
}

// heard is the cause that a writer named when this node asked for a connection.
type heard struct {
	cause string
	at    time.Duration // by clock.Now
}

// causeLasts is how long such a cause explains why an op has no answer. While the cause persists,
// the connection breaks and is made again more often.
const causeLasts = 5 * time.Second

func (l *Client) hear(cause string) {
	if cause != "" {
		l.heard.Store(&heard{fmt.Sprintf("%.*s", maxCause, cause), clock.Now()})
	}
}

// cause returns why ops get no answer, as far as this node knows.
func (l *Client) cause() string {
	var latest string
	if h := l.heard.Load(); h != nil && clock.Now()-h.at < causeLasts {
		latest = h.cause
	}
	return cmp.Or(latest, l.cfg.Node.Cause())
}
