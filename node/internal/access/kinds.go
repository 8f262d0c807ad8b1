package access

import (
	"imroute/mesh/wire"
	"imroute/raftfsm"
)

// A program's handler acts on whatever reaches its id, and rarely checks the sender. So such an id is private unless the
// program says otherwise: it accepts only servers, back ends, and the clients that name it.
//
// For the ids of a recorded kind, the sender's node decides that by the routing table, before the message can open the
// id or reach the store. Any other id is known to be a program's only at its holder's node, which refuses the
// messages that the sender's node has marked (direct.go).

// KindOf returns the recorded kind to which an id or its user belongs.
func (r TableRules) KindOf(id wire.ClientID) (raftfsm.IDKind, bool) { return r.Table.IDKinds().Of(id) }

// MayReachID returns why a client may not send a direct message to an id, or nil. Every entry point for clients asks
// it. invited reports whether the sender is a server or names the id, and is called only for the id of a private kind.
func (r TableRules) MayReachID(to wire.ClientID, invited func() bool) *wire.Error {
	kind, ok := r.KindOf(to)
	if !ok || r.Dev || kind.IsPublic(r.Table.FeatureLevel()) || invited() {
		return nil
	}
	return wire.Errorf(wire.Forbidden, "%.80q is an id of the program's kind %q, which accepts only servers, back ends and clients that name it: "+
		`declare the kind as public, put "user:%s" into the token's send list beside its other recipients, or name the id in an MQTT account's ACL`,
		to.ID, kind.Pattern(), kind.Pattern())
}

// IsPrivate reports whether the holder's node refuses uninvited messages to an id that a program holds, and has not
// declared as public. That begins with the level at which no node marks the messages of servers: one of an earlier
// release marks all that a holder returns in a move.
//
// It also applies to a private kind, for the messages that strangers have stored before the kind was recorded. A kind from
// before that level is exempt, because it has accepted such messages as its jobs.
func (r TableRules) IsPrivate(id wire.ClientID) bool {
	level := r.Table.FeatureLevel()
	if kind, ok := r.KindOf(id); ok && (kind.IsPublic(level) || kind.Inherited) {
		return false
	}
	return !r.Dev && level >= raftfsm.ProgramFeatureLevel
}
