package api

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/mqtt/persist"
)

// exportMQTT emits the sessions of a user's devices, and the messages that these have published.
func (s *Service) exportMQTT(ctx context.Context, user wire.ClientID, emit Emit) error {
	ids, err := s.Stored.SessionsOf(ctx, user)
	if err != nil {
		return err
	}
	for _, id := range ids {
		err := s.exportSession(ctx, wire.ClientID{Tenant: user.Tenant, ID: id}, func(line admin.ExportLine) error {
			line.Client = id
			return emit(line)
		})
		if err != nil {
			return err
		}
	}
	return s.Stored.VisitPublished(ctx, user, s.exportAs(admin.ExportTypeMQTTPublished, user.Tenant, emit))
}

func (s *Service) exportSession(ctx context.Context, client wire.ClientID, emit Emit) error {
	if err := emit(admin.ExportLine{Type: admin.ExportTypeMQTTSession}); err != nil {
		return err
	}
	err := s.Stored.VisitSubscriptions(ctx, client, func(sub *mqttmsg.Subscription) error {
		return emit(admin.ExportLine{Type: admin.ExportTypeMQTTSubscription, Filter: sub.Text(), QoS: uint32(sub.QoS)})
	})
	if err != nil {
		return err
	}
	if err := s.Stored.VisitWill(ctx, client, s.exportAs(admin.ExportTypeMQTTWill, client.Tenant, emit)); err != nil {
		return err
	}
	return s.Stored.VisitQueue(ctx, client, s.exportAs(admin.ExportTypeMQTTQueued, client.Tenant, emit))
}

func (s *Service) exportAs(lineType, tenant string, emit Emit) persist.Visit {
	return func(m *mqttmsg.Message) error {
		return emit(admin.ExportLine{Type: lineType, MQTT: new(s.describeRetained(tenant, m))})
	}
}
