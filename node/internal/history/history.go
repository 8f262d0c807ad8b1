// Package history stores conversations, so that nothing said to somebody who is away is lost.
//
// A conversation is what two users say to each other, or what is said in a group. Its messages are
// numbered: see Seq. All changes of the store together are numbered, too: see At. A client that
// comes back names the last change that it saw, and gets the later ones.
//
// This package is the contract of the store: its types, its rules (Draft) and its interfaces. The
// packages embedded and postgres implement it, and it imports neither.
//
// The public package imroute/node/history has aliases of most types here. A new method would become
// public with its type, so helpers are functions.
package history

import (
	"context"
	"errors"
	"slices"
	"time"

	"imroute/mesh/wire"
)

// At numbers the changes of the whole store, and Seq the messages of one conversation. Both count
// without gaps within a Life of the store, and jump between two. So no number comes twice after a
// restore or a recovery.
type (
	At  uint64
	Seq uint64
)

// Count returns the lower 48 bits. They count the messages until the numbers first jump.
func (s Seq) Count() uint64 { return wire.Epoch(s).Counter() }

// Address names a conversation as one of its users sees it: by the other user, or by the group.
type Address struct {
	Kind wire.Kind `cbor:"1,keyasint,omitempty"` // ToClient or ToGroup
	Name string    `cbor:"2,keyasint"`
}

// AddressOf returns the conversation that a message of this kind belongs to. A message to a user is
// in the same one as a message to a client.
func AddressOf(kind wire.Kind, to string) Address {
	if kind == wire.ToUser {
		kind = wire.ToClient
	}
	return Address{kind, to}
}

// Ref names a message of a conversation.
type Ref = wire.Ref

// Op is something that a user wants of a conversation. A change is an Op that took effect.
type Op struct {
	Kind   Kind
	Tenant string
	From   string  // the client that wants it; a client counts as its user
	To     Address // the conversation as From sees it

	// A sender numbers its messages, in whichever conversation, and the numbers rise. So a repeated
	// message is recognised. Sender is the instance of a program, see wire.Sender.
	Sender, ID uint64

	Seq     Seq   // a message of the conversation; for other ops, see upkeep.go
	Refs    []Ref // the messages that this one passes on
	Payload []byte

	// Withheld keeps a message, its recall or a read mark from the other user of a direct
	// conversation, because of a block. It belongs to format 3.
	Withheld bool

	// HasProps says that Payload begins with the properties of a direct message from an MQTT client.
	// Read such a message with Content. It belongs to format 4.
	HasProps bool
}

// Change is an Op that took effect.
type Change struct {
	At   At
	Time time.Time // when the writer got the Op, in milliseconds
	Gone bool      // the message was recalled: its payload is gone
	Op             // for a message, Seq is its own number

	before At // the sender's message before this one, or the change of a membership before this one
}

// Answer says what became of an Op.
type Answer struct {
	// Stored, Joined, Left, or OK for the other kinds. OutOfOrder: a later message of the sender is
	// stored already. Gone: there is no such message any more. Forbidden: it is not for this user.
	// BadRequest: the id names another message, or the kind is unknown.
	Code wire.Code `cbor:"1,keyasint"`
	// Of the message; a repeated one has its first number.
	Seq Seq `cbor:"2,keyasint,omitempty"`
	At  At  `cbor:"3,keyasint,omitempty"` // of the change; 0: nothing had to change
}

// Question asks about the conversations of a user.
type Question struct {
	Tenant string `cbor:"1,keyasint,omitempty"`
	User   string `cbor:"2,keyasint"`

	// With names one conversation. The answer has up to Limit of its messages before Before, or
	// from After on. Without With, the answer has the head of every conversation that changed after
	// Since, and up to Limit messages of each.
	With   Address `cbor:"3,keyasint,omitzero"`
	Before Seq     `cbor:"4,keyasint,omitempty"` // 0: the end
	After  Seq     `cbor:"5,keyasint,omitempty"`
	Since  At      `cbor:"6,keyasint,omitempty"`
	Limit  int     `cbor:"7,keyasint,omitempty"`
	// Limit applies only to changes up to Whole. No later change is left out. 0: Limit applies to
	// all changes.
	Whole At `cbor:"11,keyasint,omitempty"`

	// Refs asks for the messages that message Refs of With passes on.
	Refs Seq `cbor:"8,keyasint,omitempty"`
	// Members asks who is in the group With. The user need not be a member.
	Members bool `cbor:"9,keyasint,omitempty"`
	// Groups asks for the names of the user's groups, too.
	Groups bool `cbor:"10,keyasint,omitempty"`
	// Rules asks for all rules. Each is a Change whose Op would set it.
	Rules bool `cbor:"12,keyasint,omitempty"`
	// Forward asks for the first messages behind After, also if that is 0.
	Forward bool `cbor:"13,keyasint,omitempty"`
	// Written asks for the groups in which the user has written. With a group in With, it asks for
	// the user's messages there that are not recalled, also if the user has left. It serves to
	// delete a user's data: clients must not set it.
	Written bool `cbor:"14,keyasint,omitempty"`
	// Most bounds the heads in the reply, or the members of a group; 0: no limit. Limit must be 0.
	Most int `cbor:"15,keyasint,omitempty"`

	// List asks for a page of the user's conversations in the falling order of Head.At: Most of those
	// below Until, or of all if that is 0. With With, the page has only that conversation.
	// Reply.Changes has their last messages in the same order, and Reply.More says that another page
	// follows. Direct conversations without a message are left out.
	List  bool `cbor:"50,keyasint,omitempty"`
	Until At   `cbor:"51,keyasint,omitempty"`

	// Device asks for all that a device with the position Since must learn: see Answer. Begun is
	// where a new device began, for which earlier leaves and deletions mean nothing.
	Device bool `cbor:"20,keyasint,omitempty"`
	Begun  At   `cbor:"21,keyasint,omitempty"`
	// Past asks for the user's spans, and for the deletions after Since. Unless Limit is 0, it also
	// asks for the later recalls, and the later messages of the spans.
	Past bool `cbor:"22,keyasint,omitempty"`
	// Former asks for messages of the group With between After and Before, whether or not the user
	// is a member. It serves to read a Span: clients must not set it.
	Former bool `cbor:"23,keyasint,omitempty"`
	// Usage asks what each tenant has stored, and for the quotas.
	Usage bool `cbor:"24,keyasint,omitempty"`

	// Feed asks for up to Limit changes after Since, in all conversations of Tenant or of AllTenants.
	// Reply.At is where to continue. Clients must not set it.
	Feed       bool `cbor:"60,keyasint,omitempty"`
	AllTenants bool `cbor:"61,keyasint,omitempty"`
	// Tops asks only for To and Seq of the user's heads, and counts messages that are withheld from
	// the user. It serves to delete a user's data: clients must not set it.
	Tops bool `cbor:"40,keyasint,omitempty"`
}

