package admin

import (
	"context"
	"net/http"
	"time"
)

// IDSelection names some ids by one of Client, Prefix and Kind. In a listing, none of them means all ids.
type IDSelection struct {
	Tenant string
	Client string
	Prefix *string // the beginning of the ids; empty: all ids
	Kind   string  // the pattern of a recorded kind. Unlike a prefix, it leaves out the ids of longer kinds
}

func (s IDSelection) params(cursor string, limit int, more ...any) []any {
	return append(more, "tenant", s.Tenant, "client", s.Client, "prefix", s.Prefix, "kind", s.Kind, "cursor", cursor, "limit", limit)
}

// Job is a stored message that an id has yet to finish, or has set aside.
type Job struct {
	Client string    `json:"client"`         // the id that is to handle it
	At     uint64    `json:"at,string"`      // names the job among those of the id
	State  string    `json:"state"`          // waiting, retrying, blocked or set_aside
	From   string    `json:"from,omitempty"` // its sender
	Sent   time.Time `json:"sent,omitzero"`  // when it was stored, or became due
	// of a job that was sent with a key. The store does not keep the key's text, but a listing can find the job by it
	KeyHash  string `json:"key_hash,omitempty"`
	Schedule string `json:"schedule,omitempty"` // the key under which it was scheduled

	Attempts    uint32    `json:"attempts,omitempty"`    // so far, once one of them has failed
	Error       string    `json:"error,omitempty"`       // of the last attempt
	NextAttempt time.Time `json:"next_attempt,omitzero"` // of a job that is being retried
	SetAside    time.Time `json:"set_aside,omitzero"`    // when that happened
	Retried     bool      `json:"retried,omitempty"`     // an operator has retried it after it was set aside

	// as the id sees it; absent for a job that is no chat message
	Conversation MessageRef `json:"conversation,omitzero"`
	Payload      *string    `json:"payload,omitzero"`     // if it is UTF-8
	PayloadB64   *string    `json:"payload_b64,omitzero"` // otherwise
	// the message was recalled or deleted, or was committed before its handler failed. It has no payload, and cannot run again
	Deleted bool `json:"deleted,omitempty"`
}

// JobWaiting is the state of a Job that has not failed. FailedSetAside and the constants beside it are the others.
const JobWaiting = "waiting"

// The values of JobQuery.State and JobSelection.State.
const (
	JobsAll      = "all"
	JobsWaiting  = "waiting" // the queues, including the jobs that are failing
	JobsFailing  = "failing" // retrying and blocked
	JobsSetAside = "set_aside"
	JobsFailed   = "failed" // failing and set aside
)

// Jobs is a page of the jobs that are set aside, then of those that are failing, and then of the others. Each part is sorted
// by id, with the oldest of an id first. A page ends early after about 1 MiB of payloads.
type Jobs struct {
	Jobs []Job  `json:"jobs"`
	Next string `json:"next,omitempty"` // the cursor of the next page; absent: this is the last one
	AsOf string `json:"as_of"`          // names the moment of this listing, for a retry or a discard
}

// JobQuery asks for a page of jobs.
type JobQuery struct {
	IDSelection

	State string // JobsWaiting or one of the constants beside it; empty: all
	At    uint64 // with Client: only this job
	// Key finds the job of Client that was sent with it. From is its sender, unless that is a server or a back end.
	Key, From string

	Cursor string
	Limit  int // 0: DefaultPage
}

// JobSelection names jobs by one of client, prefix and kind.
type JobSelection struct {
	Tenant string  `json:"tenant,omitempty"`
	Client string  `json:"client,omitempty"`
	Prefix *string `json:"prefix,omitzero"` // the beginning of the ids; empty: all ids
	Kind   string  `json:"kind,omitempty"`  // the pattern of a recorded kind, without the ids of longer kinds
	// all, waiting (including failing), failing, set_aside, or failed (failing and set_aside). A discard needs state or at
	State string `json:"state,omitempty"`
	At    uint64 `json:"at,string,omitzero"` // with client: only this job
	// from a list of jobs; absent: the beginning of the call. Jobs that were stored later are spared. So are those that have failed
	// or were set aside later, except in a discard with the state all or waiting
	AsOf string `json:"as_of,omitempty"`
}

// Jobs lists a page of jobs.
func (c *Client) Jobs(ctx context.Context, q JobQuery) (Jobs, error) {
	return get[Jobs](ctx, c, "/v1/jobs", q.params(q.Cursor, q.Limit, "state", q.State, "at", q.At, "key", q.Key, "from", q.From)...)
}

// RetryJobs is RetryFailed for those of some jobs that have failed.
func (c *Client) RetryJobs(ctx context.Context, of JobSelection) (FailedCount, error) {
	return ask[FailedCount](ctx, c, call{method: http.MethodPost, path: "/v1/jobs/retry", in: of, long: true})
}

// DiscardJobs ends jobs, also those that only wait. Their senders see them as failed. A handler that is running one is not
// interrupted, but cannot commit it.
func (c *Client) DiscardJobs(ctx context.Context, of JobSelection) (FailedCount, error) {
	return ask[FailedCount](ctx, c, call{method: http.MethodPost, path: "/v1/jobs/discard", in: of, long: true})
}
