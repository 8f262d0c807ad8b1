package store

import (
	"errors"
	"fmt"
	"math"

	"imroute/mesh/wire"
	"imroute/node/admin"
)

// Traits are what is true of all ops of a Kind. kinds.go has the table.
type Traits struct {
	// Who may make it.
	Maker   Maker
	Frame   wire.Type                 // with which a client asks for it; 0: there is none
	build   func(*Op, *wire.Frame)    // completes the op of such a frame, see OpOfFrame; may be nil
	explain func(Kind, Answer) string // says why it was refused; may be nil
	In      Scope
	Blocks  Blocks
	check   func(*Op) error // what else Op.Check asks; may be nil

	// What it needs of the store.
	Format uint8 // the oldest one that has the kind
	Space  Space
	Bulk   bool // it may delete any number of rows

	// Its rows. An op in a conversation has the first three functions.
	need     func(txnRules, *Op)            // names the rows that rule reads
	rule     func(txnRules, *Op) Answer     // changes them in memory, and may make a change
	write    func(Rows, *Change, int) error // has the store write the rows of that change
	maintain func(Upkeep, *Op) error        // has the store do what is no change

	// What it overwrites, so that a repeat could undo a later op. See stamps.go.
	targets func(*Op) []string // nil: nothing
	omit    func(*Op, string)  // takes one target out of an op that has several

	// Who hears of it. A Transient change has a number and no row, so only the store's Tail has it. Whoever finds a gap in the
	// numbers must read the rows that the change stood for.
	Transient bool
	Audience  Audience
	Revises   bool // it changes message Seq, and is for those who may read that
	Removes   Removal
	fillFrame func(*wire.Frame, *Change)   // fills in the frame for clients
	InFeed    string                       // its type in the feed for back ends
	describe  func(*admin.Change, *Change) // completes its entry there; may be nil
}

// Maker says who may make an op. The Txn checks Member, Author and Reader. No client's frame becomes an op
// of an Operator or a Node.
type Maker uint8

const (
	AnyUser  Maker = iota + 1 // a client, or a back end in a user's name
	Member                    // a user of the conversation
	Author                    // the user who sent message Seq, also after leaving the group
	Reader                    // a user who can read message Seq
	Operator                  // the admin API, and the rules that were set through it
	Node                      // the cluster itself
)

// Scope says what the To of an op may name.
type Scope uint8

const (
	NoConversation Scope = iota
	AnyConversation
	OnlyGroups
)

// Blocks says which blocks between the users of a direct conversation make an op Withheld.
type Blocks uint8

const (
	NoBlock         Blocks = iota
	RecipientsBlock        // the other user blocks the maker
	EitherBlock            // or the maker blocks the other user, and so seems to be away
)

// Space says whether an op counts against quotas, and what a full store does with it.
type Space uint8

const (
	NeedsNoSpace     Space = iota
	NeedsSpace             // it is answered wire.Full
	MQTTStateDecides       // see WithoutSpace
)

// Audience says which sessions get a change. In a direct conversation, all but OwnDevices include the
// sessions of both users that use sync.
type Audience uint8

const (
	Unheard    Audience = iota
	Recipients          // the members of the group, or the other user; also sessions without sync
	Holders             // the members of the group, and former ones who may have the message
	Parties             // in a group, only the maker's sessions
	Readers             // the members of the group
	OwnDevices          // only the maker's sessions, also in a direct conversation
)

// Removal says which texts a change takes away.
type Removal uint8

const (
	NoMessage       Removal = iota
	OneMessage              // message Seq
	EarlierMessages         // all messages up to Seq
	FormerText              // message Seq has the change's payload instead
)

