package admin

import (
	"context"
	"encoding/base64"
	"net/http"
)

// StateSize names an id that has a state.
type StateSize struct {
	Client string `json:"client"`
	Bytes  uint32 `json:"bytes"`
}

// States is a page of the ids that have a state, sorted by id.
type States struct {
	States []StateSize `json:"states"`
	Next   string      `json:"next,omitempty"` // the cursor of the next page; absent: this is the last one
	// states of any ids that release 0.10.0 has stored without a name. Each is listed from its next load on
	Unnamed uint32 `json:"unnamed,omitempty"`
	// the store has not counted those states yet
	Counting bool `json:"counting,omitempty"`
}

// State is what a program has saved for an id.
type State struct {
	Client   string  `json:"client"`
	Kind     string  `json:"kind,omitempty"` // the pattern of the id's kind
	Version  uint64  `json:"version,string"` // changes with each save; 0: there is no state
	Bytes    uint32  `json:"bytes"`
	MaxBytes uint32  `json:"max_bytes"`          // the largest state that the cluster takes
	JSON     bool    `json:"json"`               // the value is valid JSON
	Value    *string `json:"value,omitzero"`     // if it is UTF-8. The answer to a replacement has no value
	ValueB64 *string `json:"value_b64,omitzero"` // otherwise
}

// Content returns the value as bytes.
func (s *State) Content() ([]byte, error) {
	switch {
	case s.Value != nil:
		return []byte(*s.Value), nil
	case s.ValueB64 != nil:
		return base64.StdEncoding.DecodeString(*s.ValueB64)
	}
	return nil, nil
}

// ReplaceStateRequest has the new state of an id. An empty one removes the state, and leaves the id's jobs and schedules.
type ReplaceStateRequest struct {
	Value     *string `json:"value,omitzero"`             // as text, also if it is JSON
	ValueB64  *string `json:"value_b64,omitzero"`         // in place of value
	IfVersion *uint64 `json:"if_version,string,omitzero"` // only if the state still has this version; 0: only if there is none
	// also replace JSON by something else, or create a state for an id of no kind
	Force bool `json:"force,omitempty"`
}

// ReplaceStateOptions are the fields of a ReplaceStateRequest beside the value.
type ReplaceStateOptions struct {
	IfVersion *uint64
	Force     bool
}

// DeletedID reports what the deletion of an id has removed.
type DeletedID struct {
	Client    string `json:"client"`
	State     bool   `json:"state"`
	Jobs      uint32 `json:"jobs"`
	Schedules uint32 `json:"schedules"`
}

// States lists a page of the ids that have a state. A limit of 0 means DefaultPage.
func (c *Client) States(ctx context.Context, of IDSelection, cursor string, limit int) (States, error) {
	return get[States](ctx, c, "/v1/states", of.params(cursor, limit)...)
}

// State returns the state of an id, without opening the id. The error has StatusNotFound if there is none.
func (c *Client) State(ctx context.Context, id string) (State, error) {
	return get[State](ctx, c, "/v1/states/"+segment(id))
}

// ReplaceState stores another state for an id. When it returns nil, the id's holder has lost the id, so nobody answers from the
// former state. The error has StatusVersionMismatch if o.IfVersion does not hold.
func (c *Client) ReplaceState(ctx context.Context, id string, value []byte, o ReplaceStateOptions) (State, error) {
	q := ReplaceStateRequest{IfVersion: o.IfVersion, Force: o.Force}
	q.Value, q.ValueB64 = textOrBase64(value)
	return ask[State](ctx, c, call{method: http.MethodPut, path: "/v1/states/" + segment(id), in: q})
}

// DeleteID removes the state of an id, its jobs and the messages that are scheduled for it. What the id has sent stays. The call
// may be repeated.
func (c *Client) DeleteID(ctx context.Context, tenant, id string) (DeletedID, error) {
	return ask[DeletedID](ctx, c, call{method: http.MethodDelete, path: withQuery("/v1/ids/"+segment(id), "tenant", tenant), long: true})
}
