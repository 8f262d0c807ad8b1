package mqtttest

import "imroute/node/internal/mqtt/packet"

// NewID returns a packet identifier that this client has not used lately.
func (c *Client) NewID() uint16 {
	c.lastID = max(c.lastID+1, 1)
	return c.lastID
}

// Login sends hello and returns the server's answer.
func (c *Client) Login(hello packet.Connect) *packet.Connack {
	c.t.Helper()
	c.Send(&hello)
	return c.Expect(packet.CONNACK).(*packet.Connack)
}

// Subscribe subscribes to one filter, and demands that the server grant the QoS.
func (c *Client) Subscribe(filter string, qos byte) {
	c.t.Helper()
	c.SubscribeWith(packet.Subscription{Filter: filter, QoS: qos}, 0)
}

// SubscribeWith is Subscribe with options and a subscription identifier, which may be 0.
func (c *Client) SubscribeWith(s packet.Subscription, id uint32) {
	c.t.Helper()
	ack := c.TrySubscribe(packet.Subscribe{Subscriptions: []packet.Subscription{s}, SubscriptionID: id})
	if ack.Reasons[0] != packet.Reason(s.QoS) {
		c.t.Fatalf("SUBSCRIBE %.80q with QoS %d: %v %s", s.Filter, s.QoS, ack.Reasons[0], ack.ReasonString)
	}
}

// TrySubscribe sends p under a new identifier and returns its answer, with one reason per filter.
func (c *Client) TrySubscribe(p packet.Subscribe) *packet.Suback {
	c.t.Helper()
	p.PacketID = c.NewID()
	c.Send(&p)
	ack := c.Expect(packet.SUBACK).(*packet.Suback)
	if ack.PacketID != p.PacketID || len(ack.Reasons) != len(p.Subscriptions) {
		c.t.Fatalf("%s was answered with %s", Describe(&p), Describe(ack))
	}
	return ack
}

// Unsubscribe removes subscriptions and returns the answer.
func (c *Client) Unsubscribe(filters ...string) *packet.Unsuback {
	c.t.Helper()
	p := packet.Unsubscribe{PacketID: c.NewID(), Filters: filters}
	c.Send(&p)
	ack := c.Expect(packet.UNSUBACK).(*packet.Unsuback)
	if ack.PacketID != p.PacketID || c.Version == packet.V5 && len(ack.Reasons) != len(filters) {
		c.t.Fatalf("%s was answered with %s", Describe(&p), Describe(ack))
	}
	return ack
}

// Publish publishes a message, and demands that the server accept it.
func (c *Client) Publish(topic, payload string, qos byte) {
	c.t.Helper()
	c.PublishWith(packet.Publish{Topic: topic, Payload: []byte(payload), QoS: qos})
}

// PublishWith is Publish for any packet.
func (c *Client) PublishWith(p packet.Publish) {
	c.t.Helper()
	if r := c.TryPublish(p); r.Failed() {
		c.t.Fatalf("%s: %v", Describe(&p), r)
	}
}

// TryPublish sends p and completes the exchange of its QoS. It returns the reason in PUBACK or
// PUBREC. A packet identifier of 0 is replaced with a new one.
func (c *Client) TryPublish(p packet.Publish) packet.Reason {
	c.t.Helper()
	if p.QoS > 0 && p.PacketID == 0 {
		p.PacketID = c.NewID()
	}
	c.Send(&p)
	switch p.QoS {
	case 0:
		return packet.Success
	case 1:
		return c.ExpectAck(packet.PUBACK, p.PacketID).Reason
	}
	r := c.ExpectAck(packet.PUBREC, p.PacketID).Reason
	if r.Failed() {
		return r
	}
	c.SendAck(packet.PUBREL, p.PacketID)
	if done := c.ExpectAck(packet.PUBCOMP, p.PacketID); done.Reason != packet.Success {
		c.t.Fatalf("%s ended with %s", Describe(&p), Describe(done))
	}
	return r
}

// SendAck sends a PUBACK, PUBREC, PUBREL or PUBCOMP that reports success.
func (c *Client) SendAck(kind packet.Type, id uint16) {
	c.t.Helper()
	c.Send(&packet.Ack{Kind: kind, PacketID: id})
}

// ExpectAck returns the next acknowledgement of a kind, which must be for the identifier.
func (c *Client) ExpectAck(kind packet.Type, id uint16) *packet.Ack {
	c.t.Helper()
	ack := c.Expect(kind).(*packet.Ack)
	if ack.PacketID != id {
		c.t.Fatalf("got %s, want the one for packet %d", Describe(ack), id)
	}
	return ack
}

// Receive returns the next PUBLISH without acknowledging it.
func (c *Client) Receive() *packet.Publish {
	c.t.Helper()
	return c.Expect(packet.PUBLISH).(*packet.Publish)
}

// Acknowledge completes the exchange for a PUBLISH of the server.
func (c *Client) Acknowledge(p *packet.Publish) {
	c.t.Helper()
	switch p.QoS {
	case 1:
		c.SendAck(packet.PUBACK, p.PacketID)
	case 2:
		c.SendAck(packet.PUBREC, p.PacketID)
		c.ExpectAck(packet.PUBREL, p.PacketID)
		c.SendAck(packet.PUBCOMP, p.PacketID)
	}
}

// Take receives and acknowledges the next PUBLISH, which must have this topic and payload.
func (c *Client) Take(topic, payload string) *packet.Publish {
	c.t.Helper()
	p := c.Receive()
	if p.Topic != topic || string(p.Payload) != payload {
		c.t.Fatalf("%q got %s, want %.80q on %.80q", c.hello.ClientID, Describe(p), payload, topic)
	}
	c.Acknowledge(p)
	return p
}

// Ping sends PINGREQ and waits for PINGRESP.
func (c *Client) Ping() {
	c.t.Helper()
	c.Send(&packet.Pingreq{})
	c.Expect(packet.PINGRESP)
}

// Disconnect ends the connection normally, and waits until the server has closed it.
func (c *Client) Disconnect() {
	c.t.Helper()
	c.Send(&packet.Disconnect{})
	c.Rest()
	c.Drop()
}

// Drop closes the connection without a DISCONNECT.
func (c *Client) Drop() { _ = c.Conn.Close() }

// ExpectClose waits until the server closes the connection. In 5.0, its last packet must be a
// DISCONNECT or CONNACK with the reason.
func (c *Client) ExpectClose(want packet.Reason) {
	c.t.Helper()
	rest := c.Rest()
	c.Drop()
	if c.Version != packet.V5 {
		return
	}
	got := packet.Success
	if len(rest) > 0 {
		switch last := rest[len(rest)-1].(type) {
		case *packet.Disconnect:
			got = last.Reason
		case *packet.Connack:
			got = last.Reason
		}
	}
	if got != want {
		c.t.Fatalf("%q was not closed with %v; last packets:%s", c.hello.ClientID, want, describe(rest))
	}
}
