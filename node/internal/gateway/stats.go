package gateway

import (
	"sync/atomic"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/ownership"
)

// Drop is a reason why something was refused or not written.
type Drop uint8

// Reasons that Stats counts.
const (
	DropQueueFull      Drop = iota // deliver refused: the session's queue is full
	DropUnacked                    // deliver refused: too many messages wait for the client's ack
	DropClosed                     // deliver refused or never written: the session was closing
	DropDuplicate                  // deliver refused: the session accepted that message id before
	DropOutOfOrder                 // deliver refused: a later message of the sender came first
	DropExpired                    // never written: it waited for the lease until its time-out
	DropTooLarge                   // a frame that cannot be encoded or a payload over the limit
	DropResult                     // a result did not fit the queue: the client is a slow reader
	DropAdmission                  // connection refused: LoginRate
	DropMaxSessions                // connection refused: MaxSessions are open
	DropStrayAck                   // an ack for a message that needs none
	DropClientRate                 // message refused: rate of the client
	DropClientBytes                // message refused: bytes a second of the client
	DropTenantRate                 // message refused: rate of the tenant
	DropTenantBytes                // message refused: bytes a second of the tenant
	DropTenantSessions             // login refused: connections of the tenant
	DropTenantLogins               // login refused: login rate of the tenant
	DropNoRoom                     // message refused: too many large frames were under way
	DropMalformed                  // frame refused: a field is missing or wrong
	DropOrigin                     // WebSocket refused: the origin of its page is not allowed
	dropShed                       // connection closed unserved: it waited too long, or its client left meanwhile
	dropReasons
)

func (d Drop) String() string {
	return [...]string{
		"queue_full", "unacked", "closed", "duplicate", "out_of_order", "expired", "too_large", "result", "admission",
		"max_sessions", "stray_ack", "client_rate", "client_bytes", "tenant_rate", "tenant_bytes", "tenant_sessions", "tenant_logins",
		"no_room", "malformed", "origin", "shed",
	}[min(d, dropReasons-1)]
}

// Stats counts since New.
type Stats struct {
	Connections atomic.Int64 // at the moment, with those that log in or close
	sessions    atomic.Int64 // at the moment, logged in
	MessagesIn  atomic.Uint64

	Logins wire.CodeCounts // by result: OK, or why refused
	Closes wire.CodeCounts // by reason, of sessions that were logged in
	drops  [dropReasons]atomic.Uint64

	HeldUp atomic.Uint64 // how often the gateway stopped reading until a client had read its answers
	Paced  atomic.Uint64 // how often accepting clients was delayed because the processor was busy
}

func (s *Stats) drop(d Drop, n int) { s.drops[d].Add(uint64(n)) }

// Drops returns the reasons that occurred.
func (s *Stats) Drops() map[Drop]uint64 {
	out := map[Drop]uint64{}
	for d := range s.drops {
		if n := s.drops[d].Load(); n > 0 {
			out[Drop(d)] = n
		}
	}
	return out
}

// Details implements ownership.Holder.
func (s *Session) Details() ownership.Details {
	d := ownership.Details{Transport: s.Transport(), Topics: s.g.cfg.Backend.Topics(s)}
	d.Slots, _ = s.Slots()
	if p := s.Protocol(); p != nil {
		d.Terms = p.Terms()
	}
	return d
}
