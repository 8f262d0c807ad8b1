package mqttclienttest

import (
	"encoding/json"
	"errors"
	"fmt"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
)

// TestMixedWorlds lets MQTT clients meet SDKs and back ends. The two sides are at different nodes.
func TestMixedWorlds(t *testing.T) {
	c := start(t, 2, nil)
	for name, test := range map[string]func(*testing.T, *cluster){
		"group":              meetInGroup,
		"back end":           sendFromBackEnd,
		"stored":             storedDirect,
		"stored once":        storedDirectOnce,
		"direct":             directBetweenDevices,
		"window":             directWithinWindow,
		"request of an SDK":  requestOfSDK,
		"request over HTTP":  requestOverHTTP,
		"request of MQTT":    requestOfDevice,
		"request among MQTT": requestAmongDevices,
		"presence":           watchPresence,
		"reserved topics":    reservedTopics,
	} {
		t.Run(name, func(t *testing.T) { test(t, c) })
	}
}

func meetInGroup(t *testing.T, c *cluster) {
	app, device := c.sdk(t, 0, "browser"), c.device(t, 1, hello("lamp"))
	if err := app.Join(patient(t), "room/1"); err != nil {
		t.Fatal(err)
	}
	device.SubscribeWith(packet.Subscription{Filter: "room/+", QoS: 1, NoLocal: true}, 0)
	device.Publish("room/1", "on", 1)
	m := must(app.Receive(patient(t)))(t)
	expect(t, "at the SDK", fmt.Sprintf("%s %s %s", m.From, m.Group, m.Payload), "lamp room/1 on")

	must(app.SendTo(patient(t), client.ToGroup("room/1"), []byte("off"), client.WithAck(wire.AckOwner)))(t)
	expect(t, "QoS with an ack", device.Take("room/1", "off").QoS, 1)
	must(app.SendTo(patient(t), client.ToGroup("room/1"), []byte("dim"), client.WithAck(wire.AckNone)))(t)
	expect(t, "QoS without", device.Take("room/1", "dim").QoS, 0)
	must(app.SendTo(patient(t), client.ToGroup("room/1"), []byte("kept"), client.Keep()))(t)
	expect(t, "QoS with keep", device.Take("room/1", "kept").QoS, 1)
}

// send sends over HTTP, and returns the result when there is one.
func (c *cluster) send(t *testing.T, q admin.SendRequest, payload string) <-chan string {
	q.Payload, q.TimeoutMS = &payload, uint32(mqtttest.Timeout.Milliseconds())
	result, ctx := make(chan string, 1), patient(t)
	go func() {
		r, err := c.admin.Send(ctx, q)
		if err != nil {
			r.Result = err.Error()
		}
		result <- r.Result
	}()
	return result
}

func sendFromBackEnd(t *testing.T, c *cluster) {
	acked := admin.SendRequest{To: "pump", Ack: "client"}
	expect(t, "not connected", <-c.send(t, acked, "1"), "offline")
	device := c.device(t, 1, hello("pump"))
	expect(t, "not subscribed", <-c.send(t, acked, "2"), "offline")

	device.Subscribe("$u/pump", 1)
	result := c.send(t, acked, "3")
	p := device.Receive()
	device.Ping()
	expect(t, "results before the PUBACK", len(result), 0)
	device.Acknowledge(p)
	expect(t, "acknowledged", <-result, "delivered")
	expect(t, "sender", property(p, "from"), "api")

	expect(t, "with keep", <-c.send(t, admin.SendRequest{To: "pump", Keep: true}, "4"), "stored")
	device.Take("$u/pump", "4")
	<-c.send(t, admin.SendRequest{Kind: "prefix", To: "pum"}, "5")
	device.Take("$u/pump", "5")

	device.Subscribe("$u/pump", 0)
	expect(t, "with QoS 0", <-c.send(t, acked, "6"), "delivered")
	device.Take("$u/pump", "6")
}

