package client

import "imroute/mesh/wire"

// Address is the recipient of a message. The zero Address has no recipient.
type Address struct {
	kind wire.Kind
	to   string
}

// ToClient is one client id. An id without "/" also reaches all devices of that user.
func ToClient(id string) Address { return Address{kind: wire.ToClient, to: id} }

// ToGroup is every member of a group, with this Client if it is one.
func ToGroup(group string) Address { return Address{kind: wire.ToGroup, to: group} }

// ToAll is every client of the tenant.
func ToAll() Address { return Address{kind: wire.ToAll} }

// ToOthers is every other client of the tenant.
func ToOthers() Address { return Address{kind: wire.ToOthers} }

// ToPrefix is every client of the tenant whose id begins with prefix.
func ToPrefix(prefix string) Address { return Address{kind: wire.ToPrefix, to: prefix} }

// ToUser is every device of a user (user/device), and the client with exactly that id.
func ToUser(user string) Address { return Address{kind: wire.ToUser, to: user} }

func (a Address) String() string {
	if a.kind == wire.ToClient {
		return a.to
	}
	return a.kind.String() + " " + a.to
}

// messageID returns the id of a message as its recipients see it.
func (c *Client) messageID(f *wire.Frame) wire.MessageID {
	sender := c.Instance()
	switch {
	case f.Keep != 0:
		return wire.MessageID{Instance: sender, Counter: f.ID}
	case f.Kind == wire.ToService:
		sender = c.instance
	}
	return wire.MessageID{Instance: wire.MulticastSender(sender, f.Kind, f.To), Counter: f.ID}
}
