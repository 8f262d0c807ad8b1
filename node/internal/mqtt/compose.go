package mqtt

import (
	"strings"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/mqtt/packet"
)

// Compose returns the message for a PUBLISH that no connection has brought. It refuses what a connection
// would, and messages to $u/. The strings of p must be valid, and its payload within maxPayload.
func Compose(from string, p *packet.Publish, maxPayload int, now time.Time) (*mqttmsg.Message, *wire.Error) {
	if err := packet.CheckTopic(p.Topic); err != nil {
		return nil, wire.Errorf(wire.BadRequest, "topic: %v", err)
	}
	switch {
	case strings.HasPrefix(p.Topic, directPrefix):
		return nil, wire.Errorf(wire.BadRequest, "topic: %.64q stands for a client: send to it with POST /v1/messages", p.Topic)
	case isReserved(p.Topic):
		return nil, wire.Errorf(wire.BadRequest, "topic: nobody can publish to %.64q", p.Topic)
	}
	m := &mqttmsg.Message{
		Topic: p.Topic, From: from, QoS: p.QoS, Retain: p.Retain, Payload: p.Payload, Properties: p.Properties.Forwarded(),
	}
	size, limit := len(m.Topic)+len(m.Properties)+len(m.Payload), max(maxPayload, minPacket)
	if len(m.Properties) > 0 && size > limit { // see Limit
		return nil, wire.Errorf(wire.TooLarge, "topic, properties and payload have %d bytes: at most %d", size, limit)
	}
	if expiry := p.Properties.MessageExpiry; expiry.Set {
		m.Expires = expiresAt(now, expiry.Value)
	}
	return m, nil
}

// PropertiesOf returns the properties with which a subscriber would get m now.
func PropertiesOf(m *mqttmsg.Message, now time.Time) packet.Properties {
	p, _ := packet.ParseProperties(m.Properties) // the publisher's node has encoded them
	if m.Expires != 0 {
		p.MessageExpiry = packet.Some(secondsLeft(now, m.Expires))
	}
	return p
}
