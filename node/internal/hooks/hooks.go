package hooks

import (
	"context"
	"errors"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/mqttmsg"
)

// Hooks let a back end decide on the messages and joins of clients before they take effect. The
// back end is a function here, or a webhook: see Config.MessageURL and Config.JoinURL. Give all
// nodes the same hooks. The HTTP API and programs that hold ids are not subject to them.
//
// The functions run on many goroutines at once, also for one client. They return nil to allow, and
// a Refusal to refuse. Any other error, a panic, or no return before ctx ends is a failure.
type Hooks struct {
	// BeforeMessage may replace m.Payload. A message that its sender repeats comes again with the
	// same ID.
	BeforeMessage func(ctx context.Context, m *PendingMessage) error
	// BeforeJoin also decides on the groups that a client names when it logs in again, and once in each session on
	// those that its user has joined with Keep. For a Filter it may return GrantMatching.
	BeforeJoin func(ctx context.Context, j PendingJoin) error

	// Kinds names the kinds of recipients whose messages go to the hook: client, user, group,
	// prefix, all, others, service. Empty: every kind. Either of client and user selects both,
	// because both reach a user.
	Kinds []string
	// StoredOnly limits the hook to messages with Keep and their changes. All others pass unchecked, such
	// as typing signals and what MQTT clients publish to topics.
	StoredOnly bool
	// Streams is what the hook gets of a streamed message: "whole" (default) for its pieces and also its whole
	// text, which looks like a new message, or "pieces".
	Streams string

	Timeout   time.Duration // of one decision; default 2 s
	OnFailure string        // "refuse" (default) or "allow"
}

// PendingMessage is a message that no recipient has seen yet.
type PendingMessage struct {
	ID      wire.MessageID // as recipients will see it
	From    wire.ClientID
	Kind    wire.Kind
	To      string
	Keep    bool       // the message is to be stored
	Refs    []wire.Ref // stored messages that it forwards; do not change them
	Payload []byte     // the hook may keep it, and must not change it after it has returned
	// MQTT is nil unless the sender speaks MQTT.
	MQTT *mqttmsg.Details

	// Change is "message" for a new one. The other kinds change the stored message Seq, and ID then names
	// the change. More may be added.
	//
	//	edit    Payload is the new text
	//	react   Payload is the key, which the hook cannot replace
	//	append  Payload is a piece of a streamed message, after Offset bytes
	//	data    Payload is the data of a message, and must stay JSON. Without Seq, the message is new
	//
	// A "message" with a Seq is the whole text of that streamed message, or with Open its text so far. It
	// has an ID of its own. A refusal recalls the message, and another Payload replaces the text at its end.
	Change string
	Seq    uint64
	Offset int
	// Open says that more pieces follow. The hook may replace a piece, also the first one, only by as many bytes.
	Open bool
}

// PendingJoin is a client's wish to join a group.
type PendingJoin struct {
	Client wire.ClientID
	Group  string
	Keep   bool // the membership is to be persistent
	Filter bool // Group is an MQTT filter with a wildcard
}

// GrantMatching is what BeforeJoin returns to allow a filter, and to grant every room that matches it.
//
//lint:ignore ST1012 like fs.SkipDir, it is an answer and not a failure
var GrantMatching = errors.New("grant every group that matches")

// Refusal is the error with which a hook refuses. The client gets the code forbidden and this text.
type Refusal string

func (r Refusal) Error() string { return string(r) }
