package server

import (
	"strconv"

	"imroute/mesh/wire"
	"imroute/node/admin"
)

// Handlers that change a stored message.

// storedMessage is the message in the path.
type storedMessage struct {
	of  admin.ConversationRef
	seq uint64
}

// ofStored turns a call about the message in the path into a handler.
func ofStored[Q, R any](f func(*request, storedMessage, *Q) (R, error)) handler {
	return body(func(r *request, q *Q) (none R, _ error) {
		user, err := r.user()
		if err != nil {
			return none, err
		}
		var m storedMessage
		if m.of, err = r.conversation(user); err != nil {
			return none, err
		}
		if m.seq, err = strconv.ParseUint(r.params["seq"], 10, 64); err != nil {
			return none, badRequest("path: the message is %q: want its number, such as 412", r.params["seq"])
		}
		return f(r, m, q)
	})
}

func editMessage(r *request, m storedMessage, q *admin.EditRequest) (done, error) {
	text, err := payload(q.Payload, q.PayloadB64, r.s.cfg.MaxPayload)
	if err != nil {
		return done{}, err
	}
	switch {
	case q.IfVersion == nil:
		return done{}, r.service.Edit(r.ctx, m.of, m.seq, text)
	case *q.IfVersion == 0:
		return done{}, badRequest(`field "if_version" is 0`).WithHint("give the version of the message as you have read it")
	}
	return done{}, r.service.EditIf(r.ctx, m.of, m.seq, *q.IfVersion, text)
}

func appendPiece(r *request, m storedMessage, q *admin.AppendRequest) (_ done, err error) {
	if q.Data == admin.Null { // as for the other fields, it stands for none
		q.Data = ""
	}
	if *q == (admin.AppendRequest{End: true}) {
		return stopStream(r, m)
	}
	if !q.End && (q.Incomplete || q.Data != "") {
		return done{}, badRequest(`fields "incomplete" and "data" need "end"`)
	}
	if q.Offset == nil {
		return done{}, badRequest(`field "offset" is missing`).
			WithHint(`give the number of bytes that the message has before this piece, or stop it with only {"end":true}`)
	}
	p, most := admin.Piece{Offset: *q.Offset, End: q.End}, min(r.s.cfg.MaxPayload, wire.MaxPayload)
	p.Author, p.Incomplete = q.Author, q.Incomplete
	if p.Data, err = messageData(q.Data); err != nil {
		return done{}, err
	}
	if q.Payload != nil || q.PayloadB64 != nil {
		if p.Payload, err = payload(q.Payload, q.PayloadB64, most); err != nil {
			return done{}, err
		}
	}
	if int64(p.Offset)+int64(len(p.Payload)) > int64(most) {
		return done{}, admin.Errorf(admin.StatusTooLarge, "a streamed message has at most %d bytes", most)
	}
	return done{}, r.service.Append(r.ctx, m.of, m.seq, p)
}

func setReaction(set bool) handler {
	return ofStored(func(r *request, m storedMessage, _ *struct{}) (done, error) {
		if err := wire.CheckReactionKey(r.params["key"]); err != nil {
			return done{}, badRequest("path: %v", err)
		}
		return done{}, r.service.SetReaction(r.ctx, m.of, m.seq, r.params["key"], set)
	})
}

func listReactions(r *request, m storedMessage, _ *struct{}) (admin.ReactionPage, error) {
	limit, err := r.limit()
	if err != nil {
		return admin.ReactionPage{}, err
	}
	q := admin.ReactionQuery{Key: r.q.Get("key"), Cursor: r.q.Get("cursor"), Limit: limit}
	if err := wire.CheckReactionKey(q.Key); err != nil && q.Key != "" {
		return admin.ReactionPage{}, badRequest("parameter %q: %v", "key", err)
	}
	return r.service.Reactions(r.ctx, m.of, m.seq, q)
}
