package handler

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/auth"
	"imroute/node/internal/access"
	"imroute/node/internal/access/accounts"
	"imroute/node/internal/base/filter"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/gateway"
	"imroute/node/internal/hooks/admission"
	"imroute/node/internal/mqtt"
	"imroute/node/internal/routing"
	"imroute/node/internal/telemetry/refusal"
)

// mqttSession is the node as one MQTT connection sees it. It implements mqtt.Node.
type mqttSession struct {
	c *Clients
	s *gateway.Session
}

func (m mqttSession) Authenticate(ctx context.Context, clientID, userName, password string) (auth.Identity, *wire.Error) {
	id, err := m.c.Backends.Authenticate(ctx, clientID, userName, password)
	if err != nil {
		return id, wire.ErrorOf(err, wire.ConnectionLost)
	}
	m.s.Attachment = &state{permitted: true}
	return id, nil
}

func (m mqttSession) Adopt(account *accounts.Account) {
	m.s.Attachment = &state{account: account}
	m.s.MarkDevice()
}

func (m mqttSession) HideSenders() { m.s.HideSenders() }

func (m mqttSession) MayGetUninvited(from string) bool { return access.MayGetUninvited(m.s, from, 0) }

func (m mqttSession) Unsubscribed(subscription string) { m.c.Policy.Unsubscribed(m.s, subscription) }

func (m mqttSession) MayWrite(topic string) *wire.Error {
	return m.c.Policy.MayWrite(accountOf(m.s), topic)
}

func (m mqttSession) MayReceive(topic string) bool {
	return m.c.Policy.MayReceive(accountOf(m.s), topic)
}

func (m mqttSession) PermitPublish(topic string, payload []byte, qos byte, counter uint64) ([]byte, *wire.Error) {
	return m.permit(m.c.ctx, access.PendingMessage{ID: m.IDOfPublish(counter), To: topic, Payload: payload}, qos)
}

func (m mqttSession) PermitWill(will *mqttmsg.Message, counter uint64) ([]byte, *wire.Error) {
	pending := m.pending(will, counter)
	pending.MQTT.Will = true
	return m.permit(m.c.ctx, pending, will.QoS)
}

// pending returns a message as the hook sees it.
func (m mqttSession) pending(of *mqttmsg.Message, counter uint64) access.PendingMessage {
	return access.PendingMessage{ID: m.IDOfPublish(counter), To: of.Topic, Payload: of.Payload, MQTT: mqtt.DetailsOf(of)}
}

func (m mqttSession) permit(ctx context.Context, p access.PendingMessage, qos byte) (allowed []byte, why *wire.Error) {
	if why = m.MayWrite(p.To); why == nil {
		allowed, why = m.c.Policy.ScreenPublish(ctx, m.s, p)
	}
	if why != nil {
		f := &wire.Forward{To: p.To, Counter: p.ID.Counter, Ack: wire.AckMode(qos), Payload: p.Payload}
		m.c.sign(m.s, f)
		var sender routing.Sender = answeredByFront{s: m.s}
		if p.MQTT != nil && p.MQTT.Will { // the CONNACK tells every client
			sender = nobody{}
		}
		m.c.Router.Refuse(sender, f, why) // for metrics and traces
	}
	return allowed, why
}

// answeredByFront is a sender that needs no outcome, because the front answers its client.
type answeredByFront struct {
	nobody
	s *gateway.Session
}

func (a answeredByFront) HidesRefusal(ack wire.AckMode) bool { return a.s.HidesRefusal(ack) }

func (m mqttSession) PermitLater(waiting *mqttmsg.Message, decided func([]byte, *wire.Error)) {
	var payload []byte
	var why *wire.Error
	step := &admission.Step{
		Bytes: waiting.Size(),
		Ask: func(ctx context.Context) {
			payload, why = m.permit(ctx, m.pending(waiting, waiting.Counter), waiting.QoS)
		},
		Run:  func() { decided(payload, why) },
		Drop: func() { decided(nil, wire.Errorf(wire.Unknown, "the session has ended")) },
	}
	if !(hooked{m.c}).enqueue(m.s, step) {
		decided(nil, wire.Errorf(wire.Overloaded, "too many messages wait for the back end's decision"))
	}
}

func (m mqttSession) PermitSubscribe(filter string) *wire.Error {
	why := m.c.Policy.ScreenSubscription(m.c.ctx, m.s, filter)
	if why != nil && why.Code == wire.Overloaded { // the front would take a crowded hook for a limit, and refuse permanently
		return &wire.Error{Code: wire.Busy, Text: why.Text}
	}
	return why
}

func (m mqttSession) MayDequeue(topic string, subscribed func() bool) *wire.Error {
	return m.c.Policy.MayDequeue(m.s, topic, subscribed)
}

