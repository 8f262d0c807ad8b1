package handover

import (
	"errors"
	"time"

	"imroute/mesh/wire"
)

// StateStep says what a StateCall asks for. The numbers travel between guests and nodes.
type StateStep uint8

const (
	LoadState StateStep = 1 // give the state a new version, and return both
	FindReply StateStep = 2 // return the reply that was committed for Message
	SaveState StateStep = 3 // replace the state; with Message, also record that it is done
	// SaveAndSend is SaveState with Messages. A node that would drop them does not know this step.
	SaveAndSend StateStep = 4
	// CheckState follows each further login of an id that has loaded its state. It tells the node of that state, as a load does,
	// and returns its present version, or 0 if it is empty. It takes Epoch and Replaces.
	CheckState StateStep = 5
	// SaveShared is SaveAndSend with Earlier. A node that would drop these does not know this step.
	SaveShared StateStep = 6
)

// StateCall is what a Go program asks its node about the state of an id. node/hold/DESIGN.md has the rules.
type StateCall struct {
	Step  StateStep  `cbor:"1,keyasint"`
	ID    string     `cbor:"2,keyasint"`
	Epoch wire.Epoch `cbor:"3,keyasint,omitempty"` // of the session that loads or sends

	// A save needs the state to have Version, and gives it the random version Next. So it may be repeated.
	Version uint64 `cbor:"4,keyasint,omitempty"`
	Next    uint64 `cbor:"5,keyasint,omitempty"`
	Value   []byte `cbor:"6,keyasint,omitempty"`
	// Replaces is the length of the value that has Version. It tells the store how much work the save is.
	Replaces int `cbor:"9,keyasint,omitempty"`

	Message *MessageName `cbor:"7,keyasint,omitempty"`
	Reply   []byte       `cbor:"8,keyasint,omitempty"`

	Messages []Outgoing `cbor:"10,keyasint,omitempty"`
	ForUser  bool       `cbor:"11,keyasint,omitempty"` // the id stands for a person or a device

	Earlier []Answered `cbor:"12,keyasint,omitempty"` // requests that Value includes too
}

// Answered is a request with its reply.
type Answered struct {
	Message *MessageName `cbor:"1,keyasint"`
	Reply   []byte       `cbor:"2,keyasint,omitempty"`
}

// Size returns about how many bytes a call has.
func (c *StateCall) Size() int {
	size := len(c.Value) + len(c.Reply) + sizeOf(c.Messages)
	for _, a := range c.Earlier {
		size += len(a.Reply)
	}
	return size
}

// MessageName identifies a message and all its retries.
type MessageName struct {
	ID  wire.MessageID `cbor:"1,keyasint"`
	Key uint64         `cbor:"2,keyasint,omitempty"` // of a request; it replaces ID

	// Stored names a stored message in the id's conversation, and replaces ID. Its Seq is 0 for a live message.
	Stored wire.Ref `cbor:"3,keyasint,omitzero"`
	At     uint64   `cbor:"4,keyasint,omitempty"`

	// Suspect says that the message may have been committed before.
	Suspect bool `cbor:"5,keyasint,omitempty"`
	// IsNew says that the holder knows that it has not been, as long as the state has the version of the call.
	IsNew bool `cbor:"10,keyasint,omitempty"`

	// These are the wire.KeyCheck of a request with a Key.
	Digest    uint64 `cbor:"6,keyasint,omitempty"`
	FormerKey uint64 `cbor:"7,keyasint,omitempty"`

	// Unanswered says that the handler of a request with a Digest saves its state, and has no reply yet. WasSaved says that
	// it has done so before.
	Unanswered bool `cbor:"8,keyasint,omitempty"`
	WasSaved   bool `cbor:"9,keyasint,omitempty"`
}

// StateResult answers a StateCall. A save with an outdated version fails with wire.Superseded.
type StateResult struct {
	Value []byte `cbor:"1,keyasint,omitempty"` // the state, or the reply if Done is set
	Done  bool   `cbor:"2,keyasint,omitempty"` // the message was committed before
	// KeyReused says that another request was committed under the key of the message.
	KeyReused bool `cbor:"20,keyasint,omitempty"`
	// Unanswered says that the handler of the request has saved its state, and has committed no reply.
	Unanswered bool `cbor:"21,keyasint,omitempty"`
	// KeyOfJob says that a job was stored under the key of the request.
	KeyOfJob bool `cbor:"22,keyasint,omitempty"`

	// IsLatest says that no message of the same sender with this counter or a higher one has been committed.
	IsLatest bool `cbor:"23,keyasint,omitempty"`

	// A load also has these.
	Version uint64 `cbor:"3,keyasint,omitempty"`
	At      uint64 `cbor:"4,keyasint,omitempty"` // no later stored message has been committed
	Recent  bool   `cbor:"5,keyasint,omitempty"` // a live message may have been committed within RetryWindow
}

// FaultMark begins a stored answer that continues with the four bytes of a fault's code, and its text. A reply that happens
// to begin with the mark is stored in this form too, with the code 0.
const FaultMark = "\x00\xfffault\xff\x00"

// JobID returns the id of a program's job that has the key and the digest of a request.
func JobID(to wire.ClientID, key, digest uint64) wire.MessageID {
	to.ID = "//" + to.ID // no client id has two slashes
	return wire.MessageID{Instance: wire.Sender(to, key), Counter: digest}
}

// MaxState is the most bytes of a state, and of a reply that is committed with it.
const MaxState = 1 << 20

// How long the store remembers a committed live message, at least.
const (
	RetryWindow = 2 * wire.MaxTimeout // by its id: the cluster's own retries end with the message's time-out
	KeyWindow   = 24 * time.Hour      // by its key
)

// TextNoKeys explains why a request with a key is refused.
const TextNoKeys = "a request with a key needs a recipient that commits its replies: " +
	"an id of a Go program that has a handler for messages, and has loaded its state"

// ErrTemporary matches the errors of client.RetryAfter.
var ErrTemporary = errors.New("a later attempt may succeed")

// ErrInDoubt marks a refusal of a message that may have taken effect. Its sender must not be told "refused".
var ErrInDoubt = errors.New("it is not known whether the store has taken the write")
