package admin

import (
	"time"

	"imroute/mesh/wire"
)

// Limits of a trace.
const (
	DefaultTrace = 5 * time.Minute
	MaxTrace     = time.Hour
)

// TraceQuery asks what happens to the messages from and to one client. A user includes all devices.
// The name of a group or service works, too.
type TraceQuery struct {
	Client wire.ClientID
	For    time.Duration // at most MaxTrace; 0: DefaultTrace
}

// Events of a TraceStep that are about the trace itself. Readers must skip events that they do not know.
const (
	TraceBegan = "began" // the first line: count is the number of nodes that record steps from now on
	TraceGap   = "gap"   // steps of this node are missing, and text gives the reason
)

// TraceStep is one line of a trace: what happened to a message or to a session. The lines of one
// message follow each other in the order of cause and effect.
type TraceStep struct {
	// began, received, sent, refused, retried, arrived, queued, written, acknowledged, dropped, told,
	// login, close, gap, heartbeat or end
	Event  string     `json:"event"`
	At     *time.Time `json:"at,omitzero"`      // by the clock of the node that answers
	Node   string     `json:"node,omitempty"`   // where it happened
	ID     string     `json:"id,omitempty"`     // of the message
	Tenant string     `json:"tenant,omitempty"` //
	From   string     `json:"from,omitempty"`   // the sender
	// client, user, group and so on; says what to names
	Kind string `json:"kind,omitempty"`
	To   string `json:"to,omitempty"` // as the sender wrote it, or the device
	// the acknowledgement that the sender waits for
	Ack string `json:"ack,omitempty"`
	// of the payload in bytes; payloads are never shown
	Size   int32      `json:"size,omitzero"`
	Client string     `json:"client,omitempty"`      // whose session this is about
	Peer   string     `json:"peer,omitempty"`        // the node that the message left for, or arrived from
	Epoch  wire.Epoch `json:"epoch,string,omitzero"` // of the recipient's registration
	Code   wire.Code  `json:"code,omitzero"`         // the outcome, or why a step failed
	// the name of the code; at the end: why the trace ends
	Reason string `json:"reason,omitempty"`
	Text   string `json:"text,omitempty"` // explanation for people
	// of a stored message: its number in the conversation
	Seq uint64 `json:"seq,string,omitzero"`
	// of a broadcast: recipients reached; began: nodes
	Count uint32 `json:"count,omitzero"`
	// at the end: the same as the reason of an error
	Status Status `json:"status,omitzero"`
	Holder Holder `json:"holder,omitzero"` // of a slot that has logged in or ended
}
