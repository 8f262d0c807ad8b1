package admin

import (
	"context"
	"time"
)

// Recent has the figures of the last hour, for all nodes together. The nodes keep them in memory
// and copy them from each other, so they are lost only when all nodes stop together.
type Recent struct {
	At          time.Time `json:"at"` // end of the hour
	StepSeconds uint32    `json:"step_seconds"`
	// oldest first; a step in which no node ran is left out
	Steps  []RecentStep `json:"steps"`
	Errors []NodeError  `json:"errors"` // nodes that did not answer; their last steps may be missing
}

// RecentStep is what happened during one step of Recent.
type RecentStep struct {
	At       time.Time `json:"at"`       // end of the step
	Clients  uint32    `json:"clients"`  // logged in at that time
	Messages uint32    `json:"messages"` // sent by clients and through this API
	// messages that were refused, or whose outcome is unknown; offline is no failure
	Failures uint32 `json:"failures"`
	// Median time until a message was stored, or a direct message with an ack was delivered. It is
	// estimated from buckets that double in size. 0: there was no such message.
	P50US uint32 `json:"p50_us"`
	P99US uint32 `json:"p99_us"` // likewise the 99th percentile
}

// Webhook is the state of one back end, as one node sees it.
type Webhook struct {
	Kind    string `json:"kind"` // events, login, friends, message or join
	URL     string `json:"url"`  // without its query; empty: a function of a Go program
	Failing bool   `json:"failing"`
	// of the last request; 0: there was none in the last five minutes
	TookMS   uint32 `json:"took_ms"`
	Failures uint64 `json:"failures,string"` // requests without a usable answer since the node started

	Delivered uint64 `json:"delivered,string"` // events
	Queued    uint32 `json:"queued"`           // events that wait
	Dropped   uint64 `json:"dropped,string"`   // events that never arrived
}

// Recent returns the figures of the last hour.
func (c *Client) Recent(ctx context.Context) (Recent, error) {
	return get[Recent](ctx, c, "/v1/recent")
}
