package session

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/auth"
	"imroute/node/gateway"
	"imroute/node/internal/filter"
	"imroute/node/internal/hook"
	"imroute/node/internal/mqtt"
	"imroute/node/quorum"
	"imroute/node/route"
	"imroute/raftfsm"
)

// mqttSession is the node as one MQTT connection sees it. It implements mqtt.Node.
type mqttSession struct {
	c *Clients
	s *gateway.Session
}

// MQTT is mqtt.Config.Node.
func (c *Clients) MQTT(holder any) mqtt.Node {
	return mqttSession{c, holder.(*gateway.Session)}
}

func (m mqttSession) Ready() *wire.Error {
	c := m.c
	upgraded := func() bool { return c.Table.FeatureLevel() >= raftfsm.FilterFeatureLevel }
	if upgraded() {
		return nil
	}
	ctx, cancel := context.WithTimeout(c.ctx, quorum.ProposeTimeout)
	defer cancel()
	if c.Quorum.Refresh(ctx) == nil && upgraded() { // `cluster upgrade` does not wait for every node
		return nil
	}
	return wire.Errorf(wire.Unavailable, "this cluster does not know MQTT yet: once all nodes run this version, `imctl cluster upgrade`")
}

func (m mqttSession) Authenticate(ctx context.Context, clientID, userName, password string) (auth.Identity, *wire.Error) {
	id, err := m.c.Backends.Authenticate(ctx, clientID, userName, password)
	if err != nil {
		return id, wire.ErrorOf(err, wire.ConnectionLost)
	}
	m.s.Attachment = &state{permitted: true}
	return id, nil
}

func (m mqttSession) PermitPublish(topic string, payload []byte, counter uint64) ([]byte, *wire.Error) {
	return m.permit(m.c.ctx, topic, payload, counter)
}

func (m mqttSession) permit(ctx context.Context, topic string, payload []byte, counter uint64) ([]byte, *wire.Error) {
	allowed, why := m.c.Policy.ScreenPublish(ctx, m.s, m.IDOfPublish(counter), topic, payload)
	if why != nil {
		f := &wire.Forward{To: topic, Counter: counter, Payload: payload}
		m.c.sign(m.s, f)
		m.c.Router.Refuse(nobody{}, f, why) // for metrics and traces
	}
	return allowed, why
}

func (m mqttSession) PermitLater(topic string, payload []byte, size int, counter uint64, decided func([]byte, *wire.Error)) {
	var why *wire.Error
	step := &hook.Step{
		Bytes: size,
		Ask:   func(ctx context.Context) { payload, why = m.permit(ctx, topic, payload, counter) },
		Run:   func() { decided(payload, why) },
		Drop:  func() { decided(nil, wire.Errorf(wire.Unknown, "the session has ended")) },
	}
	if !(hooked{m.c}).enqueue(m.s, step) {
		decided(nil, wire.Errorf(wire.Overloaded, "too many messages wait for the back end's decision"))
	}
}

func (m mqttSession) PermitSubscribe(filter string) *wire.Error {
	return m.c.Policy.ScreenSubscription(m.c.ctx, m.s, filter)
}

func (m mqttSession) MayDequeue(topic string) bool { return m.c.Policy.MayDequeue(m.s, topic) }

func (m mqttSession) MayPublish(topic string) *wire.Error      { return m.c.mayPublish(m.s, topic) }
func (m mqttSession) Publish(to route.Sender, f *wire.Forward) { m.c.publish(m.s, to, f) }
func (m mqttSession) Unsubscribe(subscription string)          { m.c.unsubscribe(m.s, subscription) }

func (m mqttSession) LiveShares(topic string) (live, mixed []string) {
	return m.c.liveShares(m.s.Client().Tenant, topic)
}

func (m mqttSession) Pin(liveShares []string) []filter.Pin {
	return m.c.Router.Pin(m.s.Client().Tenant, liveShares)
}

func (m mqttSession) PublishStored(to route.Sender, f *wire.Forward, liveShares []string, pinned *route.Pinned) {
	m.c.publishStored(m.s, to, f, liveShares, pinned)
}

func (m mqttSession) PublishToShare(to route.Sender, f *wire.Forward, share string) {
	only := route.Publishing{SharesOnly: true, Expected: []string{share}, Serves: func(row string) bool { return row == share }}
	m.c.publishAs(wire.ClientID{Tenant: m.s.Client().Tenant, ID: f.From}, to, f, only)
}

func (m mqttSession) IDOfSend(f *wire.Frame) wire.MessageID {
	return storedID(m.s, stateOf(m.s).sender, f)
}

func (m mqttSession) IDOfPublish(counter uint64) wire.MessageID {
	return wire.MessageID{Instance: stateOf(m.s).publisher(), Counter: counter}
}

func (m mqttSession) Excluded(topic string) bool {
	why := m.c.Policy.MayPublishWill(m.c.ctx, m.s.Client(), topic)
	return why != nil && why.Code == wire.Forbidden
}

func (m mqttSession) Subscribe(subscription string, stored bool, answered func(*wire.Error)) {
	m.c.subscribe(m.s, subscription, stored, answered)
}
