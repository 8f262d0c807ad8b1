package mqtt

import (
	"bytes"

	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/mqtt/packet"
)

// DetailsOf returns what the message hook learns of m beside its topic and payload.
func DetailsOf(m *mqttmsg.Message) *mqttmsg.Details {
	p, _ := packet.ParseProperties(m.Properties) // this node has encoded them
	d := &mqttmsg.Details{
		QoS: m.QoS, Retain: m.Retain,
		ContentType: p.ContentType.Value, ResponseTopic: p.ResponseTopic, CorrelationData: bytes.Clone(p.CorrelationData),
	}
	for _, u := range p.User {
		d.UserProperties = append(d.UserProperties, [2]string{u.Name, u.Value})
	}
	return d
}
