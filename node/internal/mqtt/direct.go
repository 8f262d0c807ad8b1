package mqtt

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strconv"
	"strings"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/base/recent"
	"imroute/node/internal/mqtt/packet"
	"imroute/node/internal/mqtt/persist"
)

// Topics that stand for clients.
const (
	directPrefix   = mqttmsg.DirectPrefix
	presencePrefix = mqttmsg.PresencePrefix
)

// isReserved reports whether a topic or filter has a meaning of its own.
func isReserved(topic string) bool {
	if !strings.HasPrefix(topic, "$") {
		return false
	}
	return strings.HasPrefix(topic, directPrefix) || strings.HasPrefix(topic, presencePrefix) || strings.HasPrefix(topic, "$share/")
}

// User properties of direct messages.
const (
	propertyFrom  = "from"  // the sender's id
	propertyFault = "fault" // the error number of an answer
)

// sendDirect sends a message to a client or user. r is nil only with QoS 0.
func (c *conn) sendDirect(r *receipt, to string, m *mqttmsg.Message, props *packet.Properties) *wire.Error {
	f := &wire.Frame{Type: wire.TypeSend, To: to, ID: c.nextID(), Payload: m.Payload}
	if err := wire.ToClient.ValidateTo(to); err != nil {
		c.refusePublish(r, m.Topic, wire.Errorf(wire.BadRequest, "%v", err))
		return nil
	}
	if why := c.node.MayWrite(m.Topic); why != nil {
		c.refusePublish(r, m.Topic, why)
		return nil
	}
	isAnswer := props.CorrelationData != nil && props.ResponseTopic == ""
	if asked, ok := parseTicket(props.CorrelationData); ok && isAnswer {
		f.Re, f.ReInstance, f.Fault = asked.Counter, asked.Instance, faultOf(props.User)
		props.CorrelationData = nil
	}
	rest := mqttmsg.Message{QoS: m.QoS, Expires: m.Expires, Properties: props.Forwarded()}
	if m.QoS > 0 && f.Re == 0 { // the store has no place for Re, and such an answer is for somebody who waits
		f.Keep = 1
		c.nameDevice(&rest, to)
	}
	f.Props = rest.Append(nil)
	if f.Keep != 0 && m.QoS == 2 && c.persistent {
		key, why := c.keyFor(r, m.Topic)
		if why != nil {
			r.storeFailed(why)
			return nil
		}
		f.Instance = key
	}
	if asked := requestOf(props); asked != nil {
		asked.to = to
		c.remember(c.node.IDOfSend(f), asked)
	}
	if c.in.halted(r) {
		r.drop()
		return nil
	}
	if m.QoS > 0 {
		f.Ack = wire.AckOwner
		if !c.expectOutcome(r, f) {
			r.abort(errEnded)
			return errEnded
		}
	} else {
		c.recordRecipient(f.ID, m.Topic)
		if r != nil {
			r.answer(packet.Success, "")
		}
	}
	c.host.Send(f)
	return nil
}

// nameDevice puts the device into the properties of a stored message, because the store knows only users.
// The user's other SDK clients get the message too, but only if the sender may reach them all.
func (c *conn) nameDevice(rest *mqttmsg.Message, to string) {
	switch user := (wire.ClientID{ID: to}).User(); {
	case !c.node.MayReachAll(user):
		rest.Confine(to)
	case to != user:
		rest.Topic = to
	}
}

// expectOutcome gives r the outcome of f. A message for the store first waits for space, and
// expectOutcome returns false if the session ends meanwhile.
func (c *conn) expectOutcome(r *receipt, f *wire.Frame) bool {
	if f.Keep == 0 {
		c.expectResult(f.ID, func(o wire.Outcome) { r.Ended(0, o) })
		return true
	}
	leave := c.admit(r.size)
	if leave == nil {
		return false
	}
	overdue := time.AfterFunc(clusterTimeout, leave) // a session that has ended may get no result
	c.expectResult(f.ID, func(o wire.Outcome) {
		if overdue.Stop() {
			leave()
		}
		r.Ended(0, o)
	})
	return true
}

// keyFor records the packet id of a message in the persistent session. It returns a key that a repeat
// after a reconnect gets too, so that the message is stored once.
func (c *conn) keyFor(r *receipt, topic string) (uint64, *wire.Error) {
	if !c.awaitStored() {
		return 0, errEnded
	}
	var key uint64
	done := make(chan *wire.Error, 1)
	q := c.publicationOf(r, &mqttmsg.Message{Topic: topic, From: c.host.Client().ID, QoS: 2})
	c.server.Store.Publish(&c.in.publisher, q, func(result persist.Published, why *wire.Error) {
		key = result.At
		done <- why
	})
	select {
	case why := <-done:
		return key, why
	case <-c.host.Fenced():
		return 0, errEnded
	}
}

