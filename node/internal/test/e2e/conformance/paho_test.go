package conformance

import (
	"context"
	"net"
	"net/url"
	"time"

	paho5 "github.com/eclipse/paho.golang/paho"
	paho311 "github.com/eclipse/paho.mqtt.golang"

	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
)

// pahoClient hides which of Paho's two Go libraries is used.
type pahoClient struct {
	arrived   chan arrival
	present   bool
	subscribe func(filter string)
	publish   func(m arrival)
	leave     func()
}

type arrival struct {
	topic, payload string
	qos            byte
	retained       bool
	responseTopic  string // only in 5.0
}

// pahoOptions are those of a client with a persistent session.
type pahoOptions struct {
	id, will string // will is a topic, or empty
	conn     net.Conn
}

func pahoStory(r *rig) {
	connect := func(node int, name, will string) (*pahoClient, net.Conn) {
		conn := r.dial(node).Conn
		options := pahoOptions{id: r.prefix + name, will: will, conn: conn}
		if r.v == packet.V5 {
			return connectPaho5(r, options), conn
		}
		return connectPaho311(r, options), conn
	}
	expect := func(c *pahoClient, want arrival) {
		r.Helper()
		if r.v != packet.V5 {
			want.responseTopic = ""
		}
		select {
		case got := <-c.arrived:
			same(r, "message", got, want)
		case <-time.After(mqtttest.Timeout):
			r.Fatalf("%+v did not arrive", want)
		}
	}

	sender, senderConn := connect(first, "sender", r.topic("will"))
	state := arrival{topic: r.topic("state"), payload: "on", qos: 1, retained: true}
	sender.publish(state)
	phone, _ := connect(second, "phone", "")
	phone.subscribe(r.topic("+"))
	expect(phone, state)
	for _, qos := range []byte{2, 1, 0} {
		live := arrival{topic: r.topic("live"), payload: "hello", qos: qos, responseTopic: "reply"}
		sender.publish(live)
		expect(phone, live)
	}

	tablet, _ := connect(second, "tablet", "")
	tablet.subscribe(r.topic("inbox/#"))
	tablet.leave()
	queued := arrival{topic: r.topic("inbox/a"), payload: "queued", qos: 2}
	sender.publish(queued)
	tablet, _ = connect(first, "tablet", "")
	same(r, "session present", tablet.present, true)
	expect(tablet, queued)

	_ = senderConn.Close()
	expect(phone, arrival{topic: r.topic("will"), payload: "gone", qos: 1})
}

func connectPaho311(r *rig, o pahoOptions) *pahoClient {
	c := &pahoClient{arrived: make(chan arrival, 16)}
	wait := func(token paho311.Token) {
		r.Helper()
		if !token.WaitTimeout(mqtttest.Timeout) || token.Error() != nil {
			r.Fatalf("%T did not succeed: %v", token, token.Error())
		}
	}
	options := paho311.NewClientOptions().AddBroker(o.conn.RemoteAddr().String())
	options.SetClientID(o.id).SetCleanSession(false).SetProtocolVersion(uint(packet.V311)).SetAutoReconnect(false)
	options.SetCustomOpenConnectionFn(func(*url.URL, paho311.ClientOptions) (net.Conn, error) { return o.conn, nil })
	options.SetDefaultPublishHandler(func(_ paho311.Client, m paho311.Message) {
		c.arrived <- arrival{topic: m.Topic(), payload: string(m.Payload()), qos: m.Qos(), retained: m.Retained()}
	})
	if o.will != "" {
		options.SetWill(o.will, "gone", 1, false)
	}
	client := paho311.NewClient(options)
	connected := client.Connect()
	wait(connected)
	c.present = connected.(*paho311.ConnectToken).SessionPresent()
	c.subscribe = func(filter string) { wait(client.Subscribe(filter, 2, nil)) }
	c.publish = func(m arrival) { wait(client.Publish(m.topic, m.qos, m.retained, m.payload)) }
	c.leave = func() { client.Disconnect(uint(mqtttest.Timeout.Milliseconds())) }
	r.Cleanup(c.leave)
	return c
}

func connectPaho5(r *rig, o pahoOptions) *pahoClient {
	c := &pahoClient{arrived: make(chan arrival, 16)}
	ctx, cancel := context.WithTimeout(r.Context(), 4*mqtttest.Timeout)
	r.Cleanup(cancel)
	received := func(got paho5.PublishReceived) (bool, error) {
		p := got.Packet
		c.arrived <- arrival{p.Topic, string(p.Payload), p.QoS, p.Retain, p.Properties.ResponseTopic}
		return true, nil
	}
	client := paho5.NewClient(paho5.ClientConfig{
		Conn: o.conn, PacketTimeout: mqtttest.Timeout, OnPublishReceived: []func(paho5.PublishReceived) (bool, error){received},
	})
	hello := &paho5.Connect{ClientID: o.id, KeepAlive: 60, Properties: &paho5.ConnectProperties{SessionExpiryInterval: new(uint32(3600))}}
	if o.will != "" {
		hello.WillMessage = &paho5.WillMessage{Topic: o.will, Payload: []byte("gone"), QoS: 1}
	}
	ack, err := client.Connect(ctx, hello)
	same(r, "connect", err, nil)
	c.present = ack.SessionPresent
	c.subscribe = func(filter string) {
		_, err := client.Subscribe(ctx, &paho5.Subscribe{Subscriptions: []paho5.SubscribeOptions{{Topic: filter, QoS: 2}}})
		same(r, "subscribe", err, nil)
	}
	c.publish = func(m arrival) {
		_, err := client.Publish(ctx, &paho5.Publish{
			Topic: m.topic, Payload: []byte(m.payload), QoS: m.qos, Retain: m.retained,
			Properties: &paho5.PublishProperties{ResponseTopic: m.responseTopic},
		})
		same(r, "publish", err, nil)
	}
	c.leave = func() { _ = client.Disconnect(&paho5.Disconnect{}) } // it may have left already
	r.Cleanup(c.leave)
	return c
}
