package api

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/store/mqttstate"
)

// MQTTSessions lists the persistent sessions of a tenant.
func (s *Service) MQTTSessions(ctx context.Context, q admin.GroupQuery) (admin.MQTTSessionPage, error) {
	page := admin.MQTTSessionPage{Sessions: []admin.MQTTSession{}}
	list, err := s.Stored.Sessions(ctx, mqttstate.ListQuestion{Tenant: q.Tenant, After: q.Cursor, Limit: q.Limit})
	for _, session := range list {
		row := admin.MQTTSession{Client: session.ID, Tenant: q.Tenant, Left: timeOf(session.Left), Stored: admin.StoredSession{
			Subscriptions: uint32(session.Subscribed), Queued: session.Queued, Bytes: uint64(session.Bytes), Dropped: uint64(session.Dropped),
		}}
		if session.Owner.Node != 0 {
			row.Node = s.Table.NameOf(session.Owner.Node)
		} else if session.Expiry != mqttstate.Never {
			row.Expires = timeOf(session.Left + int64(session.Expiry)*1000)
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
func (s *Service) DeleteMQTTSession(ctx context.Context, client wire.ClientID) error {
	found, err := s.Stored.DeleteSession(ctx, client)
	if err == nil && !found {
		return admin.Errorf(admin.StatusNotFound, "%s has no persistent session", client).WithHint("see `imctl mqtt sessions`")
	}
	return err
}
