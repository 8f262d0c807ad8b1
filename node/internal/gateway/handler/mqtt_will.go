package handler

import (
	"context"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/mqtt"
	"imroute/node/internal/routing"
)

// shareTimeout is how long later wills wait for a share whose members have no room. The router
// goes on offering the will after that.
const shareTimeout = time.Second

// PublishWill brings a will to the connected subscribers, except the shares in skip. It returns when
// every node has it, and is called again after an error.
//
// Nodes recognise a repeat, but a share might give it to another member. So shares get the will
// last, when no error can follow.
func (c *Clients) PublishWill(ctx context.Context, tenant string, m *mqttmsg.Message, skip []string) error {
	if !c.Lease.Holds(clock.Now()) { // a mute that was lifted would drop the will for good
		return ErrNoLease
	}
	from := wire.ClientID{Tenant: tenant, ID: m.From}
	if why := c.Policy.MayPublishWill(ctx, from, m.Topic); why != nil {
		return why
	}
	if !c.Backends.Permits() { // otherwise a list that has ended with the session may have allowed the room
		if why := c.Policy.MayPublishWillOfAccount(ctx, from, m.Topic); why != nil {
			return why
		}
	}
	var shares []string
	postpone := func(share string) bool {
		if !slices.Contains(skip, share) {
			shares = append(shares, share)
		}
		return false
	}
	err := c.publishAndWait(ctx, from, m, routing.Publishing{Serves: postpone})
	if err != nil {
		return err
	}
	c.Queues.QueueForWebhook(tenant, m)
	if len(shares) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, shareTimeout)
	defer cancel()
	postponed := func(share string) bool { return slices.Contains(shares, share) }
	_ = c.publishAndWait(ctx, from, m, routing.Publishing{Serves: postponed, SharesOnly: true}) // the router counts a refusal
	return nil
}

// publishAndWait publishes in the name of a client, and returns nil once the recipients have m.
func (c *Clients) publishAndWait(ctx context.Context, from wire.ClientID, m *mqttmsg.Message, how routing.Publishing) error {
	ended := make(outcomeChan, 1)
	c.publishAs(from, ended, awaited(m), how)
	select {
	case o := <-ended:
		if o.Code == wire.Delivered || o.Code == wire.Offline {
			return nil
		}
		return &wire.Error{Code: o.Code, Text: o.Text}
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// awaited returns m for the router, which reports its outcome whatever its QoS.
func awaited(m *mqttmsg.Message) *wire.Forward {
	return &wire.Forward{To: m.Topic, Ack: wire.AckMode(max(m.QoS, 1)), Props: mqtt.Props(m), Payload: m.Payload}
}

// outcomeChan is a routing.Sender. It needs room for the outcomes of its messages.
type outcomeChan chan wire.Outcome

func (c outcomeChan) Ended(_ uint64, o wire.Outcome) { c <- o }