func storedDirect(t *testing.T, c *cluster) {
	phone := c.device(t, 1, persistent("eve/phone"))
	phone.Subscribe("$u/eve/phone", 1)
	phone.Disconnect()
	app := c.sdk(t, 0, "adam")
	must(app.Send(patient(t), "eve", []byte("away"), client.Keep()))(t)
	c.device(t, 0, hello("snake")).Publish("$u/eve", "apple", 1)

	phone = c.device(t, 0, persistent("eve/phone"))
	expect(t, "first sender", property(phone.Take("$u/eve/phone", "away"), "from"), "adam")
	expect(t, "second sender", property(phone.Take("$u/eve/phone", "apple"), "from"), "snake")
	for _, text := range []string{"here", "once"} {
		must(app.Send(patient(t), "eve", []byte(text), client.Keep()))(t)
		phone.Take("$u/eve/phone", text)
	}
}

// storedDirectOnce repeats a message with QoS 2 after a reconnect.
func storedDirectOnce(t *testing.T, c *cluster) {
	bank := c.device(t, 0, persistent("bank"))
	bank.Subscribe("$u/bank", 2)
	p := packet.Publish{Topic: "$u/bank", QoS: 2, PacketID: 7, Payload: []byte("pay")}
	till := c.device(t, 0, persistent("till"))
	till.Send(&p)
	till.ExpectAck(packet.PUBREC, 7)
	till = c.device(t, 1, persistent("till"))
	p.Dup = true
	till.PublishWith(p)
	till.Publish("$u/bank", "next", 2)
	bank.Take("$u/bank", "pay")
	bank.Take("$u/bank", "next")
}

func directBetweenDevices(t *testing.T, c *cluster) {
	from, to := c.device(t, 0, hello("left")), c.device(t, 1, hello("right/a"))
	to.Subscribe("$u/right", 1)
	claims := []packet.UserProperty{{Name: "from", Value: "boss"}, {Name: "unit", Value: "K"}}
	from.PublishWith(packet.Publish{Topic: "$u/right/a", Payload: []byte("hi"), Properties: packet.Properties{User: claims}})
	p := to.Take("$u/right", "hi")
	expect(t, "sender", property(p, "from"), "left")
	expect(t, "other properties", property(p, "unit"), "K")
}

// directWithinWindow sends more at once than the client takes.
func directWithinWindow(t *testing.T, c *cluster) {
	h := hello("narrow")
	h.ReceiveMaximum = 1
	device, app := c.device(t, 1, h), c.sdk(t, 0, "flood")
	device.Subscribe("$u/narrow", 1)
	const count = 50
	results := make(chan wire.Code, count)
	for i := range count {
		done := func(r client.Result) { results <- r.Code }
		must(app.SendAsync("narrow", fmt.Append(nil, i), wire.AckClient, mqtttest.Timeout, done))(t)
	}
	for i := range count {
		p := device.Receive()
		device.Ping()
		expect(t, "messages beyond the window", len(device.Pending()), 0)
		expect(t, "payload", string(p.Payload), fmt.Sprint(i))
		device.Acknowledge(p)
		expect(t, "result", <-results, wire.Delivered)
	}
}

// answerTo returns the answer to a request, as the standard describes it.
func answerTo(request *packet.Publish, payload string) packet.Publish {
	return packet.Publish{
		Topic: request.Properties.ResponseTopic, QoS: 1, Payload: []byte(payload),
		Properties: packet.Properties{CorrelationData: request.Properties.CorrelationData},
	}
}

func requestOfSDK(t *testing.T, c *cluster) {
	app, device := c.sdk(t, 0, "asker"), c.device(t, 1, hello("meter"))
	device.Subscribe("$u/meter", 1)
	replies, ctx := make(chan string), patient(t)
	ask := func() {
		reply, err := app.Request(ctx, client.ToClient("meter"), []byte("read"))
		if fault, ok := errors.AsType[*client.Fault](err); ok {
			replies <- fmt.Sprint("fault ", fault.Code)
			return
		}
		replies <- fmt.Sprintf("%s %v", reply.Payload, err)
	}
	go ask()
	device.PublishWith(answerTo(device.Take("$u/meter", "read"), "42"))
	expect(t, "reply", <-replies, "42 <nil>")
	go ask()
	failure := answerTo(device.Take("$u/meter", "read"), "broken")
	failure.Properties.User = []packet.UserProperty{{Name: "fault", Value: "404"}}
	device.PublishWith(failure)
	expect(t, "reply", <-replies, "fault 404")
}

