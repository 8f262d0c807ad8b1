package admin

import (
	"context"
	"fmt"
	"net/http"
	"time"
)

// Kind is a pattern of ids that a program has declared as its own. The cluster keeps it while the program is down.
type Kind struct {
	Pattern string `json:"pattern"` // the beginning of the ids and a star
	// every client may send to the ids; otherwise only servers, back ends, and clients whose token or ACL names them
	Public    bool   `json:"public"`
	SelfHeld  bool   `json:"self_held"` // the program takes the ids itself; otherwise they start on demand
	Instances uint32 `json:"instances"` // that declare the kind at the moment
	OpenIDs   uint32 `json:"open_ids"`  // in a listing: the ids that are held at the moment

	Totals *KindTotals `json:"totals,omitzero"` // in a listing, unless that has totals_error
}

// KindTotals counts what the store has for the ids of a kind, without those of longer kinds.
type KindTotals struct {
	States     uint32 `json:"states"` // ids that have one, except the unnamed ones of States
	StateBytes uint64 `json:"state_bytes,string"`
	Waiting    uint32 `json:"waiting"` // jobs in the queues, including those that are failing
	Failing    uint32 `json:"failing"` // jobs that are retrying or blocked; one counts for each id
	SetAside   uint32 `json:"set_aside"`
	// when the oldest waiting job was stored, in whole seconds. In a long backlog it may be too early, but it is never too late
	OldestJob time.Time `json:"oldest_job,omitzero"`
	Schedules uint32    `json:"schedules"`
	// the store is still counting what it had before the kind was recorded, so the figures are too low
	Counting bool `json:"counting,omitempty"`
}

// Kinds has all recorded kinds, sorted by pattern.
type Kinds struct {
	Kinds       []Kind      `json:"kinds"`
	TotalsError string      `json:"totals_error,omitempty"` // why the store could not be asked
	Missing     []NodeError `json:"missing,omitempty"`      // nodes whose open ids are not counted
}

// Kinds lists the kinds that the cluster has recorded.
func (c *Client) Kinds(ctx context.Context) (Kinds, error) { return get[Kinds](ctx, c, "/v1/kinds") }

// AddKind records a kind although people may have some of its names. Otherwise a program's declaration is enough.
func (c *Client) AddKind(ctx context.Context, pattern string) (Kind, error) {
	return ask[Kind](ctx, c, call{method: http.MethodPut, path: "/v1/kinds/" + segment(pattern)})
}

// RemoveKind frees the names of a kind that no program declares any more. Without force, it is refused while one of the
// ids has a state, or a message that waits. It deletes no data.
func (c *Client) RemoveKind(ctx context.Context, pattern string, force bool) error {
	return c.do(ctx, call{method: http.MethodDelete, path: fmt.Sprintf("/v1/kinds/%s?force=%t", segment(pattern), force), long: true})
}
