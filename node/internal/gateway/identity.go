package gateway

import (
	"strings"
	"sync/atomic"

	"imroute/mesh/wire"
	"imroute/node/auth"
	"imroute/node/internal/access"
)

// identity says who a session's client is, and what it may do.
//
// Invariant: the names, the tenant and the role are fixed before Backend.Login, and so before any other goroutine knows
// the session. What can change later is atomic, and a renewal replaces the grants as a whole. So every goroutine may ask
// without a lock, and none sees a mix of two tokens.
type identity struct {
	client wire.ClientID
	id     wire.SessionID
	tenant *tenant // nil: no limits are set
	role   role

	grants      atomic.Pointer[auth.Grants] // written by the read goroutine
	consents    atomic.Pointer[access.Consents]
	hidesSender atomic.Bool
}

// role has the values in which the sessions of clients, programs and slots differ.
type role struct {
	program    *program       // nil for a client; a slot has that of its connection
	connection *Session       // that has the socket: the session itself, unless it is a slot
	movesWith  *Session       // whose goaway moves this session: a holder moves all its slots at once
	handover   *handoverTerms // nil: it cannot offer one
	loginAge   statedAge      // see login_age.go
	device     bool           // see MarkDevice
	public     bool           // see MakePublic
}

// holder returns the session of the connection that carries a slot, or nil for a session with a connection of its own.
func (who *identity) holder() *Session {
	if c := who.role.connection; &c.identity != who {
		return c
	}
	return nil
}

// Client returns who logged in.
func (who *identity) Client() wire.ClientID { return who.client }

// ID returns the client's instance and its attempt to connect.
func (who *identity) ID() wire.SessionID { return who.id }

// Grants returns what the client may send to and join. Nil leaves all of that to the node.
func (who *identity) Grants() *auth.Grants { return who.grants.Load() }

// OfServer reports whether the session is a program's, or that of a holder whose token has the claim "slots", or one
// of their slots.
func (who *identity) OfServer() bool {
	if holder := who.holder(); holder != nil {
		return holder.OfServer()
	}
	return who.role.program != nil || who.Grants().Slots()
}

// IsServerItself reports whether the session has the name of a server, and not that of an id or a user that one holds.
func (who *identity) IsServerItself() bool {
	holder := who.holder()
	return who.OfServer() && (holder == nil || holder.client.Tenant == who.client.Tenant && holder.client.User() == who.client.User())
}

// StandsForUser reports whether the session is that of a person or a device, or a server holds it for one.
func (who *identity) StandsForUser() bool {
	return !who.OfServer() || who.role.public || who.HidesSender() || who.Relay() != 0
}

// MarkDevice notes that an MQTT client has logged in without a token. It precedes Backend.Login.
func (who *identity) MarkDevice() { who.role.device = true }

// IsDevice reports whether MarkDevice was called.
func (who *identity) IsDevice() bool { return who.role.device }

// MakePublic notes that the holder of a program's id lets every client send to it. It precedes the registration.
func (who *identity) MakePublic() { who.role.public = true }

// HideSenders notes that the client's application does not learn who has sent a message. It precedes the first message.
func (who *identity) HideSenders() { who.hidesSender.Store(true) }

// HidesSender reports whether HideSenders was called.
func (who *identity) HidesSender() bool { return who.hidesSender.Load() }

// Consents implements access.Client. Only the sessions of a node with a join hook need memory for them.
func (who *identity) Consents() *access.Consents {
	if who.consents.Load() == nil {
		who.consents.CompareAndSwap(nil, new(access.Consents))
	}
	return who.consents.Load()
}

// MaySendTo reports whether the token lets this client send to another one, by that id.
func (who *identity) MaySendTo(client string) bool { return access.MayReach(who.Grants(), client) }

// Restrict adds grants that must allow an action as well. Only Backend.Login may call Restrict,
// before it opens the session.
func (who *identity) Restrict(g *auth.Grants) { who.grants.Store(who.Grants().And(g.For(who.client))) }

// Program tells whether the session belongs to a program. owner is nil for the program around this
// node: see Take.
func (who *identity) Program() (owner any, ok bool) {
	if p := who.role.program; p != nil {
		return p.owner, true
	}
	return nil, false
}

// Leased reports whether the session is a fenced slot.
func (who *identity) Leased() bool { return who.role.handover == fencedHandover }

// Relay stands for the holder of a user's socket, and is the same in all instances of that server. It is 0 for a server's
// own ids, and for a client with a connection of its own.
func (who *identity) Relay() uint64 {
	holder := who.holder()
	if holder == nil || who.role.program != nil || who.isHoldersOwn() {
		return 0
	}
	return holder.carrier.relay
}

// isHoldersOwn reports whether a slot is an id of the server itself: a fenced id, or a device of the connection's
// user or of its user for STOMP. The other slots stand for the sockets of the server's users.
func (who *identity) isHoldersOwn() bool {
	holder := who.holder()
	if holder == nil || !holder.OfServer() {
		return false
	}
	return holder.carrier.fenced || holder.client.Tenant == who.client.Tenant && holder.client.User() == strings.TrimSuffix(who.client.User(), StompSuffix)
}

// MostGroups returns how many groups the tenant may have on this node, or 0 for any number.
func (who *identity) MostGroups() int {
	if who.tenant == nil {
		return 0
	}
	return who.tenant.limits.Load().TenantGroups
}

// metered reports whether a limit of messages applies to the session. Only the session's read
// goroutine may call it.
func (who *identity) metered() bool {
	if who.tenant == nil {
		return false
	}
	l := who.tenant.limits.Load()
	return l.ClientRate|l.ClientBytes|l.TenantRate|l.TenantBytes != 0
}
