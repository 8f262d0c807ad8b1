package handler

import (
	"imroute/mesh/wire"
	"imroute/node/internal/gateway"
	"imroute/node/internal/store"
)

// SendHeartbeat implements gateway.Backend.
func (c *Clients) SendHeartbeat(from wire.ClientID, s gateway.StreamedMessage, refused func()) {
	op := store.Op{
		Kind: store.Append, Tenant: from.Tenant, From: from.ID,
		To: store.AddressOf(s.Kind, s.To), Seq: store.Seq(s.Seq), Author: s.Author,
	}
	c.Coordinator.Do(op, DefaultTimeout, func(a store.Answer, why *wire.Error) {
		if why == nil && a.Code != wire.OK {
			refused()
		}
	})
}
