package access

import (
	"imroute/mesh/wire"
	"imroute/node/internal/base/mqttmsg"
	"imroute/raftfsm"
)

// Direct messages are open to everybody in a tenant, because the recipient sees who has sent them. Two sorts of
// recipients would take any user's text for the back end's command: those that do not see the sender, such as a device of
// MQTT 3.1.1, and the private ids of programs. Only the sender's node knows the sender's token, and only the recipient's
// node knows the recipient. So the former marks the message as uninvited, the mark travels and is stored with it, and the
// latter decides.

// Sender is a session that sends a direct message.
type Sender interface {
	Client
	// Relay stands for the server that holds the session for one of its users, or is 0.
	Relay() uint64
}

func (m *Message) isDirect() bool { return m.Kind == wire.ToClient || m.Kind == wire.ToUser }

// isInvited reports whether the sender of a direct message is a server's own id, or names the recipient in its token's
// send list or its account's ACL.
func (p *Policy) isInvited(c Sender, m *Message) bool {
	if c.OfServer() && c.Relay() == 0 || c.Grants().NamesRecipient(m.Kind, m.To) {
		return true
	}
	return p.hasACL(m.Account) && p.accounts.ACL().Names(m.Account.User, mqttmsg.DirectPrefix, m.To)
}

// Mark returns wire.Forward.Uninvited and Relay for a message that has passed MaySend.
func (p *Policy) Mark(c Sender, m Message) (uninvited bool, relay uint64) {
	switch {
	case !m.isDirect() || m.Answer || p.Dev || p.isInvited(c, &m):
		return false, 0
	case !c.IsDevice():
		return true, c.Relay()
	case p.Table.FeatureLevel() < raftfsm.ProgramFeatureLevel: // an earlier release would keep it from other devices
		return false, 0
	}
	return true, wire.RelayOfDevice
}

// Recipient is a session that is offered a direct message.
type Recipient interface {
	Client() wire.ClientID
	// HidesSender reports whether its application does not learn who has sent a message.
	HidesSender() bool
	// IsPrivate reports whether it is a program's id to which TableRules.IsPrivate applies.
	IsPrivate() bool
	Relay() uint64
}

// MayGetUninvited reports whether a session gets an uninvited message, live or stored.
//
// The devices of one user reach each other, but a person cannot make themselves a device of a program's id. The sockets
// of one server reach each other, because its own code writes their messages.
func MayGetUninvited(to Recipient, from string, relay uint64) bool {
	own := to.Client()
	sameUser := own.User() == wire.ClientID{ID: from}.User()
	if relay != wire.RelayOfFormerHolder && to.IsPrivate() {
		return sameUser && own.ID != own.User()
	}
	return !to.HidesSender() || sameUser || relay == wire.RelayOfDevice || relay != 0 && relay == to.Relay()
}

// TextUninvited explains to the sender why such a message was refused.
const TextUninvited = "the recipient is a program's id or cannot see who sends a message, so it accepts only servers, back ends, " +
	"and clients that name it: put it into the token's send list, by more than a bare *, or into an MQTT account's ACL, " +
	"or let its holder declare it as public and show the sender"
