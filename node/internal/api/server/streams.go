package server

import (
	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/api"
)

// The authors of streamed messages, their stop, and the data of messages.

// messageData checks the field "data". The result is empty for null.
func messageData(data admin.JSON) (admin.JSON, error) {
	if data == admin.Null {
		return "", nil
	}
	if len(data) > wire.MaxMessageData {
		return "", admin.Errorf(admin.StatusTooLarge, `field "data" has %d bytes: at most %d`, len(data), wire.MaxMessageData)
	}
	if err := wire.CheckMessageData(string(data)); err != nil {
		return "", badRequest("%v", err)
	}
	return data, nil
}

// termsOf returns the terms of a request.
func termsOf(q *admin.SendRequest, refs []wire.Ref) (*wire.Terms, error) {
	data, err := messageData(q.Data)
	if err != nil {
		return nil, err
	}
	t := &wire.Terms{Data: string(data), Author: api.AuthorOf(q.Author), Exclusive: q.Author != "", StoppableBy: q.StoppableBy}
	if err := t.Check(q.Open, refs); err != nil {
		return nil, badRequest("%v", err)
	}
	return t, nil
}

func stopStream(r *request, m storedMessage) (done, error) {
	return done{}, r.service.Stop(r.ctx, m.of, m.seq)
}

func setMessageData(r *request, m storedMessage, q *admin.DataRequest) (done, error) {
	if q.Data == "" {
		return done{}, badRequest(`field "data" is missing`).WithHint("null removes the data")
	}
	data, err := messageData(q.Data)
	if err != nil {
		return done{}, err
	}
	return done{}, r.service.SetData(r.ctx, m.of, m.seq, data, q.Author)
}
