package api

import (
	"context"
	"fmt"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/mqtt"
	"imroute/node/internal/mqtt/packet"
)

// PublishMQTT checks the topic and the properties itself.
func (s *Service) PublishMQTT(ctx context.Context, p Publication) (admin.PublishResult, error) {
	props, err := propertiesFrom(p.Properties)
	if err != nil {
		return admin.PublishResult{}, err
	}
	publish := &packet.Publish{Topic: p.Topic, Payload: p.Payload, QoS: p.QoS, Retain: p.Retain, Properties: props}
	m, why := mqtt.Compose(p.From.ID, publish, s.MaxPayload, s.now())
	if why != nil {
		return admin.PublishResult{}, why
	}
	got, why := s.Sessions.PublishFor(ctx, p.From.Tenant, m)
	switch {
	case why != nil && why.Code == wire.Forbidden:
		hint := fmt.Sprintf(`the rules for the client %q apply: change them, or name another sender in "from"`, p.From.ID)
		return admin.PublishResult{}, &admin.Error{Code: why.Code, Status: admin.StatusForbidden, Text: why.Text, Hint: hint}
	case why != nil:
		return admin.PublishResult{}, why
	case got.Delivered:
		return admin.PublishResult{Result: admin.PublishDelivered, Dropped: got.Dropped}, nil
	case got.Stored:
		return admin.PublishResult{Result: admin.PublishStored, Dropped: got.Dropped}, nil
	}
	return admin.PublishResult{Result: admin.PublishNoSubscribers, Dropped: got.Dropped}, nil
}
