package api

import (
	"context"
	"encoding/base64"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/mqtt/packet"
	"imroute/node/internal/store/mqttstate"
)

var errNoMQTT = admin.Errorf(admin.StatusNotFound, "this node stores nothing for MQTT")

// MQTTSessions lists the persistent sessions of a tenant.
func (o *Ops) MQTTSessions(ctx context.Context, q admin.GroupQuery) (admin.MQTTSessionPage, error) {
	page := admin.MQTTSessionPage{Sessions: []admin.MQTTSession{}}
	if o.Stored == nil {
		return page, errNoMQTT
	}
	list, err := o.Stored.Sessions(ctx, mqttstate.ListQuestion{Tenant: q.Tenant, After: q.Cursor, Limit: q.Limit})
	for _, s := range list {
		row := admin.MQTTSession{Client: s.ID, Tenant: q.Tenant, Left: timeOf(s.Left), Stored: admin.StoredSession{
			Subscriptions: uint32(s.Subscribed), Queued: s.Queued, Bytes: uint64(s.Bytes), Dropped: uint64(s.Dropped),
		}}
		if s.Owner.Node != 0 {
			row.Node = o.Table.NameOf(s.Owner.Node)
		} else if s.Expiry != mqttstate.Never {
			row.Expires = timeOf(s.Left + int64(s.Expiry)*1000)
		}
		page.Sessions = append(page.Sessions, row)
	}
	if len(list) > 0 && len(list) == q.Limit {
		page.Next = list[len(list)-1].ID
	}
	return page, err
}

// timeOf converts milliseconds since 1970. 0 is no time.
func timeOf(ms int64) *time.Time {
	if ms == 0 {
		return nil
	}
	return new(time.UnixMilli(ms).UTC())
}

// DeleteMQTTSession deletes the persistent session of a client.
func (o *Ops) DeleteMQTTSession(ctx context.Context, client wire.ClientID) error {
	if o.Stored == nil {
		return errNoMQTT
	}
	found, err := o.Stored.DeleteSession(ctx, client)
	if err == nil && !found {
		return admin.Errorf(admin.StatusNotFound, "%s has no persistent session", client).WithHint("see `imctl mqtt sessions`")
	}
	return err
}

// Retained lists the retained messages of a tenant that match a filter, or all if that is empty.
func (o *Ops) Retained(ctx context.Context, filter string, q admin.GroupQuery) (admin.RetainedPage, error) {
	page := admin.RetainedPage{Messages: []admin.RetainedMessage{}}
	if o.Stored == nil {
		return page, errNoMQTT
	}
	if err := packet.CheckFilter(filter); filter != "" && err != nil {
		return page, admin.Errorf(admin.StatusBadRequest, "filter: %v", err)
	}
	after, err := base64.RawURLEncoding.DecodeString(q.Cursor)
	if err != nil {
		return page, admin.Errorf(admin.StatusBadRequest, "the cursor is not from this list")
	}
	found, err := o.Stored.AllRetained(ctx, q.Tenant, filter, string(after), q.Limit)
	for _, m := range found.Messages {
		page.Messages = append(page.Messages, admin.RetainedMessage{
			Topic: m.Topic, Tenant: q.Tenant, From: m.From, QoS: uint32(m.QoS), Size: uint32(len(m.Payload)), Expires: timeOf(m.Expires),
		})
	}
	page.Next = base64.RawURLEncoding.EncodeToString([]byte(found.Next))
	return page, err
}

// DeleteRetained deletes the retained message of a topic.
func (o *Ops) DeleteRetained(ctx context.Context, tenant, topic string) error {
	if o.Stored == nil {
		return errNoMQTT
	}
	if err := packet.CheckTopic(topic); err != nil {
		return admin.Errorf(admin.StatusBadRequest, "topic: %v", err)
	}
	found, err := o.Stored.DeleteRetained(ctx, tenant, topic)
	if err == nil && !found {
		return admin.Errorf(admin.StatusNotFound, "%.200q has no retained message", topic).WithHint("see `imctl mqtt retained`")
	}
	return err
}
