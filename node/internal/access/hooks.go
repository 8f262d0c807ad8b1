package access

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/internal/base/mqttmsg"
)

// Hooks ask the operator's back end. Package admission implements them. A refusal is the result for the
// client.
type Hooks interface {
	WantsMessage(kind wire.Kind) bool
	// Message returns the payload to send.
	Message(ctx context.Context, m PendingMessage) ([]byte, *wire.Error)

	WantsJoins() bool
	Join(ctx context.Context, j PendingJoin) (Consent, *wire.Error)
}

// Consent says how far the join hook allows a join.
type Consent uint8

const (
	// NoConsent comes with a refusal. Without one, the hook has failed and the operator lets joins proceed then.
	NoConsent Consent = iota
	// Allowed is for the name that the hook was asked about.
	Allowed
	// AllowedMatching is also for every group that matches that name as a filter.
	AllowedMatching
)

// PendingMessage converts to hooks.PendingMessage, which describes the fields. This package does
// not import that one, because the lowest parts of a node ask the policy.
type PendingMessage struct {
	ID      wire.MessageID
	From    wire.ClientID
	Kind    wire.Kind
	To      string
	Keep    bool
	Refs    []wire.Ref
	Payload []byte
	MQTT    *mqttmsg.Details
	Change  string // empty: a new message
	Seq     uint64
	Offset  int
	Open    bool
}

// PendingJoin converts to hooks.PendingJoin.
type PendingJoin struct {
	Client wire.ClientID
	Group  string
	Keep   bool
	Filter bool
}
