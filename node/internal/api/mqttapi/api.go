// Package mqttapi is MQTT as back ends see it: messages in JSON, over the HTTP API and in the event webhook.
// It only translates. Package handler publishes, and package persist has what is retained and queued.
package mqttapi

import (
	"context"
	"encoding/base64"
	"fmt"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/api"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/gateway/handler"
	"imroute/node/internal/mqtt"
	"imroute/node/internal/mqtt/packet"
	"imroute/node/internal/mqtt/persist"
)

// API answers the calls that publish and read messages. Its methods are safe for concurrent use.
type API struct {
	Clients    *handler.Clients
	Store      *persist.Store
	MaxPayload int
	Now        func() time.Time // the cluster's time
}

func badRequest(format string, args ...any) *admin.Error {
	return admin.Errorf(admin.StatusBadRequest, format, args...)
}

func (a *API) PublishMQTT(ctx context.Context, p api.Publication) (admin.PublishResult, error) {
	props, err := propertiesFrom(p.Properties)
	if err != nil {
		return admin.PublishResult{}, err
	}
	publish := &packet.Publish{Topic: p.Topic, Payload: p.Payload, QoS: p.QoS, Retain: p.Retain, Properties: props}
	m, why := mqtt.Compose(p.From.ID, publish, a.MaxPayload, a.Now())
	if why != nil {
		return admin.PublishResult{}, why
	}
	got, why := a.Clients.PublishFor(ctx, p.From.Tenant, m)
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

func (a *API) RetainedValue(ctx context.Context, tenant, topic string) (admin.RetainedMessage, error) {
	if err := packet.CheckTopic(topic); err != nil {
		return admin.RetainedMessage{}, badRequest("topic: %v", err)
	}
	page, err := a.Store.AllRetained(ctx, tenant, topic, "", 1)
	if err != nil {
		return admin.RetainedMessage{}, err
	}
	if len(page.Messages) == 0 {
		return admin.RetainedMessage{}, admin.Errorf(admin.StatusNotFound, "%.200q has no retained message", topic).
			WithHint("see `imctl mqtt retained`")
	}
	return a.describeRetained(tenant, page.Messages[0]), nil
}

func (a *API) RetainedValues(ctx context.Context, filter string, q admin.GroupQuery) (admin.RetainedPage, error) {
	page := admin.RetainedPage{Messages: []admin.RetainedMessage{}}
	if err := packet.CheckFilter(filter); filter != "" && err != nil {
		return page, badRequest("filter: %v", err)
	}
	after, err := base64.RawURLEncoding.DecodeString(q.Cursor)
	if err != nil {
		return page, badRequest("the cursor is not from this list")
	}
	found, err := a.Store.AllRetained(ctx, q.Tenant, filter, string(after), q.Limit)
	for _, m := range found.Messages {
		page.Messages = append(page.Messages, a.describeRetained(q.Tenant, m))
	}
	page.Next = base64.RawURLEncoding.EncodeToString([]byte(found.Next))
	return page, err
}

func (a *API) describeRetained(tenant string, m *mqttmsg.Message) admin.RetainedMessage {
	out := admin.RetainedMessage{
		Topic: m.Topic, Tenant: tenant, From: m.From, QoS: uint32(m.QoS), Size: uint32(len(m.Payload)), Properties: propertiesOf(m, a.Now()),
	}
	out.SetPayload(m.Payload)
	if m.Expires != 0 {
		out.Expires = new(time.UnixMilli(m.Expires).UTC())
	}
	return out
}

func (a *API) DeleteRetainedMatching(ctx context.Context, tenant, filter string) (int, error) {
	if err := packet.CheckFilter(filter); err != nil {
		return 0, badRequest("filter: %v", err)
	}
	n, err := a.Store.DeleteRetainedMatching(ctx, tenant, filter)
	if err != nil && n > 0 {
		return n, &admin.Error{
			Code: wire.Unknown, Status: admin.StatusTimeout, Err: err, Hint: "repeat the call",
			Text: fmt.Sprintf("%d retained messages are deleted, and more may be left: %v", n, err),
		}
	}
	return n, err
}
