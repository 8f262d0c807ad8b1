package access

import (
	"time"

	"imroute/mesh/wire"
	"imroute/raftfsm"
)

// TableRules are the decisions that need only the routing table. They never wait. Parts that are
// made before the Policy, or that it depends on, ask them directly.
type TableRules struct {
	Table *raftfsm.FSM
	Dev   bool // development mode, in which groups are open by default
}

// MayConnect returns why a client may not log in or stay, or nil. The table registers no banned
// client in any case.
func (r TableRules) MayConnect(client wire.ClientID) *wire.Error {
	if ban, banned := r.Table.Ban(client); banned {
		return Banned(ban)
	}
	return nil
}

// Banned tells a client why it may not log in.
func Banned(b raftfsm.Ban) *wire.Error {
	text := "this client is banned"
	if b.EndsUnix != 0 {
		text += " until " + time.Unix(b.EndsUnix, 0).UTC().Format(time.RFC3339)
	}
	if b.Reason != "" {
		text += ": " + b.Reason
	}
	return &wire.Error{Code: wire.Kicked, Text: text}
}

// HasBlocks reports whether Blocks can return true for anybody.
func (r TableRules) HasBlocks() bool { return r.Table.HasBlocks() }

// Blocks reports whether the user of client blocks that of other. other then cannot reach client
// directly, and sees it as offline.
func (r TableRules) Blocks(client wire.ClientID, other string) bool {
	return r.Table.Blocks(client, other)
}

// EitherBlocks reports whether one of two users blocks the other. Read marks then pass in neither
// direction, because somebody who is away reads nothing.
func (r TableRules) EitherBlocks(client wire.ClientID, other string) bool {
	return r.Blocks(client, other) || r.Blocks(wire.ClientID{Tenant: client.Tenant, ID: other}, client.ID)
}

// MayNotify reports whether a message may wake a user's phone: neither side is banned, and the user
// does not block the sender. That also covers groups, and messages from before the ban or block.
func (r TableRules) MayNotify(user wire.ClientID, from string) bool {
	_, userBanned := r.Table.Ban(user)
	_, senderBanned := r.Table.Ban(wire.ClientID{Tenant: user.Tenant, ID: from})
	return !userBanned && !senderBanned && !r.Blocks(user, from)
}
