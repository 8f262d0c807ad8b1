package mqttapi

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/mqtt/persist"
)

// emitter takes the lines of an export.
type emitter = func(admin.ExportLine) error

// ExportMQTT emits the sessions of a user's devices, and the messages that these have published.
func (a *API) ExportMQTT(ctx context.Context, user wire.ClientID, emit emitter) error {
	ids, err := a.Store.SessionsOf(ctx, user)
	if err != nil {
		return err
	}
	for _, id := range ids {
		err := a.exportSession(ctx, wire.ClientID{Tenant: user.Tenant, ID: id}, func(line admin.ExportLine) error {
			line.Client = id
			return emit(line)
		})
		if err != nil {
			return err
		}
	}
	return a.Store.VisitPublished(ctx, user, a.exportAs(admin.ExportTypeMQTTPublished, user.Tenant, emit))
}

func (a *API) exportSession(ctx context.Context, client wire.ClientID, emit emitter) error {
	if err := emit(admin.ExportLine{Type: admin.ExportTypeMQTTSession}); err != nil {
		return err
	}
	err := a.Store.VisitSubscriptions(ctx, client, func(s *mqttmsg.Subscription) error {
		return emit(admin.ExportLine{Type: admin.ExportTypeMQTTSubscription, Filter: s.Text(), QoS: uint32(s.QoS)})
	})
	if err != nil {
		return err
	}
	if err := a.Store.VisitWill(ctx, client, a.exportAs(admin.ExportTypeMQTTWill, client.Tenant, emit)); err != nil {
		return err
	}
	return a.Store.VisitQueue(ctx, client, a.exportAs(admin.ExportTypeMQTTQueued, client.Tenant, emit))
}

func (a *API) exportAs(lineType, tenant string, emit emitter) persist.Visit {
	return func(m *mqttmsg.Message) error {
		return emit(admin.ExportLine{Type: lineType, MQTT: new(a.describeRetained(tenant, m))})
	}
}
