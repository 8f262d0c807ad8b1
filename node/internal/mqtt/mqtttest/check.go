package mqtttest

import (
	"fmt"
	"strings"

	"imroute/node/internal/mqtt/packet"
)

// check applies the rules for a server's packets that depend on the state of the connection.
func (c *Client) check(p packet.Packet) error {
	if ack, ok := p.(*packet.Connack); ok {
		if c.Connack != nil {
			return violation("a second CONNACK")
		}
		c.Connack = ack
		return nil
	}
	if c.Connack == nil || c.Connack.Reason != packet.Success {
		return violation("%s without a successful CONNACK", p.Type())
	}
	if n := len(c.aside); n > 0 && c.aside[n-1].Type() == packet.DISCONNECT {
		return violation("%s after DISCONNECT", p.Type())
	}
	switch p := p.(type) {
	case *packet.Publish:
		return c.resolveAlias(p)
	case *packet.Ack:
		return c.checkProblemInfo(p.ReasonString, p.User)
	case *packet.Suback:
		return c.checkProblemInfo(p.ReasonString, p.User)
	case *packet.Unsuback:
		return c.checkProblemInfo(p.ReasonString, p.User)
	case *packet.Auth:
		if !c.hello.AuthMethod.Set {
			return violation("AUTH for a client without an authentication method")
		}
	}
	return nil
}

func (c *Client) resolveAlias(p *packet.Publish) error {
	switch {
	case p.TopicAlias == 0:
	case p.TopicAlias > c.hello.TopicAliasMaximum:
		return violation("topic alias %d is above the maximum of %d", p.TopicAlias, c.hello.TopicAliasMaximum)
	case p.Topic != "":
		c.aliases[p.TopicAlias] = p.Topic
	case c.aliases[p.TopicAlias] == "":
		return violation("topic alias %d was never set on this connection", p.TopicAlias)
	default:
		p.Topic = c.aliases[p.TopicAlias]
	}
	return nil
}

func (c *Client) checkProblemInfo(text string, user []packet.UserProperty) error {
	if c.hello.NoProblemInfo && (text != "" || len(user) > 0) {
		return violation("problem information that the client declined: %q %v", text, user)
	}
	return nil
}

func violation(format string, args ...any) error {
	return packet.Errorf(packet.ProtocolError, format, args...)
}

// describe lists packets for a test's output.
func describe(packets []packet.Packet) string {
	if len(packets) == 0 {
		return " none"
	}
	var b strings.Builder
	for _, p := range packets[max(0, len(packets)-10):] {
		fmt.Fprintf(&b, "\n\t%s", Describe(p))
	}
	return b.String()
}

// Describe returns a packet as one short line.
func Describe(p packet.Packet) string {
	if m, ok := p.(*packet.Publish); ok {
		const format = "PUBLISH %.80q %.80q QoS %d id %d retain %t dup %t"
		return fmt.Sprintf(format, m.Topic, m.Payload, m.QoS, m.PacketID, m.Retain, m.Dup)
	}
	return fmt.Sprintf("%s %.300s", p.Type(), fmt.Sprintf("%+v", p))
}
