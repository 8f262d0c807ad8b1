package access

import (
	"imroute/mesh/wire"
	"imroute/raftfsm"
)

// Direct messages are open to everybody in a tenant, because the recipient sees who has sent them. A recipient that
// does not, such as a device of MQTT 3.1.1, would take any user's text for the back end's command. Only the sender's node
// knows the sender's token, and only the recipient's node knows the recipient. So the former marks the message as
// uninvited, the mark travels and is stored with it, and the latter decides.

// Sender is a session that sends a direct message.
type Sender interface {
	Client
	// Relay stands for the server that holds the session for one of its users, or is 0.
	Relay() uint64
}

// IsUninvited reports whether a message that has passed MaySend gets that mark. A server's own ids and devices reach
// every recipient that MaySend allows, and a token those that its send list names.
func (p *Policy) IsUninvited(c Sender, m Message) bool {
	if m.Kind != wire.ToClient && m.Kind != wire.ToUser || m.Answer || p.Dev || !p.Protects() {
		return false
	}
	isServer := c.OfServer() && c.Relay() == 0
	return !isServer && !c.IsDevice() && !c.Grants().NamesRecipient(m.Kind, m.To)
}

// Recipient is a session that is offered a direct message.
type Recipient interface {
	Client() wire.ClientID
	// HidesSender reports whether its application does not learn who has sent a message.
	HidesSender() bool
	Relay() uint64
}

// MayGetUninvited reports whether a session gets an uninvited message, live or stored. The devices of one user
// always reach each other. So do the sockets of one server, because its own code writes their messages.
func MayGetUninvited(to Recipient, from string, relay uint64) bool {
	return !to.HidesSender() || to.Client().User() == wire.ClientID{ID: from}.User() || relay != 0 && relay == to.Relay()
}

// TextUninvited explains to the sender why such a message was refused.
const TextUninvited = "the recipient cannot see who sends a message, so it accepts only servers, devices, " +
	"and clients whose token names it in the send list, by more than a bare *"

// Protects reports whether the rules for uninvited messages, self-made memberships, filters and devices in rooms apply.
// They begin when the operator raises the feature level, and all nodes then know them.
func (r TableRules) Protects() bool { return r.Table.FeatureLevel() >= raftfsm.ProtectionFeatureLevel }
