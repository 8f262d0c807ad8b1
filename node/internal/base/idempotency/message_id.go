package idempotency

import (
	"cmp"

	"imroute/mesh/wire"
)

// This file relates the two ids of a message that is sent over HTTP: the id of the request, and
// the id that recipients see.
//
// Recipients see a hash of the request's instance, so no caller can use the ids of a client, of
// another sender or of another tenant. A hash cannot be reversed, yet a caller may repeat a message
// with the id that recipients saw. So the counter of an id from New, which recipients see unchanged,
// has most bits of its instance, and Original tries the others. No node has to remember anything.

// DefaultFrom is the sender of a message whose caller names none.
const DefaultFrom = "api"

const (
	// marker is the highest bit of a counter from New. JavaScript's numbers hold such a counter.
	marker = 1 << 52
	// omitted is how many bits of the instance the counter has no room for.
	omitted = 12
)

// NewMessageID returns the id for a request that has none.
func NewMessageID() wire.MessageID {
	instance := wire.NewID()
	return wire.MessageID{Instance: instance, Counter: marker | instance>>omitted}
}

// Envelope has all that the recipients' id depends on, beside the id of the request.
type Envelope struct {
	Tenant string
	From   string // empty: DefaultFrom
	Kind   wire.Kind
	To     string
	Keep   bool
}

// Sender returns the instance under which nodes forward the message.
func (e Envelope) Sender(instance uint64) uint64 {
	// No client id has two slashes.
	return wire.Sender(wire.ClientID{Tenant: e.Tenant, ID: cmp.Or(e.From, DefaultFrom) + "//api"}, instance)
}

// Seen returns the id that recipients see.
func (e Envelope) Seen(id wire.MessageID) wire.MessageID {
	id.Instance = e.Sender(id.Instance)
	if !e.Keep {
		id.Instance = wire.MulticastSender(id.Instance, e.Kind, e.To)
	}
	return id
}

// Original returns the id from New that recipients see as id. Any other id is the caller's own, and
// is returned as it is. Either way, the caller could have given the result itself.
func (e Envelope) Original(id wire.MessageID) wire.MessageID {
	known := id.Counter << omitted
	if id.Counter/marker != 1 || id.Instance>>omitted<<omitted == known {
		return id
	}
	for rest := range uint64(1 << omitted) {
		if candidate := (wire.MessageID{Instance: known | rest, Counter: id.Counter}); e.Seen(candidate) == id {
			return candidate
		}
	}
	return id
}