// NotBegun is the Begun of a device that has nothing yet.
const NotBegun = ^At(0)

// Reply answers a Question.
type Reply struct {
	Heads   []Head
	Changes []Change // in their order
	// At is the last change that the reply takes into account.
	At At
	// More says that changes up to At fill the reply: ask again with At as Since.
	More    bool
	Members []string // users, or groups
	// Void says that Since is no number of this store: it is from a life that the store lacks.
	Void bool `cbor:",omitempty"`
	// Expired says that the feed cannot continue at Since: all changes up to this one are deleted.
	Expired At `cbor:",omitempty"`

	Spans     []Span     `cbor:",omitempty"`
	Deletions []Deletion `cbor:",omitempty"`
	// Life is where the present life of the embedded store began. Only replies to Rules have it.
	Life At `cbor:",omitempty"`
	// Usage is sorted by tenant.
	Usage []Usage `cbor:",omitempty"`
}

// NoteFirst sets each head's First from r.Changes, as user sees them.
func (r *Reply) NoteFirst(user string) {
	first := map[Address]Seq{}
	for i := range slices.Backward(r.Changes) {
		if c := &r.Changes[i]; c.Kind == Send {
			first[c.Seen(user)] = c.Seq
		}
	}
	for i := range r.Heads {
		r.Heads[i].First = first[r.Heads[i].To]
	}
}

// Head is the state of a conversation for one user.
type Head struct {
	To   Address `cbor:"1,keyasint"`
	Seq  Seq     `cbor:"2,keyasint"`           // of the last message
	Read Seq     `cbor:"3,keyasint,omitempty"` // the user has read up to here
	Seen Seq     `cbor:"4,keyasint,omitempty"` // the other user has read up to here
	// Messages of others behind Read; at most MaxUnread.
	Unread int `cbor:"5,keyasint,omitempty"`
	// First is the first message in the same reply; earlier ones were cut by the limit. 0: none.
	First Seq `cbor:"6,keyasint,omitempty"`
	// Left says that the user left the group after Question.Since. Only To is set then.
	Left bool `cbor:"7,keyasint,omitempty"`
	// At orders a list: that of the last message, or without one of the last change of the membership.
	// Only replies to Question.List have it.
	At At `cbor:"20,keyasint,omitempty"`
}

// Limits of a Reply.
const (
	MaxUnread = 1000
	MaxPage   = 1000    // messages
	MaxReply  = 1 << 20 // bytes; one message may exceed it
	// Forwarded messages end after this many bytes, so that they fit an answer between nodes.
	MaxPassedOn = 2 << 20
)

// Limits of the work in one call of a Store.
const (
	MaxFeed     = 512  // changes that Feed returns
	MaxOutdated = 1000 // conversations that Outdated looks at
)

// Store is where conversations are stored. Its methods are safe for concurrent use.
type Store interface {
	// Append applies ops in their order, all or none, and calls done once. It returns once its
	// place behind earlier calls is certain. After an error the ops may still take effect, unless
	// the error is ErrNotWriter. Repeating them is harmless.
	Append(ops []Op, done func([]Answer, error))
	// Ask answers a question. The reply contains every change up to known, at least.
	Ask(ctx context.Context, q Question, known At) (Reply, error)
	// Feed returns changes of all conversations in their order, beginning behind after. It returns
	// none if after is Last. Changes of Kind 0 are deleted ones. The caller must not change the
	// payloads.
	Feed(ctx context.Context, after At) ([]Change, error)
	// Last returns the last change.
	Last() At
	// Outdated returns ops that delete what the rules no longer keep. It looks at some
	// conversations behind from, which is empty at first. next is empty after the last one.
	Outdated(ctx context.Context, now time.Time, from []byte) (ops []Op, next []byte, err error)
	// Pushed returns the last change that needs no more events of the webhook. If no op has
	// said so yet, that is the last change before since.
	Pushed(ctx context.Context, since time.Time) (At, error)
}

// Errors of a Store.
var (
	ErrNotWriter = errors.New("another node writes to the stored conversations")
	ErrBehind    = errors.New("this copy of the stored conversations lags behind")
)

// UserOf returns the user of a client.
func UserOf(client string) string { return wire.ClientID{ID: client}.User() }

// Seen returns the address of the change's conversation for one of its users.
func (o *Op) Seen(by string) Address {
	if o.To.Kind == wire.ToClient && o.To.Name == by {
		return Address{Name: UserOf(o.From)}
	}
	return o.To
}
