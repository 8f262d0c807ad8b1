package server

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/api"
)

func (f *fake) MQTTSessions(ctx context.Context, q admin.GroupQuery) (admin.MQTTSessionPage, error) {
	row := admin.MQTTSession{Client: "lamp", Left: new(time.Unix(1, 0).UTC()), Stored: admin.StoredSession{Queued: 2}}
	return admin.MQTTSessionPage{Sessions: []admin.MQTTSession{row}}, f.called(ctx, "MQTTSessions", q)
}

func (f *fake) DeleteMQTTSession(ctx context.Context, client wire.ClientID) error {
	return f.called(ctx, "DeleteMQTTSession", client)
}

func (f *fake) Retained(ctx context.Context, filter string, q admin.GroupQuery, values bool) (admin.RetainedPage, error) {
	if values {
		return admin.RetainedPage{Messages: []admin.RetainedMessage{lampValue}}, f.called(ctx, "RetainedValues", filter, q)
	}
	row := admin.RetainedMessage{Topic: "a/b", From: "lamp", QoS: 1, Size: 2}
	return admin.RetainedPage{Messages: []admin.RetainedMessage{row}}, f.called(ctx, "Retained", filter, q)
}

func (f *fake) DeleteRetained(ctx context.Context, tenant, topic string) error {
	return f.called(ctx, "DeleteRetained", tenant, topic)
}

func (f *fake) PublishMQTT(ctx context.Context, p api.Publication) (admin.PublishResult, error) {
	return admin.PublishResult{Result: admin.PublishStored, Dropped: true}, f.called(ctx, "PublishMQTT", p)
}

var lampValue = admin.RetainedMessage{
	Topic: "a/b", From: "lamp", QoS: 1, Size: 2, Payload: new("on"),
	Properties: &admin.MQTTProperties{UserProperties: [][2]string{{"unit", "lux"}}},
}

func (f *fake) RetainedValue(ctx context.Context, tenant, topic string) (admin.RetainedMessage, error) {
	return lampValue, f.called(ctx, "RetainedValue", tenant, topic)
}

func (f *fake) DeleteRetainedMatching(ctx context.Context, tenant, filter string) (int, error) {
	return 2, f.called(ctx, "DeleteRetainedMatching", tenant, filter)
}
