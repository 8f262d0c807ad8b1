package admin

import (
	"context"
	"net/http"
	"time"

	"imroute/mesh/wire"
)

// MaxImport is how many messages one ImportRequest may have.
const MaxImport = 1000

// ImportRequest has messages from another system.
type ImportRequest struct {
	Tenant   string            `json:"tenant,omitempty"`
	Messages []ImportedMessage `json:"messages"` // the oldest first; at most 1000
}

// ImportedMessage is a message that was sent in another system.
type ImportedMessage struct {
	Key        string    `json:"key"`  // names it among the messages of its author, so that a retry stores nothing
	From       string    `json:"from"` // its author
	Kind       wire.Kind `json:"kind"` // user or group
	To         string    `json:"to"`
	Time       time.Time `json:"time"`                 // when it was sent
	Payload    *string   `json:"payload,omitzero"`     // text
	PayloadB64 *string   `json:"payload_b64,omitzero"` // in place of payload, for bytes
}

// ImportResult reports where the messages of an ImportRequest are.
type ImportResult struct {
	Messages []ImportedAs `json:"messages"` // in the order of the request
}

// ImportedAs is the place of an imported message.
type ImportedAs struct {
	Seq uint64 `json:"seq,string"` // in its conversation; 0: it was imported before, and has been deleted
}

// Import appends messages to their conversations, with their original times. They cause no push and do
// not count as unread. After an error some may be stored: retry the call.
func (c *Client) Import(ctx context.Context, q ImportRequest) (ImportResult, error) {
	return ask[ImportResult](ctx, c, call{method: http.MethodPost, path: "/v1/import", in: q})
}
