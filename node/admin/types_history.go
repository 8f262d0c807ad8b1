package admin

import (
	"time"

	"imroute/mesh/wire"
)

// ConversationRef names a stored conversation as one of its users sees it.
type ConversationRef struct {
	Tenant, User string
	Kind         wire.Kind // ToUser or ToGroup
	With         string    // the other user, or the group
}

// ConversationList is what changed for a user.
type ConversationList struct {
	User          string         `json:"user"`
	Tenant        string         `json:"tenant"`
	Conversations []Conversation `json:"conversations"`
	// pass it as since, to receive only later changes
	At uint64 `json:"at,string"`
	// since is void, because the store was wiped, restored or recovered: ask again without it
	Reset bool `json:"reset,omitzero"`
}

// Conversation is the state of a stored conversation for one of its users.
type Conversation struct {
	Kind   wire.Kind `json:"kind"`          // user or group
	With   string    `json:"with"`          // the other user, or the group
	Last   uint64    `json:"last,string"`   // number of the last message
	Read   uint64    `json:"read,string"`   // the user has read up to here
	Seen   uint64    `json:"seen,string"`   // the other user has read up to here
	Unread uint32    `json:"unread"`        // messages of others after read; at most 1000
	Data   JSON      `json:"data,omitzero"` // of a group: the application's, such as a title and a picture
	// with since: the user has left this group, and the numbers are 0
	Left bool `json:"left,omitzero"`
	// with since: the messages up to this number were deleted meanwhile
	Deleted uint64 `json:"deleted,string,omitzero"`
	// with since: one of the two users was deleted, so remove the conversation from lists
	Erased bool `json:"erased,omitzero"`

	Muted   bool   `json:"muted,omitzero"`     // the user gets no pushes for it
	OwnData string `json:"own_data,omitempty"` // the user's own data for it
}

// MessageQuery asks for messages of one conversation.
type MessageQuery struct {
	Before  uint64 // the last messages before this number; 0: before the end
	After   uint64 // or the first messages after this number
	Limit   int    // 1 to MaxPage
	Forward bool   // an After of 0 is the beginning
	RefsOf  uint64 // the messages that this one forwards, in place of a page
	Former  bool   // of a group: the messages from the user's memberships that have ended
}

// MessagePage is a part of a conversation, in the order of its messages.
type MessagePage struct {
	User     string          `json:"user"`
	Tenant   string          `json:"tenant"`
	Kind     wire.Kind       `json:"kind"`
	With     string          `json:"with"`
	Messages []StoredMessage `json:"messages"`
}

// StoredMessage is a message of a conversation.
type StoredMessage struct {
	Seq        uint64       `json:"seq,string"` // in the conversation: 1, 2, 3 and so on
	At         uint64       `json:"at,string"`  // among all changes
	Time       time.Time    `json:"time"`
	From       string       `json:"from"`                 // client id of the sender
	Payload    *string      `json:"payload,omitzero"`     // text
	PayloadB64 *string      `json:"payload_b64,omitzero"` // in place of payload, if that is no text
	Recalled   bool         `json:"recalled"`             // the payload is gone
	Refs       []MessageRef `json:"refs,omitempty"`       // messages that this one forwards

	Version uint64 `json:"version,string,omitzero"` // the last change that it includes, for the if_version of an edit

	Edited     time.Time  `json:"edited,omitzero"`     // when its author last replaced the payload
	Open       bool       `json:"open,omitzero"`       // it is being streamed, and has the text so far
	Incomplete bool       `json:"incomplete,omitzero"` // it was ended because its author fell silent or failed
	Reactions  []Reaction `json:"reactions,omitempty"` // sorted by key
	Imported   bool       `json:"imported,omitzero"`   // it was sent in another system, at this time
	Stopped    bool       `json:"stopped,omitzero"`    // it was ended by a stop
	Data       JSON       `json:"data,omitzero"`       // what its author has stored beside the payload
}

// MessageRef names a stored message as its reader sees the conversation.
type MessageRef struct {
	Kind wire.Kind `json:"kind"`
	With string    `json:"with"`
	Seq  uint64    `json:"seq,string"`
}

// UserForgotten reports what a deletion did.
type UserForgotten struct {
	User     string `json:"user"`
	Tenant   string `json:"tenant"`
	Direct   uint32 `json:"direct"`   // direct conversations whose messages were deleted
	Groups   uint32 `json:"groups"`   // groups that the user left
	Recalled uint32 `json:"recalled"` // messages of the user in all groups
}