func requestOverHTTP(t *testing.T, c *cluster) {
	device := c.device(t, 1, hello("valve"))
	device.Subscribe("$u/valve", 1)
	replies, ctx := make(chan string), patient(t)
	go func() {
		reply, err := c.admin.Request(ctx, admin.Request{To: "valve", Payload: new("read")})
		payload, failure := reply.Bytes()
		replies <- fmt.Sprintf("%s %v", payload, errors.Join(err, failure))
	}()
	device.PublishWith(answerTo(device.Take("$u/valve", "read"), "42"))
	expect(t, "reply", <-replies, "42 <nil>")
}

func requestOfDevice(t *testing.T, c *cluster) {
	app, device := c.sdk(t, 0, "oracle"), c.device(t, 1, hello("curious"))
	if err := app.Join(patient(t), "questions"); err != nil {
		t.Fatal(err)
	}
	device.Subscribe("answers/#", 1)
	for _, topic := range []string{"$u/oracle", "questions"} {
		for qos := range byte(3) {
			mark := fmt.Append(nil, topic, qos)
			props := packet.Properties{ResponseTopic: "answers/curious", CorrelationData: mark}
			device.PublishWith(packet.Publish{Topic: topic, QoS: qos, Payload: []byte("why"), Properties: props})
			must(app.Receive(patient(t)))(t).Reply([]byte("because"))
			p := device.Take("answers/curious", "because")
			expect(t, "correlation data", string(p.Properties.CorrelationData), string(mark))
		}
	}
}

func requestAmongDevices(t *testing.T, c *cluster) {
	h := hello("caller")
	h.RequestResponseInfo = true
	caller, callee := c.device(t, 0, h), c.device(t, 1, hello("callee"))
	back := caller.Connack.ResponseInfo
	caller.Subscribe(back, 1)
	callee.Subscribe("$u/callee", 1)
	for qos := range byte(3) {
		props := packet.Properties{ResponseTopic: back, CorrelationData: []byte{qos}}
		caller.PublishWith(packet.Publish{Topic: "$u/callee", QoS: qos, Payload: []byte("ping"), Properties: props})
		callee.PublishWith(answerTo(callee.Take("$u/callee", "ping"), "pong"))
		expect(t, "correlation data", string(caller.Take(back, "pong").Properties.CorrelationData), string([]byte{qos}))
	}
}

func watchPresence(t *testing.T, c *cluster) {
	watcher := c.device(t, 0, persistent("watcher"))
	expectState := func(online bool, node string) {
		t.Helper()
		var state struct {
			Client, Node string
			Online       bool
		}
		p := watcher.Receive()
		err := json.Unmarshal(p.Payload, &state)
		if err != nil || p.Topic != "$presence/door" || state.Client != "door" || state.Online != online || state.Node != node {
			t.Fatalf("got %s (%v), want online %v at %q", mqtttest.Describe(p), err, online, node)
		}
	}
	watcher.Subscribe("$presence/door", 1)
	expect(t, "messages before the SUBACK", len(watcher.Pending()), 0)
	expectState(false, "")
	door := c.device(t, 1, hello("door"))
	expectState(true, "n2")
	watcher = c.device(t, 1, persistent("watcher"))
	expectState(true, "n2")
	door.Drop()
	expectState(false, "")
}

func reservedTopics(t *testing.T, c *cluster) {
	spy := c.device(t, 0, hello("spy"))
	for _, filter := range []string{"$u/victim", "$u/+", "$u/#", "$share/g/$u/spy", "$presence/#", "$presence/a/b/c"} {
		expect(t, filter, subscribeReason(spy, filter), packet.NotAuthorized)
	}
	expect(t, "false presence", publishReason(spy, "$presence/victim"), packet.NotAuthorized)
	expect(t, "no id", publishReason(spy, "$u/a/b/c").Failed(), true)

	spy.Subscribe("#", 1)
	victim := c.device(t, 0, hello("victim"))
	victim.Subscribe("$u/victim", 1)
	victim.Publish("$u/spy", "not subscribed", 1)
	spy.Publish("$u/victim", "secret", 1)
	victim.Take("$u/victim", "secret")
	victim.Publish("open", "last", 1)
	spy.Take("open", "last")
}
