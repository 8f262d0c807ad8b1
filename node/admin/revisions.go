package admin

import (
	"context"
	"fmt"
	"net/http"
)

// EditRequest has the new text of a stored message.
type EditRequest struct {
	Payload    *string `json:"payload,omitzero"`     // text
	PayloadB64 *string `json:"payload_b64,omitzero"` // in place of payload, for bytes
	// the version of the message as you have read it; if its text has changed since, the edit gets 409
	IfVersion *uint64 `json:"if_version,omitzero,string"`
}

// AppendRequest has a piece of a message that was sent open.
type AppendRequest struct {
	// bytes of the message before this piece, in UTF-8. What the message has already must be the same.
	// Only a stop has no offset: it has nothing but "end"
	Offset     *uint32 `json:"offset"`
	Payload    *string `json:"payload,omitzero"`     // text; without any, the call only keeps the message open, or ends it
	PayloadB64 *string `json:"payload_b64,omitzero"` // in place of payload, for bytes
	End        bool    `json:"end,omitzero"`         // this is the last piece

	Author     string `json:"author,omitempty"`    // with which an exclusive message was won
	Incomplete bool   `json:"incomplete,omitzero"` // with end: the author has failed
	Data       JSON   `json:"data,omitzero"`       // with end: replaces the message's data
}

// DataRequest has the new data of a stored message.
type DataRequest struct {
	Data   JSON   `json:"data"`             // any JSON of up to 4096 bytes; null removes it
	Author string `json:"author,omitempty"` // needed while an exclusive message is open
}

// Piece is a part of a message that was sent open.
type Piece struct {
	Offset  uint32 // bytes of the message before it
	Payload []byte // may be empty
	End     bool   // it is the last one

	Author     string // see SendRequest.Author
	Incomplete bool   // with End: the author has failed
	Data       JSON   // with End: replaces the message's data, unless it is empty
}

// messagePath returns the path of a message, or of something below it.
func (of ConversationRef) messagePath(seq uint64, below string) string {
	return withQuery(of.path(fmt.Sprintf("/%d%s", seq, below)), "tenant", of.Tenant)
}

// Edit replaces the payload of a message that the user has sent. The former one is deleted.
func (c *Client) Edit(ctx context.Context, of ConversationRef, seq uint64, payload []byte) error {
	return c.edit(ctx, of, seq, EditRequest{}, payload)
}

// EditIf is Edit for a message that still has the text of a StoredMessage.Version. Otherwise the error has
// StatusVersionMismatch.
func (c *Client) EditIf(ctx context.Context, of ConversationRef, seq, version uint64, payload []byte) error {
	return c.edit(ctx, of, seq, EditRequest{IfVersion: &version}, payload)
}

func (c *Client) edit(ctx context.Context, of ConversationRef, seq uint64, q EditRequest, payload []byte) error {
	q.Payload, q.PayloadB64 = textOrBase64(payload)
	return c.do(ctx, call{method: http.MethodPut, path: of.messagePath(seq, ""), in: q})
}

// Append adds a piece to an open message of the user. Calls may be retried, and may run at the same time.
func (c *Client) Append(ctx context.Context, of ConversationRef, seq uint64, p Piece) error {
	q := AppendRequest{Offset: &p.Offset, End: p.End, Author: p.Author, Incomplete: p.Incomplete, Data: p.Data}
	q.Payload, q.PayloadB64 = textOrBase64(p.Payload)
	return c.do(ctx, call{method: http.MethodPost, path: of.messagePath(seq, "/append"), in: q, ordered: p.Data != ""})
}

// Stop ends an open message with its text so far. The user is its sender, or a reader whom
// SendRequest.StoppableBy allows. A message that has ended stays as it is.
func (c *Client) Stop(ctx context.Context, of ConversationRef, seq uint64) error {
	return c.do(ctx, call{method: http.MethodPost, path: of.messagePath(seq, "/append"), in: AppendRequest{End: true}})
}

// SetData replaces the data of a message that the user has sent.
func (c *Client) SetData(ctx context.Context, of ConversationRef, seq uint64, q DataRequest) error {
	return c.do(ctx, call{method: http.MethodPut, path: of.messagePath(seq, "/data"), in: q})
}