func (m mqttSession) Fences() uint32 { return m.c.Policy.Fences() }

func (m mqttSession) QueueGrant() mqttmsg.Grant { return m.c.Policy.QueueGrant(m.s, accountOf(m.s)) }

func (m mqttSession) SendsAsMember(topic string) bool {
	return m.c.Policy.SendsAsMember(m.s, accountOf(m.s), topic)
}

func (m mqttSession) Hides(of *mqttmsg.Message) bool {
	return m.c.Policy.HidesFromFilters(m.s, accountOf(m.s), of) && !stateOf(m.s).member.Has(groupOf(m.s, of.Topic))
}

func (m mqttSession) Admits(of *mqttmsg.Message) bool {
	return m.c.Policy.Admits(m.s, accountOf(m.s), of)
}

func (m mqttSession) MayDeliver(of *mqttmsg.Message) bool {
	return m.c.Policy.MayDeliver(m.s, accountOf(m.s), of)
}

func (m mqttSession) Recheck(of *mqttmsg.Message, done func(fences uint32, why *wire.Error)) {
	m.c.Policy.Recheck(m.s, accountOf(m.s), of, done)
}

func (m mqttSession) MayReachAll(user string) bool {
	return access.MayReachAll(m.s.Grants(), user) && (accountOf(m.s) == nil || m.MayWrite(mqttmsg.DirectPrefix+user) == nil)
}

func (m mqttSession) MayPublish(topic string) *wire.Error        { return m.c.mayPublish(m.s, topic) }
func (m mqttSession) Publish(to routing.Sender, f *wire.Forward) { m.c.publish(m.s, to, f) }
func (m mqttSession) Unsubscribe(subscription string)            { m.c.unsubscribe(m.s, subscription) }

func (m mqttSession) LiveShares(topic string) (live, mixed []string) {
	return m.c.liveShares(m.s.Client().Tenant, topic)
}

func (m mqttSession) Pin(liveShares []string) []filter.Pin {
	return m.c.Router.Pin(m.s.Client().Tenant, liveShares)
}

func (m mqttSession) PublishStored(to routing.Sender, f *wire.Forward, liveShares []string, pinned *routing.Pinned) {
	m.c.publishStored(m.s, to, f, liveShares, pinned)
}

func (m mqttSession) PublishToShare(to routing.Sender, f *wire.Forward, share string) {
	only := routing.Publishing{SharesOnly: true, Expected: []string{share}, Serves: func(row string) bool { return row == share }}
	m.c.publishAs(wire.ClientID{Tenant: m.s.Client().Tenant, ID: f.From}, to, f, only)
}

func (m mqttSession) IDOfSend(f *wire.Frame) wire.MessageID {
	return m.c.storedID(m.s, stateOf(m.s).sender, f).MessageID
}

func (m mqttSession) IDOfPublish(counter uint64) wire.MessageID {
	return wire.MessageID{Instance: stateOf(m.s).publisher(), Counter: counter}
}

func (m mqttSession) Excluded(topic string) *wire.Error {
	if why := m.MayWrite(topic); why != nil {
		return why
	}
	if why := m.c.Policy.MayUseTopic(m.s, accountOf(m.s), topic); why != nil {
		return why
	}
	if why := m.c.Policy.MaySpeak(m.s.Client(), topic); why != nil {
		return why
	}
	if why := m.c.Policy.MayDevicePublish(m.c.ctx, m.s, accountOf(m.s), topic, func() {}); why != nil { // also if nobody can tell
		return why
	}
	if why := m.c.Policy.MayPublish(m.c.ctx, m.s, topic, notJoined); why != nil && why.Code == wire.Forbidden {
		return why
	}
	return nil
}

func (m mqttSession) KeptOutOfRoom(topic string) *wire.Error {
	if why := m.c.Policy.MayDevicePublish(m.c.ctx, m.s, accountOf(m.s), topic, func() {}); why != nil && why.Code == wire.Forbidden {
		return why
	}
	return nil
}

func (m mqttSession) Subscribe(subscription string, stored bool, answered func(*wire.Error)) {
	m.c.subscribe(m.s, subscription, stored, answered)
}

func (m mqttSession) ScreensJoins() bool { return m.c.Policy.ScreensJoins(m.s) }
func (m mqttSession) Gather()            { stateOf(m.s).incarnation.Gather() }
func (m mqttSession) Flush()             { stateOf(m.s).incarnation.Flush() }
func (m mqttSession) MetAnother() bool   { return stateOf(m.s).metAnother }

func (m mqttSession) Refused(what refusal.What, target string, why *wire.Error) {
	m.c.Refusals.Report(refusal.Of(m.s, what, target, why))
}
