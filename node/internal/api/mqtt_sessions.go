package api

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/store/mqttstate"
)

// MQTTSessions lists the persistent sessions of a tenant.
func (o *Ops) MQTTSessions(ctx context.Context, q admin.GroupQuery) (admin.MQTTSessionPage, error) {
	page := admin.MQTTSessionPage{Sessions: []admin.MQTTSession{}}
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
	found, err := o.Stored.DeleteSession(ctx, client)
	if err == nil && !found {
		return admin.Errorf(admin.StatusNotFound, "%s has no persistent session", client).WithHint("see `imctl mqtt sessions`")
	}
	return err
}
