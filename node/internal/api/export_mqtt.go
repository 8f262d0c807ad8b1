package api

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/mqtt/persist"
)

// exportMQTT emits the sessions of a user's devices, and the messages that these have published.
func (o *Ops) exportMQTT(ctx context.Context, user wire.ClientID, emit Emit) error {
	ids, err := o.Stored.SessionsOf(ctx, user)
	if err != nil {
		return err
	}
	for _, id := range ids {
		err := o.exportSession(ctx, wire.ClientID{Tenant: user.Tenant, ID: id}, func(line admin.ExportLine) error {
			line.Client = id
			return emit(line)
		})
		if err != nil {
			return err
		}
	}
	return o.Stored.VisitPublished(ctx, user, o.exportAs(admin.ExportTypeMQTTPublished, user.Tenant, emit))
}

func (o *Ops) exportSession(ctx context.Context, client wire.ClientID, emit Emit) error {
	if err := emit(admin.ExportLine{Type: admin.ExportTypeMQTTSession}); err != nil {
		return err
	}
	err := o.Stored.VisitSubscriptions(ctx, client, func(s *mqttmsg.Subscription) error {
		return emit(admin.ExportLine{Type: admin.ExportTypeMQTTSubscription, Filter: s.Text(), QoS: uint32(s.QoS)})
	})
	if err != nil {
		return err
	}
	if err := o.Stored.VisitWill(ctx, client, o.exportAs(admin.ExportTypeMQTTWill, client.Tenant, emit)); err != nil {
		return err
	}
	return o.Stored.VisitQueue(ctx, client, o.exportAs(admin.ExportTypeMQTTQueued, client.Tenant, emit))
}

func (o *Ops) exportAs(lineType, tenant string, emit Emit) persist.Visit {
	return func(m *mqttmsg.Message) error {
		return emit(admin.ExportLine{Type: lineType, MQTT: new(o.describeRetained(tenant, m))})
	}
}