func faultOf(list []packet.UserProperty) uint32 {
	for _, p := range list {
		if n, err := strconv.ParseUint(p.Value, 10, 32); p.Name == propertyFault && err == nil {
			return uint32(n)
		}
	}
	return 0
}

// matchDirect returns the delivery of a message to this client, or nil if no subscription takes it.
// An answer to the request re goes to that request's response topic.
func (c *conn) matchDirect(m *mqttmsg.Message, re wire.MessageID, fault uint32) *delivery {
	own := c.host.Client()
	c.mu.Lock()
	asked := c.requestLocked(re, m.From)
	topics := []string{directPrefix + own.ID, directPrefix + own.User()}
	if asked != nil {
		topics = slices.Insert(topics, 0, asked.topic)
	}
	topic, how := c.subs.firstMatch(topics, m)
	wanted := topic != "" && !c.comesFromStoreLocked(m, how)
	c.mu.Unlock()
	if !wanted {
		return nil
	}
	if re.Counter != 0 && asked == nil {
		asked = &request{} // still an answer, which nobody answers
	}
	return &delivery{c: c, m: c.asDirect(m, topic, asked, fault), how: how, direct: true}
}

// asDirect returns a copy of m on a topic, which names its sender and tells how to answer it. asked
// is the request that m answers, or nil.
func (c *conn) asDirect(m *mqttmsg.Message, topic string, asked *request, fault uint32) *mqttmsg.Message {
	direct := *m
	direct.Topic = topic
	if c.version != packet.V5 {
		return &direct
	}
	props, _ := packet.ParseProperties(m.Properties) // the sender's node has encoded them
	props.User = slices.DeleteFunc(props.User, func(p packet.UserProperty) bool {
		return p.Name == propertyFrom || fault != 0 && p.Name == propertyFault
	})
	props.User = append(props.User, packet.UserProperty{Name: propertyFrom, Value: m.From})
	if fault != 0 {
		props.User = append(props.User, packet.UserProperty{Name: propertyFault, Value: strconv.FormatUint(uint64(fault), 10)})
	}
	switch {
	case asked != nil:
		props.CorrelationData = asked.correlation
	case props.ResponseTopic == "" && props.CorrelationData == nil && m.Sender != 0 && !packet.HasWildcard(m.From):
		props.ResponseTopic = directPrefix + m.From
		props.CorrelationData = ticket(wire.MessageID{Instance: m.Sender, Counter: m.Counter})
	}
	direct.Properties = props.Forwarded()
	return &direct
}

// A ticket is the correlation data of a message that had none: this mark, and the message's id. An
// answer with a ticket is an answer as the SDKs know it.
const ticketMark = "re:\x00"

func ticket(id wire.MessageID) []byte {
	b := binary.BigEndian.AppendUint64([]byte(ticketMark), id.Instance)
	return binary.BigEndian.AppendUint64(b, id.Counter)
}

func parseTicket(data []byte) (wire.MessageID, bool) {
	b, marked := bytes.CutPrefix(data, []byte(ticketMark))
	if !marked || len(b) != 16 {
		return wire.MessageID{}, false
	}
	id := wire.MessageID{Instance: binary.BigEndian.Uint64(b), Counter: binary.BigEndian.Uint64(b[8:])}
	return id, id.Instance != 0 && id.Counter != 0
}

// request says how the client wants the answers to one of its messages. An answer from an SDK names
// only the id of that message.
type request struct {
	topic       string
	correlation []byte
	to          string // the client or user that was asked; empty: the subscribers of a topic
}

// requests has the client's latest requests, by id.
type requests = recent.Map[wire.MessageID, *request]

// Limits of the requests that a connection remembers.
const (
	maxRequests     = 256
	maxRequestBytes = 1 << 10 // of response topic and correlation data
)

// requestOf copies the request in a message's properties, or returns nil.
func requestOf(p *packet.Properties) *request {
	if p.ResponseTopic == "" || len(p.ResponseTopic)+len(p.CorrelationData) > maxRequestBytes {
		return nil
	}
	return &request{topic: p.ResponseTopic, correlation: bytes.Clone(p.CorrelationData)}
}

func (c *conn) remember(id wire.MessageID, asked *request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.requests == nil {
		c.requests = &requests{Limit: maxRequests}
	}
	c.requests.Put(id, asked)
}

// requestLocked returns the request that a client answers, or nil. Ids are easy to guess, so the
// client must be one that was asked.
func (c *conn) requestLocked(id wire.MessageID, from string) *request {
	if c.requests == nil {
		return nil
	}
	asked, known := c.requests.Get(id)
	if !known || asked.to != "" && asked.to != from && asked.to != (wire.ClientID{ID: from}).User() {
		return nil
	}
	return asked
}
