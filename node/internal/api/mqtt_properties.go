package api

import (
	"encoding/base64"
	"reflect"
	"time"

	"imroute/node/admin"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/mqtt"
	"imroute/node/internal/mqtt/packet"
)

// propertiesFrom checks the properties of a request, which may be nil.
func propertiesFrom(in *admin.MQTTProperties) (p packet.Properties, err error) {
	if in == nil {
		return p, nil
	}
	if format := in.PayloadFormatIndicator; format != nil {
		if *format > 1 {
			return p, badRequest(`field "properties/payload_format_indicator" is %d: want 0 or 1`, *format)
		}
		p.PayloadFormat = packet.Some(byte(*format))
	}
	if in.MessageExpiryInterval != nil {
		p.MessageExpiry = packet.Some(*in.MessageExpiryInterval)
	}
	if in.ContentType != "" {
		if !packet.ValidString(in.ContentType) {
			return p, badString("content_type")
		}
		p.ContentType = packet.Some(in.ContentType)
	}
	if err := packet.CheckTopic(in.ResponseTopic); in.ResponseTopic != "" && err != nil {
		return p, badRequest(`field "properties/response_topic": %v`, err)
	}
	p.ResponseTopic = in.ResponseTopic
	for _, pair := range in.UserProperties {
		if !packet.ValidString(pair[0]) || !packet.ValidString(pair[1]) {
			return p, badString("user_properties")
		}
		p.User = append(p.User, packet.UserProperty{Name: pair[0], Value: pair[1]})
	}
	p.CorrelationData, err = correlationFrom(in)
	return p, err
}

func badString(field string) error {
	return badRequest(`field "properties/%s": want UTF-8 without U+0000, of at most %d bytes`, field, packet.MaxString)
}

// correlationFrom returns nil if there is none.
func correlationFrom(in *admin.MQTTProperties) (data []byte, err error) {
	switch {
	case in.CorrelationData != nil && in.CorrelationDataB64 != nil:
		return nil, badRequest(`fields "correlation_data" and "correlation_data_b64" are both given`).WithHint("give one of them")
	case in.CorrelationData != nil:
		data = []byte(*in.CorrelationData)
	case in.CorrelationDataB64 != nil:
		if data, err = base64.StdEncoding.Strict().DecodeString(*in.CorrelationDataB64); err != nil {
			return nil, badRequest(`field "properties/correlation_data_b64" is not valid base64: %v`, err).
				WithHint("standard alphabet, padded with =")
		}
	}
	if len(data) > packet.MaxString {
		return nil, badRequest(`field "properties/correlation_data" has %d bytes: at most %d`, len(data), packet.MaxString)
	}
	return data, nil
}

// propertiesOf returns nil if m has none.
func propertiesOf(m *mqttmsg.Message, now time.Time) *admin.MQTTProperties {
	p := mqtt.PropertiesOf(m, now)
	out := admin.MQTTProperties{ContentType: p.ContentType.Value, ResponseTopic: p.ResponseTopic}
	if p.PayloadFormat.Set {
		out.PayloadFormatIndicator = new(uint32(p.PayloadFormat.Value))
	}
	if p.MessageExpiry.Set {
		out.MessageExpiryInterval = new(p.MessageExpiry.Value)
	}
	if p.CorrelationData != nil {
		out.SetCorrelationData(p.CorrelationData)
	}
	for _, u := range p.User {
		out.UserProperties = append(out.UserProperties, [2]string{u.Name, u.Value})
	}
	if reflect.ValueOf(out).IsZero() {
		return nil
	}
	return &out
}