// Formats name the ops and rows that a store may have. Nodes of two releases share a store during a
// rolling upgrade, so it keeps its format until an op of a later one comes.
const (
	Format2 = 2 // the first one with conversations
	Format3 = 3 // from raftfsm.RevisionFeatureLevel on; the writer appends an Upgrade then
	// Format4 begins with the first Command or message with HasProps, from raftfsm.FilterFeatureLevel
	// on. It changes no existing row, so it needs no Upgrade.
	Format4 = 4
	// Format5 begins with the first Decisions, from raftfsm.SizeFeatureLevel on. The MQTT state's rows and
	// commands have more fields in it.
	Format5 = 5
	// Format6 begins with the first op that writes an Attribute, from raftfsm.ChatFeatureLevel on. It changes
	// no existing row.
	Format6 = 6
	// Format7 begins with the first op that has terms or is of a later kind, from
	// raftfsm.DeliveryFeatureLevel on. It adds attributes and fields of attributes, and changes no existing row.
	Format7 = 7
	// Format8 begins with the first Prune, from raftfsm.ClockFeatureLevel on. It changes no row.
	Format8 = 8
	// Format9 begins with the first op that is Uninvited or SelfMade, from raftfsm.ProtectionFeatureLevel on. It changes
	// no existing row.
	Format9 = 9
	// Format10 begins with the first op for the rows of an id, or with a Trace, from raftfsm.ProtectionFeatureLevel on. It adds attributes,
	// and changes no existing row.
	Format10 = 10
	// Format11 begins with the first op of a later kind or with later terms, from raftfsm.ProgramFeatureLevel on. It adds attributes, and
	// changes no existing row.
	Format11 = 11

	NewestFormat = Format11
)

// FormatOf returns the oldest format that has all of these ops.
func FormatOf(ops []Op) uint8 {
	format := uint8(Format2)
	for i := range ops {
		o := &ops[i]
		format = max(format, kinds[o.Kind].Format)
		if o.Withheld {
			format = max(format, Format3)
		}
		if o.HasProps {
			format = max(format, Format4)
		}
		if o.Streamed || o.Imported {
			format = max(format, Format6)
		}
		if hasTerms(o) {
			format = max(format, Format7)
		}
		if o.Uninvited || o.SelfMade {
			format = max(format, Format9)
		}
		if o.Scheduling != nil || o.Trace != "" {
			format = max(format, Format10)
		}
		if o.JobKey != nil || o.Queueing != nil || o.FormerMarks || o.Scheduling != nil && o.Scheduling.ByJoinHook {
			format = max(format, Format11)
		}
	}
	return format
}

// Check tells what is wrong with an Op. Append takes checked ops only.
func (o *Op) Check() error {
	in := kinds[o.Kind].In
	switch {
	case !Known(o.Kind):
		return fmt.Errorf("the kind of op %d is unknown", o.Kind)
	case in != NoConversation:
		return o.checkConversation(in)
	case max(len(o.Tenant), len(o.From), len(o.To.Name)) > math.MaxUint8: // their lengths are stored in one byte
		return fmt.Errorf("a name has more than %d bytes", math.MaxUint8)
	}
	return nil
}

func (o *Op) checkConversation(in Scope) error {
	switch {
	case o.To.Kind != wire.ToClient && o.To.Kind != wire.ToGroup:
		return fmt.Errorf("kind is %s: only messages to a user or a group can be stored", o.To.Kind)
	case o.To.Kind == wire.ToClient && UserOf(o.To.Name) != o.To.Name:
		return fmt.Errorf("%q names a device: a stored message goes to the user, and so to all devices", o.To.Name)
	case in == OnlyGroups && o.To.Kind != wire.ToGroup:
		return errors.New("only groups have members")
	}
	if err := (wire.ClientID{Tenant: o.Tenant, ID: o.From}).Validate(); err != nil {
		return err
	}
	if check := kinds[o.Kind].check; check != nil {
		if err := check(o); err != nil {
			return err
		}
	}
	if err := checkParts(o); err != nil {
		return err
	}
	for _, r := range o.Refs {
		if err := (&Op{Kind: Send, From: "x", To: Address{r.Kind, r.To}}).Check(); err != nil {
			return fmt.Errorf("refs: %w", err)
		}
	}
	return errors.Join(wire.CheckRefs(o.Refs), o.To.Kind.ValidateTo(o.To.Name))
}
