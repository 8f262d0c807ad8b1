package admin

import (
	"context"
	"time"

	"imroute/mesh/wire"
)

// MaxChangeWait is the longest time for which a request waits for a change.
const MaxChangeWait = time.Minute

// ChangeQuery asks for the stored changes after a position.
type ChangeQuery struct {
	Since  uint64        // Next of the page before; 0: from the oldest change that is left
	Now    bool          // in place of Since: from the present on
	Tenant *string       // nil: every tenant that the caller may see
	Limit  int           // at most MaxPage; 0: DefaultPage
	Wait   time.Duration // for a change, if there is none; at most MaxChangeWait
}

// ChangePage is a part of the feed of stored changes, in their order.
type ChangePage struct {
	Changes []Change `json:"changes"`
	// pass it as since in the next request, once the changes are processed
	Next uint64 `json:"next,string"`
	More bool   `json:"more"` // the next request need not wait; this page may be empty nevertheless
}

// Types of a Change. More may be added.
const (
	ChangeMessage = "message" // From has sent message Seq
	ChangeRecall  = "recall"  // message Seq has lost its payload
	ChangeRead    = "read"    // From has read everything up to message Seq
	ChangeJoin    = "join"    // From has become a persistent member of the group
	ChangeLeave   = "leave"   // From is no longer one
	ChangeDelete  = "delete"  // the messages up to Seq were deleted
	// ChangeErase says that the user From was deleted. A direct conversation has lost its messages up
	// to Seq.
	ChangeErase   = "erase"
	ChangeEdit    = "edit"    // message Seq has this payload now
	ChangeReact   = "react"   // From has set Key on message Seq
	ChangeUnreact = "unreact" // From has removed it
	ChangeEnd     = "end"     // message Seq, which was sent open, is complete and has this payload
	ChangeRoom    = "room"    // the group has this Data and History now
	// ChangeRoomDeleted says that the group was deleted. Its leaves and the deletion of its messages come before.
	ChangeRoomDeleted = "room_deleted"
	// ChangePrefer says that the user of From has these Muted and OwnData for the conversation now.
	ChangePrefer = "prefer"
	// ChangeGap comes only by webhook: changes before At are missing, or earlier ones are void.
	ChangeGap = "gap"
)

// Change is something that happened in a stored conversation.
type Change struct {
	At uint64 `json:"at,string"` // number among all changes; it rises, with gaps
	// message, recall, edit, react, unreact, data, end, stalled, restart,
	// prefer, read, join, leave, room, room_deleted, delete (all messages up to seq), or erase
	// (the user in from was deleted, and with them the messages of a direct conversation up to seq). Ignore other types.
	Type   string    `json:"type"`
	Time   time.Time `json:"time"`
	Tenant string    `json:"tenant"`
	Kind   wire.Kind `json:"kind"` // user or group
	To     string    `json:"to"`   // the other user, or the group
	// the client or user that made the change; of a delete: a user of a direct conversation
	From       string       `json:"from,omitempty"`
	Seq        uint64       `json:"seq,omitzero,string"`  // number of the message in its conversation
	ID         string       `json:"id,omitempty"`         // of a message, as recipients see it
	Payload    *string      `json:"payload,omitzero"`     // text
	PayloadB64 *string      `json:"payload_b64,omitzero"` // in place of payload, if that is no text
	Recalled   bool         `json:"recalled,omitzero"`    // the message has been recalled since, and has no payload
	Refs       []MessageRef `json:"refs,omitempty"`       // messages that this one forwards

	Key   string  `json:"key,omitempty"`  // of a reaction
	Count *uint32 `json:"count,omitzero"` // users who have set the key after this change

	History string `json:"history,omitempty"` // of a room: joined or all
	Data    JSON   `json:"data,omitzero"`     // of a room or a message

	Open       bool `json:"open,omitzero"`       // the message was sent open: an end follows with its whole text
	Incomplete bool `json:"incomplete,omitzero"` // of an end: the author fell silent or failed

	Imported bool   `json:"imported,omitzero"`  // the message was imported, and time is its original one
	Muted    *bool  `json:"muted,omitzero"`     // of a prefer
	OwnData  string `json:"own_data,omitempty"` // of a prefer

	Stopped bool `json:"stopped,omitzero"` // of an end: the message was stopped
}

// Changes returns the stored changes after a position. An error with StatusPositionVoid or
// StatusPositionExpired means that the feed cannot continue there.
//
// A call may return without a change before q.Wait is over, so that it can move on to another node.
func (c *Client) Changes(ctx context.Context, q ChangeQuery) (ChangePage, error) {
	var since any = q.Since
	if q.Now {
		since = "now"
	}
	if _, ok := ctx.Deadline(); !ok && q.Wait > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, q.Wait*time.Duration(len(c.bases))+c.cfg.Timeout)
		defer cancel()
	}
	return get[ChangePage](ctx, c, "/v1/changes", "since", since, "tenant", q.Tenant, "limit", q.Limit, "wait", q.Wait)
}
