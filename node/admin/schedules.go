package admin

import (
	"context"
	"net/http"
	"time"
)

// Schedule is a message that an id gets when it is due.
type Schedule struct {
	Client string    `json:"client"`
	Key    string    `json:"key"`
	Owner  string    `json:"owner,omitempty"` // the user whose key it is; absent: servers and back ends share the key
	From   string    `json:"from"`
	Due    time.Time `json:"due"`
	// of a message that is due, and has been postponed because its tenant's quota is used up
	NextAttempt time.Time `json:"next_attempt,omitzero"`
	Payload     *string   `json:"payload,omitzero"`     // if it is UTF-8
	PayloadB64  *string   `json:"payload_b64,omitzero"` // otherwise
}

// Schedules is a page of schedules, sorted by id, owner and key. A page ends early after about 1 MiB of payloads.
type Schedules struct {
	Schedules []Schedule `json:"schedules"`
	Next      string     `json:"next,omitempty"` // the cursor of the next page; absent: this is the last one
}

// ScheduleSelection names schedules by one of client, prefix and kind.
type ScheduleSelection struct {
	Tenant string  `json:"tenant,omitempty"`
	Client string  `json:"client,omitempty"`
	Prefix *string `json:"prefix,omitzero"` // the beginning of the ids; empty: all ids
	Kind   string  `json:"kind,omitempty"`  // the pattern of a recorded kind, without the ids of longer kinds
	Key    string  `json:"key,omitempty"`   // with client: only this schedule
	Owner  string  `json:"owner,omitempty"` // with key: as the listing has it
}

// DiscardedSchedules reports what a discard has done.
type DiscardedSchedules struct {
	Count uint32 `json:"count"`
}

// Schedules lists a page of the messages that are scheduled for some ids. A limit of 0 means DefaultPage.
func (c *Client) Schedules(ctx context.Context, of IDSelection, cursor string, limit int) (Schedules, error) {
	return get[Schedules](ctx, c, "/v1/schedules", of.params(cursor, limit)...)
}

// DiscardSchedules removes scheduled messages. One that is due already is a job: see DiscardJobs.
func (c *Client) DiscardSchedules(ctx context.Context, of ScheduleSelection) (DiscardedSchedules, error) {
	return ask[DiscardedSchedules](ctx, c, call{method: http.MethodPost, path: "/v1/schedules/discard", in: of, long: true})
}
