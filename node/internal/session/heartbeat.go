package session

import (
	"imroute/mesh/wire"
	"imroute/node/internal/front/heartbeat"
	"imroute/node/internal/history"
)

var _ heartbeat.Sender = (*Clients)(nil)

// SendHeartbeat implements heartbeat.Sender.
func (c *Clients) SendHeartbeat(from wire.ClientID, s heartbeat.Stream, refused func()) {
	op := history.Op{
		Kind: history.Append, Tenant: from.Tenant, From: from.ID,
		To: history.AddressOf(s.Kind, s.To), Seq: history.Seq(s.Seq), Author: s.Author,
	}
	c.Keeper.Do(op, DefaultTimeout, func(a history.Answer, why *wire.Error) {
		if why == nil && a.Code != wire.OK {
			refused()
		}
	})
}
