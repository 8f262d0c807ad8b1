package access

import (
	"strings"

	"imroute/mesh/wire"
	"imroute/node/internal/access/accounts"
	"imroute/node/internal/access/acl"
	"imroute/node/internal/base/filter"
	"imroute/node/internal/base/mqttmsg"
)

// An MQTT client with an account has no token. The ACL file decides about each of its messages instead,
// in both directions, and about a subscription only in MayTakeTurns. The rules of groups and the hooks apply
// as well. These methods never wait, and allow everything to a nil account.

// bridgeState is the only topic below $SYS that an account can write.
const bridgeState = "$SYS/broker/connection/+/state"

// MayWrite returns why an account may not publish to a topic now, or nil. That includes direct messages
// and wills.
func (p *Policy) MayWrite(a *accounts.Account, topic string) *wire.Error {
	switch {
	case a == nil:
		return nil
	case a.Revoked():
		return wire.Errorf(wire.Forbidden, "the password file no longer has this client's password")
	case strings.HasPrefix(topic, "$SYS") && !filter.Match(bridgeState, topic):
		return wire.Errorf(wire.Forbidden, "clients cannot publish to %.64q", topic)
	case !p.aclAllows(a, acl.Write, topic):
		return wire.Errorf(wire.Forbidden, "the ACL file does not let this client publish to %.200q", topic)
	}
	return nil
}

// MayReceive reports whether an account gets a message of a topic now, whether that is live, queued,
// retained or for a share. Every client gets its own direct messages.
func (p *Policy) MayReceive(a *accounts.Account, topic string) bool {
	return a == nil || strings.HasPrefix(topic, mqttmsg.DirectPrefix) || p.aclAllows(a, acl.Read, topic)
}

// MayTakeTurns returns why an account's persistent session may not be in a share with this filter, or nil. The
// store knows no ACL file, so it would give the session messages that are then lost to the other members.
func MayTakeTurns(list *acl.List, a *accounts.Account, shared string) *wire.Error {
	if a == nil || list == nil || list.ReadsAll(a.User, a.ClientID, shared) {
		return nil
	}
	return wire.Errorf(wire.Forbidden, "a persistent session can share %.200q only if the ACL file lets it read all of that", shared)
}

// hasACL reports whether the ACL file confines an account, which may be nil.
func (p *Policy) hasACL(a *accounts.Account) bool { return a != nil && p.accounts.ACL() != nil }

func (p *Policy) aclAllows(a *accounts.Account, want acl.Access, topic string) bool {
	list := p.accounts.ACL()
	return list == nil || list.Allows(a.User, a.ClientID, want, topic)
}

// Unreadable is the refusal for a topic that MayReceive denies.
func Unreadable(topic string) *wire.Error {
	return wire.Errorf(wire.Forbidden, "the ACL file does not let this client read %.200q", topic)
}
