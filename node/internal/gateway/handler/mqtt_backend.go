package handler

import (
	"context"
	"slices"

	"imroute/mesh/wire"
	"imroute/node/auth"
	"imroute/node/internal/access"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/mqtt"
	"imroute/node/internal/mqtt/persist"
	"imroute/node/internal/routing"
	"imroute/node/internal/telemetry/refusal"
)

// A back end publishes as a client without a connection. Its message takes the steps of a PUBLISH: the policy,
// room at the store, the store, and then the router. It has no packet id and no successor to keep in order.

// Published says who has a back end's message.
type Published struct {
	Delivered bool // a connected subscriber
	Stored    bool // a queue, or the topic as its retained message
	Dropped   bool // the queue of some session had no room
}

// PublishFor publishes m in the name of m.From, and returns once the store and all nodes have it. It keeps m.
// After wire.Unknown the message may be published, and after any other error it is not.
func (c *Clients) PublishFor(ctx context.Context, tenant string, m *mqttmsg.Message) (Published, *wire.Error) {
	p := &backendPublish{c: c, from: wire.ClientID{Tenant: tenant, ID: m.From}, m: m, ended: make(chan *wire.Error, 1)}
	why := p.permit(ctx)
	if why == nil {
		why = p.start(ctx)
	}
	if why == nil {
		select {
		case why = <-p.ended:
		case <-ctx.Done(): // a stored message must still go live, so the steps go on
			why = wire.Errorf(wire.Unknown, "the store or a subscriber's node has not answered in time")
		}
	}
	if why == nil {
		return p.result, nil
	}
	if refusal.Is(why.Code) {
		c.Refusals.Report(refusal.Event{What: refusal.Message, Client: p.from, Target: m.Topic, Code: why.Code, Text: why.Text})
	}
	return Published{}, why
}

// backendPublish is a call of PublishFor. Each step begins when the one before has ended.
type backendPublish struct {
	c      *Clients
	from   wire.ClientID
	m      *mqttmsg.Message
	stored bool // the store has been asked
	result Published
	ended  chan *wire.Error // capacity 1
}

// caller is a back end as the policy sees it. Its API key takes the place of a token, and it publishes as a device does.
type caller wire.ClientID

func (c caller) Client() wire.ClientID    { return wire.ClientID(c) }
func (caller) Grants() *auth.Grants       { return nil }
func (caller) Program() (any, bool)       { return nil, false }
func (caller) OfServer() bool             { return true }
func (caller) IsDevice() bool             { return true }
func (caller) MostGroups() int            { return 0 }
func (caller) Consents() *access.Consents { return new(access.Consents) }

func (p *backendPublish) permit(ctx context.Context) (why *wire.Error) {
	c, m := p.c, p.m
	id := wire.MessageID{Instance: wire.NewID(), Counter: 1}
	pending := access.PendingMessage{ID: id, To: m.Topic, Payload: m.Payload, MQTT: mqtt.DetailsOf(m)}
	if m.Payload, why = c.Policy.ScreenPublish(ctx, caller(p.from), pending); why != nil {
		return why
	}
	if why := c.Policy.MaySpeak(p.from, m.Topic); why != nil {
		return why
	}
	if why := c.Policy.MayUseTopic(caller(p.from), nil, m.Topic); why != nil {
		return why
	}
	return c.Policy.MayPublish(ctx, caller(p.from), m.Topic, notJoined)
}

// start returns why the message does not set out, or nil.
func (p *backendPublish) start(ctx context.Context) *wire.Error {
	c, m := p.c, p.m
	if !c.Lease.Holds(clock.Now()) {
		return ErrNoLease
	}
	c.Queues.AwaitWebhookQueues(ctx)
	if !c.Queues.Concerns(m) {
		c.Queues.QueueForWebhook(p.from.Tenant, m)
		p.goLive(m, routing.Publishing{})
		return nil
	}
	leave := c.Queues.Admit(ctx, p.from.Tenant, m.Size())
	if leave == nil {
		return wire.Errorf(wire.Overloaded, "the tenant publishes faster than the store writes")
	}
	p.stored = true
	q := persist.Publication{Tenant: p.from.Tenant, Message: m, Epoch: persist.Unconnected}
	q.Served, q.Mixed = c.liveShares(q.Tenant, m.Topic)
	c.Queues.Publish(new(persist.Publisher), q, func(result persist.Published, why *wire.Error) {
		defer leave()
		switch {
		case why == nil:
			p.result = Published{Stored: result.Matched || m.Retain && len(m.Payload) > 0, Dropped: result.Dropped}
			live := *m
			live.At = result.At
			p.goLive(&live, afterStore(m.QoS, slices.Concat(q.Served, result.Vacant)))
		case persist.IsRefusal(why), why.Code == wire.Refused: // the latter: this cluster or node stores nothing
			p.ended <- why
		default:
			p.giveUp(why.Text)
		}
	})
	return nil
}

// goLive asks for an outcome also with QoS 0, so that a back end's next message cannot overtake this one.
func (p *backendPublish) goLive(m *mqttmsg.Message, how routing.Publishing) {
	p.c.publishAs(p.from, p, awaited(m), how)
}

// Ended takes the outcome of the live part.
func (p *backendPublish) Ended(_ uint64, o wire.Outcome) {
	p.result.Delivered = o.Code == wire.Delivered
	switch {
	case o.Code != wire.Delivered && o.Code != wire.Offline:
		p.giveUp((&wire.Error{Code: o.Code, Text: o.Text}).Error())
	case p.stored && p.m.QoS > 0 && len(o.Missed.IDs) > 0:
		p.storeFor(o.Missed.IDs)
	default:
		p.ended <- nil
	}
}

// storeFor leaves the message to the persistent members of shares whose other members have just gone.
func (p *backendPublish) storeFor(shares []string) {
	q := persist.Publication{Tenant: p.from.Tenant, Message: p.m, Only: shares}
	p.c.Queues.Publish(new(persist.Publisher), q, func(result persist.Published, why *wire.Error) {
		if why != nil {
			p.giveUp(why.Text)
			return
		}
		p.result.Stored, p.result.Dropped = p.result.Stored || result.Matched, p.result.Dropped || result.Dropped
		p.ended <- nil
	})
}

// giveUp ends a publish that the store or some subscribers may have.
func (p *backendPublish) giveUp(cause string) {
	if p.m.Retain {
		p.c.Queues.Republish(p.from, persist.Unconnected, p.m.Topic)
	}
	p.ended <- wire.Errorf(wire.Unknown, "the message may have been published: %s", cause)
}
