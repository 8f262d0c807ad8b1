package store

import (
	"slices"

	"imroute/mesh/wire"
)

// This file reads what an id has to do.

// Work is what an id's rows say about its stored messages.
type Work struct {
	Attempts

	Retries []SetAsideMessage // the oldest of those that an operator wants tried again
	Queue   *Queue            // nil for an id of a kind, and for one without a queue
	First   JobPage           // of its queue; it counts only without Retries
	// Before is the last change from before there were queues. If there are none yet, it is AsOf.
	Before At
	AsOf   At // the store's last change when it read the rows
}

// MaxRetries bounds Work.Retries.
const MaxRetries = 100

// ReadWork returns the Work of an id.
func ReadWork(ask Asking, id wire.ClientID) (w Work, _ error) {
	in := namespaceOfID(id)
	found, err := askRanges(notingPosition(ask, &w.AsOf), AttributesQuery{Cut: true, Ranges: []AttributeRange{
		{Namespace: in, Keys: Only(idRowKey(id.User(), attemptsKey(id.ID)))},
		{Namespace: in, Keys: Only(idRowKey(id.ID, queueKey))},
		{Keys: Only(firstQueueingKey)},
		{Namespace: in, Keys: Under(idRowKey(id.ID, []byte{rowRetry})), Most: MaxRetries},
		jobRange(id, 0, FirstJobs),
	}})
	if err != nil {
		return w, err
	}
	found = append(found, nil) // for the jobs, if the retries have filled the reply
	for _, row := range keyedIDRows(found[0]) {
		w.Attempts = *decoded[Attempts](row.Value)
	}
	for _, row := range keyedIDRows(found[1]) {
		w.Queue = decoded[Queue](row.Value)
	}
	for _, row := range keyedIDRows(found[3]) {
		w.Retries = append(w.Retries, *decoded[SetAsideMessage](row.Value))
	}
	w.Before = w.AsOf
	for _, n := range found[2] {
		w.Before = *decoded[At](n.Value)
	}
	w.First, err = jobPageOf(id, found[4], FirstJobs)
	return w, err
}

// NextFailure returns the failure of the message that the id must do next, or nil. It may also return that of a message which
// is gone, if that had no row in the queue.
func (w *Work) NextFailure() *Failed {
	switch {
	case len(w.Retries) > 0:
		return w.FailureOf(w.Retries[0].At)
	case len(w.Failures) == 0:
		return nil
	}
	first := slices.MinFunc(w.Failures, byPosition)
	isJob := first.Name.At != 0 && first.Name.Seq == 0
	if isJob && (len(w.First.Jobs) == 0 || w.First.Jobs[0].At != first.At) {
		return nil
	}
	return &first
}

// notingPosition returns an Asking that keeps the At of its reply.
func notingPosition(ask Asking, at *At) Asking {
	return func(q Query) (Reply, error) {
		r, err := ask(q)
		*at = r.At
		return r, err
	}
}

// ReadPendingWork is ReadWork that also reports whether the id has a job, an unread message, or one that is to be tried again.
// Without inGroups, only direct messages count.
func ReadPendingWork(ask Asking, id wire.ClientID, inGroups bool) (w Work, pending bool, err error) {
	if w, err = ReadWork(ask, id); err != nil || len(w.Retries)+len(w.First.Jobs) > 0 {
		return w, true, err
	}
	reply, err := ask(SyncQuery{Tenant: id.Tenant, User: id.User()})
	return w, slices.ContainsFunc(reply.Heads, func(h Head) bool { return h.Unread > 0 && (inGroups || h.To.Kind != wire.ToGroup) }), err
}

// FailingMessage is a stored message that an id has tried in vain, and will try again.
type FailingMessage struct {
	Failed

	ID wire.ClientID
}

// AllFailing is the range of the ids with such messages in all tenants.
func AllFailing() Keys { return Under([]byte{indexOfFailing}) }

// FailingOf is the part of AllFailing for one id.
func FailingOf(id wire.ClientID) Keys {
	return Only(indexKey([]byte{indexOfFailing}, IDRowName{wire.ClientID{Tenant: id.Tenant, ID: id.User()}, attemptsKey(id.ID)}))
}

// ListFailing returns the first failing message of each of the first ids in a part of AllFailing. The later ones of an id
// wait for that one. next is where the part continues, or nil.
func ListFailing(ask Asking, keys Keys, most int) (messages []FailingMessage, next []byte, _ error) {
	next, err := Paging{Most: most}.readRowsOfPage(ask, []Keys{keys}, func(e IndexEntry, row *IDRow) (int, error) {
		if f := decoded[Attempts](row.Value).firstFailure(); f != nil {
			messages = append(messages, FailingMessage{*f, idOfAttempts(e.IDRowName)})
		}
		return 0, nil
	})
	return messages, next, err
}
