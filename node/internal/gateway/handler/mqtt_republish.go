package handler

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/mqtt"
	"imroute/node/internal/routing"
)

// Republish brings retained messages to the connected subscribers again, in their order. Shares get none,
// because another member may have had it. It returns when every node has them all.
func (c *Clients) Republish(ctx context.Context, tenant string, all []*mqttmsg.Message) (err error) {
	ended, instance := make(outcomeChan, len(all)), wire.NewID()
	mayWait := func() bool { return c.Lease.Holds(clock.Now()) }
	for i, m := range all {
		if !mayWait() { // the table may lack subscriptions
			return ErrNoLease
		}
		f := &wire.Forward{
			Tenant: tenant, From: m.From, To: m.Topic, Kind: kindOf(m.Topic), Instance: instance,
			Counter: mqttmsg.Again | uint64(i), Ack: wire.AckOwner, Props: mqtt.Props(m), Payload: m.Payload,
		}
		c.Router.Publish(ended, f, routing.Publishing{Serves: func(string) bool { return false }, MayWait: mayWait})
	}
	for range all {
		select {
		case o := <-ended:
			if o.Code != wire.Delivered && o.Code != wire.Offline && o.Code.Class() != wire.Final {
				err = &wire.Error{Code: o.Code, Text: o.Text}
			}
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return err
}
