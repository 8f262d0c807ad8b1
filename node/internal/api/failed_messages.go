package api

import (
	"context"
	"fmt"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/idempotency"
	"imroute/node/internal/store"
	"imroute/node/internal/store/coordinator"
)

// This file serves the stored messages that ids have failed at, and tells senders what has become of theirs.

// FailedMessages lists a page of the failed jobs, without their messages.
func (s *Service) FailedMessages(ctx context.Context, of admin.FailedSelection, cursor string, limit int) (admin.FailedMessages, error) {
	failed := JobSelection{Tenant: of.Tenant, Client: of.Client, Prefix: of.Prefix, State: admin.JobsFailed, At: of.At}
	jobs, err := s.jobs(ctx, failed, cursor, limit, false)
	page := admin.FailedMessages{Next: jobs.Next}
	for _, j := range jobs.Jobs {
		page.Messages = append(page.Messages, admin.FailedMessage{
			Client: j.Client, At: j.At, State: j.State, Conversation: j.Conversation,
			Attempts: j.Attempts, Error: j.Error, Time: j.SetAside, NextAttempt: j.NextAttempt,
		})
	}
	return page, err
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
