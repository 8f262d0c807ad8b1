package server

import (
	"context"
	"errors"
	"io"
	"net/http"
	"time"

	"imroute/node/admin"
	"imroute/node/internal/base/quota"
)

// The number of calls in flight does not bound their memory: each may have megabytes. So large bodies
// share one budget, and pages of the store another.
const (
	bodyBytes = 128 << 20
	pageBytes = 128 << 20
	// largestPage is what a page of the store takes until it is encoded: up to 3 MiB as another node
	// sends them, as changes, and as text or base64.
	largestPage = 8 << 20
	// maxDiscarded is the largest body that is read to its end in order to refuse it. Many HTTP libraries
	// read no answer until they have sent the body, and take a closed connection for a failed node.
	maxDiscarded = 128 << 20
)

var errNoRoom = admin.Errorf(admin.StatusOverloaded, "too many large requests and answers are under way").
	WithHint("try again in a moment")

// roomForPage waits until the request may read a page.
func (r *request) roomForPage(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, r.s.cfg.RoomWait)
	defer cancel()
	r.pageRoom.Release()
	if r.pageRoom, err = r.s.pages.Take(ctx, largestPage); err != nil {
		return errNoRoom
	}
	return nil
}

// encodeAnswer encodes the result of a handler, and keeps only the room that this needs.
func (r *request) encodeAnswer(v any) (e encoded, err error) {
	if !r.rt.page {
		e.json, err = encode(v)
		return e, err
	}
	e, err = encodePage(v)
	r.pageRoom.Keep(e.size())
	return e, err
}

// keepOnly frees the body of a send, which may wait for a minute. What stays is the payload, as text
// and as bytes, and the recipients.
func (r *request) keepOnly(payload []byte) {
	r.bodyRoom.Keep(3*len(payload) + min(len(r.raw), 256<<10))
	r.raw = nil
}

// readBody reads a body of up to limit bytes. The time for which it waits for room is not the caller's.
func (r *request) readBody(limit int64) (raw []byte, err error) {
	body := http.MaxBytesReader(r.w, r.Body, limit)
	restart := func() { _ = http.NewResponseController(r.w).SetReadDeadline(time.Now().Add(r.s.cfg.HeaderTimeout)) }
	switch {
	case r.ContentLength == 0:
		return nil, nil
	case r.ContentLength > limit:
		// Unread bytes could reset the connection before the caller has the answer.
		_, err = io.Copy(io.Discard, body)
		if !r.rt.open && r.ContentLength <= maxDiscarded {
			_, _ = io.Copy(io.Discard, r.Body)
		}
		return nil, err
	}
	ctx, cancel := context.WithTimeout(r.ctx, r.s.cfg.RoomWait)
	defer cancel()
	raw, r.bodyRoom, err = r.s.bodies.ReadJSON(ctx, body, r.ContentLength, int(limit)+1, restart)
	if errors.Is(err, quota.ErrNoRoom) {
		restart()
		_, _ = io.Copy(io.Discard, body)
	}
	return raw, err
}
