package mqttclienttest

import (
	"fmt"
	"testing"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/testdata/kit/pgrig"
	"imroute/testdata/kit/tier"
)

func TestStoredDirectMessages(t *testing.T) {
	run := func(t *testing.T, c *cluster) {
		t.Run("properties", func(t *testing.T) { directProperties(t, c) })
		t.Run("between devices", func(t *testing.T) { requestBetweenDevicesOfUsers(t, c) })
		t.Run("as others see them", func(t *testing.T) { directAsOthersSeeIt(t, c) })
	}
	t.Run("embedded", func(t *testing.T) { run(t, start(t, 2, nil)) })
	t.Run("PostgreSQL", func(t *testing.T) {
		tier.Long(t, "starts a database")
		database := pgrig.Start(t).URL("imroute")
		run(t, start(t, 2, func(cfg *node.Config) { cfg.Store = database }))
	})
}

func withEveryProperty(topic string, qos byte) packet.Publish {
	return packet.Publish{Topic: topic, QoS: qos, Payload: []byte("text"), Properties: packet.Properties{
		PayloadFormat: packet.Some[byte](1), ContentType: packet.Some("text/plain"), MessageExpiry: packet.Some[uint32](3600),
		ResponseTopic: "back", CorrelationData: []byte{qos}, User: []packet.UserProperty{{Name: "unit", Value: "K"}},
	}}
}

func directProperties(t *testing.T, c *cluster) {
	clean, away := c.device(t, 1, hello("ann/clean")), c.device(t, 1, persistent("ann/away"))
	clean.Subscribe("$u/ann", 2)
	away.Subscribe("$u/ann", 2)
	away.Disconnect()
	sender := c.device(t, 0, hello("sender"))
	take := func(d *mqtttest.Client, qos byte) {
		t.Helper()
		p := d.Take("$u/ann", "text")
		got, want := p.Properties, withEveryProperty("", qos).Properties
		expect(t, "QoS", p.QoS, qos)
		expect(t, "format", got.PayloadFormat, want.PayloadFormat)
		expect(t, "content type", got.ContentType, want.ContentType)
		expect(t, "expiry", got.MessageExpiry.Value > 3000 && got.MessageExpiry.Value <= 3600, true)
		expect(t, "request", fmt.Sprint(got.ResponseTopic, got.CorrelationData), fmt.Sprint("back", []byte{qos}))
		expect(t, "user properties", property(p, "unit")+" "+property(p, "from"), "K sender")
	}
	for _, qos := range []byte{1, 2} {
		sender.PublishWith(withEveryProperty("$u/ann", qos))
		take(clean, qos)
	}
	away = c.device(t, 0, persistent("ann/away"))
	take(away, 1)
	take(away, 2)
}

// requestBetweenDevicesOfUsers has the ids that clients with a token get. The caller is away when the
// answer comes.
func requestBetweenDevicesOfUsers(t *testing.T, c *cluster) {
	callee := c.device(t, 1, hello("plant/valve"))
	siblings := []*mqtttest.Client{c.device(t, 1, hello("plant/pump")), c.device(t, 0, persistent("plant/fan"))}
	for _, d := range append(siblings, callee) {
		d.Subscribe("$u/plant", 2)
	}
	caller := c.device(t, 0, persistent("op/desk"))
	caller.Subscribe("$u/op/desk", 2)
	for _, qos := range []byte{1, 2} {
		props := packet.Properties{ResponseTopic: "$u/op/desk", CorrelationData: []byte{qos}}
		caller.PublishWith(packet.Publish{Topic: "$u/plant/valve", QoS: qos, Payload: []byte("open"), Properties: props})
		caller.Disconnect()
		callee.PublishWith(answerTo(callee.Take("$u/plant", "open"), "done"))
		caller = c.device(t, 0, persistent("op/desk"))
		expect(t, "correlation data", string(caller.Take("$u/op/desk", "done").Properties.CorrelationData), string([]byte{qos}))
	}
	caller.Publish("$u/plant", "for all", 1)
	for _, d := range siblings {
		d.Take("$u/plant", "for all")
	}
}

func directAsOthersSeeIt(t *testing.T, c *cluster) {
	app, device := c.sdk(t, 1, "reader"), c.device(t, 0, persistent("writer"))
	device.Subscribe("back", 1)
	for _, qos := range []byte{1, 2} {
		device.PublishWith(withEveryProperty("$u/reader", qos))
		m := must(app.Receive(patient(t)))(t)
		expect(t, "at the SDK", string(m.Payload), "text")
		m.Reply([]byte("read"))
		expect(t, "correlation data", string(device.Take("back", "read").Properties.CorrelationData), string([]byte{qos}))
	}
	page := must(c.admin.Messages(patient(t), admin.ConversationRef{User: "reader", Kind: wire.ToUser, With: "writer"}, admin.MessageQuery{Limit: 10}))(t)
	expect(t, "messages in the history", len(page.Messages), 2)
	for _, m := range page.Messages {
		expect(t, "in the history", m.From+" "+*m.Payload, "writer text")
	}
}
