package api

import (
	"context"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/filter"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/telemetry/refusal"
	"imroute/node/internal/transport"
	"imroute/raftfsm"
)

// Filters lists the subscriptions of a tenant that name no group: filters and shares.
func (s *Service) Filters(ctx context.Context, q admin.GroupQuery) (page admin.FilterPage, err error) {
	row := func(t wire.Topic, nodes []string, members, _ uint32) {
		_, stored := filter.CutStored(t.Name)
		page.Filters = append(page.Filters, admin.FilterRow{
			Filter: filter.Subscription(t), Tenant: t.Tenant, Nodes: nodes, Subscribers: members, Persistent: stored,
		})
	}
	page.Next, page.Errors, err = s.topicPage(ctx, q, wire.TopicFilter, row)
	return page, err
}

// probeReply adds what a node says about a session.
type probeReply struct {
	wire.ProbeReply
	Transport     string   `cbor:"5,keyasint,omitempty"`
	Subscriptions []string `cbor:"6,keyasint,omitempty"` // the first ones by name
	Subscribed    uint32   `cbor:"7,keyasint,omitempty"` // how many there are

	Last  []refusal.Record `cbor:"8,keyasint,omitempty"`
	Terms *transport.Terms `cbor:"9,keyasint,omitempty"` // of an MQTT client

	Holder wire.ClientID `cbor:"10,keyasint,omitzero"`
	Slot   uint32        `cbor:"11,keyasint,omitempty"`
	Slots  int           `cbor:"12,keyasint,omitempty"`

	Others []*probeReply `cbor:"13,keyasint,omitempty"` // for probeCall.Others, in order
}

// maxSubscriptions limits the names in a probeReply.
const maxSubscriptions = 20

// probe tells whether this node serves the session of a route, and describes it.
func (s *Service) probe(q wire.ProbeRequest) *probeReply {
	r := &probeReply{}
	r.Code = s.Owner.Probe(q.Client, q.Incarnation, q.Epoch)
	if r.Code != wire.OK {
		return r
	}
	s.Owner.Describe(q.Client, q.Epoch, &r.ProbeReply)
	r.Last = s.remembered(q.Client)
	if l := s.Owner.Current(); l != nil {
		s.describeSubscriber(l.Find(q.Client, q.Epoch), r)
	}
	return r
}

func (s *Service) describeSubscriber(h ownership.Holder, r *probeReply) {
	if h == nil {
		return
	}
	d := h.Details()
	var names []string
	for _, t := range d.Topics {
		if t.Kind != wire.TopicService {
			names = append(names, filter.Subscription(t))
		}
	}
	slices.Sort(names)
	r.Transport, r.Subscribed = d.Transport, uint32(len(names))
	r.Subscriptions = names[:min(len(names), maxSubscriptions)]
	r.Terms, r.Slots = d.Terms, d.Slots
	r.Holder, r.Slot = h.SlotHolder()
}

func connectionOf(t *transport.Terms) *admin.MQTTConnection {
	if t == nil {
		return nil
	}
	c := &admin.MQTTConnection{UserName: t.UserName, Version: t.Version, KeepAliveSeconds: uint32(t.KeepAlive)}
	if w := t.Will; w != nil {
		c.Will = &admin.MQTTWill{Topic: w.Topic, QoS: uint32(w.QoS), Retain: w.Retain, Size: uint32(w.Size), DelaySeconds: w.Delay}
	}
	return c
}

// storedSession returns the persistent MQTT session of a client. It returns nil if there is none, or
// if the store does not answer in time: where a client is must not depend on the store.
func (s *Service) storedSession(ctx context.Context, c wire.ClientID) *admin.StoredSession {
	serves := func(node raftfsm.Node) bool { return node.Addrs.MQTT != "" }
	if !slices.ContainsFunc(s.Table.Nodes(), serves) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	h, err := s.Stored.Head(ctx, c)
	if err != nil || !h.Persistent {
		return nil
	}
	return &admin.StoredSession{
		Subscriptions: uint32(h.Subscribed), Queued: h.Tail - h.Mark, Bytes: uint64(h.Bytes), Dropped: uint64(h.Dropped),
	}
}

// storedSubscriptions returns the first subscriptions of a persistent session, or none if the store does
// not answer in time.
func (s *Service) storedSubscriptions(ctx context.Context, c wire.ClientID) []string {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	names, err := s.Stored.FirstSubscriptions(ctx, c, maxSubscriptions)
	if err != nil {
		return nil
	}
	slices.Sort(names)
	return names
}
