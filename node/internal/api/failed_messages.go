package api

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/idempotency"
	"imroute/node/internal/store"
	"imroute/node/internal/store/coordinator"
)

// This file serves the stored messages that ids have failed at, and tells senders what has become of theirs.

// failedEntry is a failed message, and the ops that resolve it.
type failedEntry struct {
	admin.FailedMessage

	retry, discard store.Op
}

// keysOfFailed returns the ranges of the messages that are set aside, and of those that are still failing. They are in the
// order of their keys.
func keysOfFailed(of admin.FailedSelection) (setAside, failing store.Keys) {
	if of.Prefix != nil {
		prefix := wire.ClientID{Tenant: of.Tenant, ID: *of.Prefix}
		return store.SetAsideWithPrefix(prefix), store.FailingWithPrefix(prefix)
	}
	id := wire.ClientID{Tenant: of.Tenant, ID: of.Client}
	return store.SetAsideOf(id, store.At(of.At)), store.FailingOf(id)
}

func conversationOf(name store.JobName) admin.MessageRef {
	switch {
	case name.Seq == 0:
		return admin.MessageRef{}
	case name.With.Kind == wire.ToGroup:
		return admin.MessageRef{Kind: wire.ToGroup, With: name.With.Name, Seq: uint64(name.Seq)}
	}
	return admin.MessageRef{Kind: wire.ToUser, With: name.With.Name, Seq: uint64(name.Seq)}
}

func entryOfSetAside(m *store.SetAsideMessage) failedEntry {
	return failedEntry{
		Client: m.ID.ID, At: uint64(m.At), State: admin.FailedSetAside, Conversation: conversationOf(m.Name()),
		Attempts: uint32(m.Attempts), Error: m.Error, Time: time.UnixMilli(m.Time).UTC(),
		retry: m.Op(store.Retry, m.ID), discard: m.Op(store.Discard, m.ID),
	}
}

func entryOfFailing(m *store.FailingMessage) failedEntry {
	name := cmp.Or(m.Name, store.JobName{At: m.At, With: store.Address{Name: m.ID.User()}})
	e := failedEntry{
		Client: m.ID.ID, At: uint64(m.At), State: admin.FailedBlocked, Conversation: conversationOf(name),
		Attempts: uint32(m.Attempts), Error: store.HolderEnded,
		retry: name.Op(store.Revisit, m.ID), discard: name.Op(store.GiveUp, m.ID),
	}
	if !m.IsBlocked() {
		e.State, e.Error = admin.FailedRetrying, cmp.Or(m.LastError(), m.Error)
	}
	if m.Until != 0 && !m.IsBlocked() {
		e.NextAttempt = time.UnixMilli(m.Until).UTC()
	}
	return e
}

// failedPage returns the failed messages from a key on, which may be nil. next is where they continue, or nil.
func (s *Service) failedPage(ctx context.Context, of admin.FailedSelection, from []byte, limit int) (page []failedEntry, next []byte, _ error) {
	setAside, failing := keysOfFailed(of)
	switch {
	case from == nil:
	case bytes.HasPrefix(from, setAside.From):
		setAside.From = from
	case bytes.HasPrefix(from, failing.From):
		setAside, failing.From = store.Keys{}, from
	default:
		return nil, nil, wire.Errorf(wire.BadRequest, "the cursor is not from this listing: start again without one")
	}
	if setAside.From != nil {
		messages, next, err := store.ListSetAside(s.asking(ctx), setAside, limit)
		for i := range messages {
			page = append(page, entryOfSetAside(&messages[i]))
		}
		if err != nil || next != nil {
			return page, next, err
		}
	}
	messages, next, err := store.ListFailing(s.asking(ctx), failing, limit-len(page))
	for i := range messages {
		if of.At == 0 || of.At == uint64(messages[i].At) {
			page = append(page, entryOfFailing(&messages[i]))
		}
	}
	return page, next, err
}

// FailedMessages lists a page of the failed messages.
func (s *Service) FailedMessages(ctx context.Context, of admin.FailedSelection, cursor string, limit int) (admin.FailedMessages, error) {
	from, err := base64.RawURLEncoding.DecodeString(cursor)
	if err != nil {
		return admin.FailedMessages{}, wire.Errorf(wire.BadRequest, "the cursor is not from this listing: start again without one")
	}
	if cursor == "" {
		from = nil
	}
	entries, next, err := s.failedPage(ctx, of, from, limit)
	page := admin.FailedMessages{Next: base64.RawURLEncoding.EncodeToString(next)}
	for _, e := range entries {
		page.Messages = append(page.Messages, e.FailedMessage)
	}
	return page, err
}

// ResolveFailed retries or discards failed messages. It passes each one once, even if that fails again meanwhile.
func (s *Service) ResolveFailed(ctx context.Context, of admin.FailedSelection, retry bool) (done admin.FailedCount, _ error) {
	setAside, failing := keysOfFailed(of)
	// Those that are still failing come first, because one that is retried may soon be among them.
	for _, part := range []struct {
		from     []byte
		setAside bool
	}{{failing.From, false}, {setAside.From, true}} {
		for from := part.from; from != nil && bytes.HasPrefix(from, part.from); {
			entries, next, err := s.failedPage(ctx, of, from, store.StepOps)
			if err == nil {
				entries = slices.DeleteFunc(entries, func(e failedEntry) bool { return (e.State == admin.FailedSetAside) != part.setAside })
				err = s.resolveFailed(ctx, entries, retry, &done)
			}
			if err != nil {
				return done, err
			}
			from = next
		}
	}
	return done, nil
}

func (s *Service) resolveFailed(ctx context.Context, entries []failedEntry, retry bool, done *admin.FailedCount) error {
	ops := make([]store.Op, len(entries))
	for i, e := range entries {
		if ops[i] = e.discard; retry {
			ops[i] = e.retry
		}
	}
	answers, err := s.Coordinator.DoAll(ctx, storeWait, ops...)
	for _, a := range answers {
		switch a.Code {
		case wire.OK:
			done.Count++
		case wire.Gone:
			done.Deleted++
		case wire.Superseded: // another call has been faster, or the message is done
		default:
			return wire.Errorf(a.Code, "the store has refused a part of the messages: try again")
		}
	}
	return err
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
		problems = append(problems, "stored messages have failed and are set aside: "+count+
			". `imctl failed list` shows them, and `imctl failed retry` or `imctl failed discard` ends this")
	}
	return problems
}
