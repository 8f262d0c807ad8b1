package api

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/idempotency"
	"imroute/node/internal/store"
	"imroute/node/internal/store/coordinator"
)

// This file serves the stored messages that ids have set aside, and tells senders what has become of theirs.

func keysOfFailed(of admin.FailedSelection) store.Keys {
	if of.Prefix != nil {
		return store.SetAsideWithPrefix(wire.ClientID{Tenant: of.Tenant, ID: *of.Prefix})
	}
	return store.SetAsideOf(wire.ClientID{Tenant: of.Tenant, ID: of.Client}, store.At(of.At))
}

// FailedMessages lists a page of the messages that are set aside.
func (s *Service) FailedMessages(ctx context.Context, of admin.FailedSelection, cursor string, limit int) (admin.FailedMessages, error) {
	keys := keysOfFailed(of)
	if cursor != "" {
		from, err := base64.RawURLEncoding.DecodeString(cursor)
		if err != nil || !bytes.HasPrefix(from, keys.From) {
			return admin.FailedMessages{}, wire.Errorf(wire.BadRequest, "the cursor is not from this listing: start again without one")
		}
		keys.From = from
	}
	messages, next, err := store.ListSetAside(s.asking(ctx), keys, limit)
	page := admin.FailedMessages{Next: base64.RawURLEncoding.EncodeToString(next)}
	for _, m := range messages {
		conversation := admin.MessageRef{Kind: wire.ToUser, With: m.With.Name, Seq: uint64(m.Seq)}
		if m.With.Kind == wire.ToGroup {
			conversation.Kind = wire.ToGroup
		}
		page.Messages = append(page.Messages, admin.FailedMessage{
			Client: m.ID.ID, At: uint64(m.At), Conversation: conversation,
			Attempts: uint32(m.Attempts), Error: m.Error, Time: time.UnixMilli(m.Time).UTC(),
		})
	}
	return page, err
}

// ResolveFailed retries or discards messages that are set aside. It passes each one once, even if that fails again meanwhile.
func (s *Service) ResolveFailed(ctx context.Context, of admin.FailedSelection, retry bool) (done admin.FailedCount, _ error) {
	kind := store.Discard
	if retry {
		kind = store.Retry
	}
	for keys := keysOfFailed(of); keys.From != nil; {
		messages, next, err := store.ListSetAside(s.asking(ctx), keys, store.StepOps)
		if err != nil {
			return done, err
		}
		ops := make([]store.Op, len(messages))
		for i, m := range messages {
			ops[i] = m.Op(kind, m.ID)
		}
		answers, err := s.Coordinator.DoAll(ctx, storeWait, ops...)
		if err != nil {
			return done, err
		}
		for _, a := range answers {
			switch a.Code {
			case wire.OK:
				done.Count++
			case wire.Gone:
				done.Deleted++
			case wire.Superseded: // another call has been faster
			default:
				return done, wire.Errorf(a.Code, "the store has refused a part of the messages: try again")
			}
		}
		keys.From = next
	}
	return done, nil
}

// MessageStatus tells what has become of a stored message. With cancel, it first recalls the message, or fails.
// key is the number of its key.
func (s *Service) MessageStatus(ctx context.Context, from wire.ClientID, to string, key uint64, cancel bool) (admin.MessageStatus, error) {
	job := jobOf(idempotency.Envelope{Tenant: from.Tenant, From: from.ID, To: to}, key)
	m := coordinator.SentMessage{From: from, To: to, ID: job.ID()}
	if !s.comparesKeys() {
		m.ID = store.SendID{Instance: job.Plain, Counter: 1}
	}
	ask := s.Coordinator.StatusOf
	if cancel {
		ask = s.Coordinator.Cancel
	}
	st, err := ask(ctx, m)
	if err != nil && wire.ErrorOf(err, wire.Unavailable).Code == wire.Gone {
		err = admin.Errorf(admin.StatusNotFound, "%s", wire.ErrorOf(err, wire.Gone).Text).
			WithHint(`give the "from", "to" and "key" with which it was sent; leave out "from" for a server's own message`)
	}
	return admin.MessageStatus{State: st.State, Seq: uint64(st.Seq), Attempts: uint32(st.Attempts), Error: st.Error}, err
}

// workProblems describes the stored messages that need an operator. Only the writer knows of them.
func workProblems(copies []store.Copy) (problems []string) {
	for _, c := range copies {
		problems = append(problems, c.Unopened...)
		if c.SetAside == 0 {
			continue
		}
		count := fmt.Sprint(c.SetAside)
		if c.SetAside >= coordinator.MaxCounted {
			count += " or more"
		}
		problems = append(problems, "stored messages have failed too often and are set aside: "+count+
			". `imctl failed list` shows them, and `imctl failed retry` or `imctl failed discard` ends this")
	}
	return problems
}
