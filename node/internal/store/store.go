// Package store stores conversations, so that nothing said to somebody who is away is lost.
//
// A conversation is what two users say to each other, or what is said in a group. Its messages are
// numbered: see Seq. All changes of the store together are numbered, too: see At. A client that
// comes back names the last change that it saw, and gets the later ones.
//
// This package is the contract of the store: the table of kinds (kinds.go), the rules (Txn), the
// queries, and the interfaces Driver and Storage. The packages embedded and postgres implement it, and
// it imports neither.
package store

import (
	"errors"
	"slices"
	"time"

	"imroute/mesh/wire"
)

// At numbers the changes of the whole store, and Seq the messages of one conversation. Both count
// without gaps within a Timeline of the store, and jump between two. So no number comes twice after a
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

	// Streamed says that a message was sent open, and stays set after its end. It belongs to format 6.
	Streamed bool

	// Imported says that a message was sent in another system, see import.go. It causes no push, and is
	// never unread. It belongs to format 6.
	Imported bool

	// Uninvited is wire.Forward.Uninvited for a message, and for the changes of its text. It belongs to format 9.
	Uninvited bool
	// Relay is wire.Forward.Relay, and comes only with Uninvited.
	Relay uint64

	// Trace is the sender's trace context, which a message keeps until its author is deleted. It belongs to format 10.
	Trace string

	// SelfMade says that a Join is the user's own, see self_made.go. It belongs to format 9, and no change has it.
	SelfMade bool

	// The following fields belong to format 7, see terms.go. Of these, a change has only Data.

	Exclusive   bool   // an open message takes pieces only from its Author
	Strict      bool   // a piece that overlaps the stored text is answered Overlaps
	Failed      bool   // an End leaves the message incomplete
	Screened    bool   // an Append has passed the message hook; a Stop names the text that has, see Unreviewed
	MostOpen    uint32 // limits the open messages of the user; 0: no limit
	Author      uint64 // names one attempt to write a streamed message
	StoppableBy string // the reader who may stop an open message, or "*" for all
	Data        string // the application's JSON beside a message

	Stamp     wire.Stamp // lets the op take effect once, see stamps.go
	IfVersion At         // an Edit needs the text as it was after this change; 0: any

	// Scheduling is set in the ops of schedule.go, and in the Send of a message that is due. It belongs to format 10, and
	// of the changes only a Queued has it.
	Scheduling *Scheduling

	// The following fields belong to format 11, and no change has them.

	JobKey *JobKey // a Send or a Schedule follows the rule of job_keys.go
	// Queueing is set in the ops of a direct conversation that may concern a job: see queue.go. A Queued keeps its Key.
	Queueing *Queueing
	Parts    int // of a Commit: see commit_parts.go
	// FormerMarks lets a Leave note that the membership was self-made, and a DeleteLastSeen delete all such notes.
	FormerMarks bool
}

// Change is an Op that took effect.
type Change struct {
	At   At
	Time time.Time // when the writer got the Op, in milliseconds
	Gone bool      // the message was recalled: its payload is gone
	Op             // for a message, Seq is its own number

	// State is nil unless this is a message that was revised, in a reply for users. See complete.go.
	State *State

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

// Reply answers a Query.
type Reply struct {
	Heads   []Head
	Changes []Change // in their order
	// At is the last change that the reply takes into account.
	At At
	// More says that changes up to At fill the reply: ask again with At as Since.
	More    bool
	Members []string // users, or groups
	// Void says that Since is no number of this store: it is from a timeline that the store lacks.
	Void bool `cbor:",omitempty"`
	// Expired says that the feed cannot continue at Since: all changes up to this one are deleted.
	Expired At `cbor:",omitempty"`

	Spans     []Span     `cbor:",omitempty"`
	Deletions []Deletion `cbor:",omitempty"`
	// Timeline is where the present timeline of the embedded store began. Only replies to a RulesQuery have it.
	Timeline At `cbor:"Life,omitempty"`
	// Usage is sorted by tenant.
	Usage []Usage `cbor:",omitempty"`
	// Memberships has Group and Joined of each of the user's groups, sorted.
	Memberships []Span      `cbor:",omitempty"`
	Roster      []RosterRow `cbor:",omitempty"`
	Rooms       []RoomRow   `cbor:",omitempty"`
	// SelfMade has the groups in which the user's membership is self-made, if a SyncQuery asks for them.
	SelfMade []string `cbor:",omitempty"`
	// Total is the number of all members, if a RosterQuery asks for it.
	Total int `cbor:",omitempty"`
	// PageSizes divides the Changes into the pages of a PagesQuery.
	PageSizes []int `cbor:",omitempty"`
	// Attributes has those of each range of an AttributesQuery.
	Attributes [][]Attribute `cbor:"Notes,omitempty"`
	// Backlog names further changes that belong to the reply, as far as they are not above At. See Replay.
	Backlog []byte `cbor:",omitempty"`
}

// SetFirst sets each head's First from r.Changes, as user sees them.
func (r *Reply) SetFirst(user string) {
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
	// First is the first message in the reply or its backlog; earlier ones were cut by the limit. 0: none.
	First Seq `cbor:"6,keyasint,omitempty"`
	// Left says that the user left the group after SyncQuery.Since. Only To is set then.
	Left bool `cbor:"7,keyasint,omitempty"`
	// At orders a list: that of the last message, or without one of the last change of the membership.
	// Only replies to a ListQuery have it.
	At At `cbor:"20,keyasint,omitempty"`
	// Room is set by DescribeHeads.
	Room RoomState `cbor:"21,keyasint,omitzero"`

	// The user's preferences, and their last change. See DescribeHeads and SyncQuery.Muted.
	Muted   bool   `cbor:"30,keyasint,omitempty"`
	OwnData string `cbor:"31,keyasint,omitempty"`
	OwnAt   At     `cbor:"32,keyasint,omitempty"`
}

// Limits of a Reply.
const (
	MaxUnread = 1000
	MaxPage   = 1000    // messages
	MaxReply  = 1 << 20 // bytes; one message may exceed it
	// Forwarded messages end after this many bytes, so that they fit an answer between nodes.
	MaxPassedOn = 2 << 20
)

// Limits of the work in one call of a Storage.
const (
	MaxFeed     = 512  // changes that Feed returns
	MaxOutdated = 1000 // conversations that Outdated looks at
)

// Errors of a Storage.
var (
	ErrNotWriter = errors.New("another node writes to the stored conversations")
	ErrBehind    = errors.New("this replica of the stored conversations lags behind")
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
