package webtest_test

import (
	"fmt"
	"strings"
	"testing"

	"imroute/node/admin"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/wait"
)

// TestBrowserConsoleMQTT operates a broker with the console's page for MQTT.
func TestBrowserConsoleMQTT(t *testing.T) {
	browser := startBrowser(t)
	c := testcluster.Start(t, 1, testcluster.WithMQTT)
	p := openTab(t, browser, "console", "http://"+c.Nodes[0].Addrs().Admin+"/#mqtt")
	p.sees("#sessions-note", "none")
	plant := mqtttest.Connect(t, c.Nodes[0].MQTTAddr(), packet.Connect{Version: packet.V5, ClientID: "plant", CleanStart: true})

	operateSessions(t, p, c, plant)
	publishFromConsole(t, p, plant)
	browseRetained(t, p, plant)
	deleteRetained(t, p, c.Admin)
	if got := p.eval(`String(document.querySelectorAll("img, #mqtt b").length)`); got != "0" {
		t.Errorf("texts have become %s elements", got)
	}
}

func operateSessions(t *testing.T, p *tab, c *testcluster.Cluster, plant *mqtttest.Client) {
	addr := c.Nodes[0].MQTTAddr()
	lamp := mqtttest.Connect(t, addr, packet.Connect{
		Version: packet.V5, ClientID: markup, SessionExpiry: 3600, KeepAlive: 900, UserName: packet.Some("<b>plant</b>"),
		Will: &packet.Will{Topic: "<b>/state", Payload: []byte("gone"), QoS: 1, Retain: true, Delay: 30},
	})
	for _, filter := range []string{"<b>/+/set", "$share/lamps/jobs/#", "hall/light"} {
		lamp.Subscribe(filter, 1)
	}
	pump := mqtttest.Connect(t, addr, packet.Connect{Version: packet.V311, ClientID: "pump"})
	pump.Subscribe("pump/#", 1)
	pump.Disconnect()
	const pumpRow = `#session-list [data-key="pump"]`
	p.sees(pumpRow, "away since")
	for range 3 {
		plant.Publish("pump/speed", "1200", 1)
	}
	p.sees(pumpRow+` [data-label="Waiting"]`, "3")
	p.sees("#session-list a", markup)
	p.sees("#session-list tr", "online at n1")
	p.pictures("mqtt-sessions")

	p.click("#session-list a")
	for _, fact := range []string{"<b>plant</b>", "MQTT 5.0", "900 s", "<b>/state (QoS 1, 4 B, retained, after 30 s)"} {
		p.sees("#one-facts", fact)
	}
	p.pictures("mqtt-client")
	p.eval(`location.hash = "client=pump"`)
	p.sees("#one-facts", "pump/#")

	p.click(`nav a[href="#mqtt"]`)
	p.sees("#sessions-note", "2")
	p.click("#to-subscriptions")
	p.sees("#filter-list", "<b>/+/set")
	p.sees("#filter-list", "$share/lamps/jobs/#")
	p.sees("#topic-list", "hall/light")
	p.pictures("mqtt-subscriptions")

	p.click("#to-sessions")
	p.sees("#sessions-note", "2")
	p.search("pump")
	p.sees("#sessions-note", "1")
	p.click(pumpRow + " button")
	p.sees("#ask", "Delete the session of pump in the default tenant?")
	p.click("#ask-yes")
	p.sees("#sessions-note", "none")
	left, err := c.Admin.MQTTSessions(t.Context(), admin.GroupQuery{})
	if err != nil || len(left.Sessions) != 1 {
		t.Errorf("sessions: %+v, %v", left, err)
	}
}

func (p *tab) search(filter string) {
	p.t.Helper()
	p.fill("mqtt-filter", filter)
	p.click("#find-mqtt button")
}

// row selects an entry of the tree: "branch LEVEL/" or "topic TOPIC".
func row(key string) string { return fmt.Sprintf("#tree [data-key=%q]", key) }

func publishFromConsole(t *testing.T, p *tab, plant *mqtttest.Client) {
	plant.Subscribe("notes/#", 2)
	p.click("#to-retained")
	p.sees("#retained-note", "none")
	p.click("#publish-open")
	p.fill("publish-topic", "notes/#", "publish-payload", markup, "publish-qos", "2")
	p.click("#publish-retain")
	p.click("#publish-yes")
	p.sees("#publish-refused", "wildcard")
	p.pictures("mqtt-publish")
	p.fill("publish-topic", "notes/"+markup)
	p.click("#publish-yes")
	if got := plant.Take("notes/"+markup, markup); got.QoS != 2 {
		t.Errorf("the message has QoS %d", got.QoS)
	}
	p.sees("#tree pre", markup) // the only topic is open

	p.click("#tree .acts button")
	p.fill("publish-payload", "replaced")
	p.click("#publish-yes")
	plant.Take("notes/"+markup, "replaced")
	p.sees("#tree pre", "replaced")
}

func browseRetained(t *testing.T, p *tab, plant *mqtttest.Client) {
	retain := func(topic, payload string) packet.Publish {
		return packet.Publish{Topic: topic, Payload: []byte(payload), QoS: 1, Retain: true, PacketID: plant.NewID()}
	}
	for _, topic := range []string{"..", "/", "devices", strings.Repeat("deep/", 300) + "end"} {
		plant.PublishWith(retain(topic, "at "+topic))
	}
	plant.PublishWith(retain("firmware", "\xff\x00"))
	p.sees("#retained-note", "6") // a short list follows changes
	for key, payload := range map[string]string{"topic ..": "at ..", "topic /": "at /", "topic firmware": "ff 00"} {
		p.click(row(key) + " summary")
		p.sees(row(key)+" pre", payload)
	}

	for device := 0; device < 1500; device += 25 {
		var batch []packet.Packet
		for i := device; i < device+25; i++ {
			batch = append(batch, new(retain(fmt.Sprintf("devices/d%d/state", i), `{"on":true,"level":80}`)))
			batch = append(batch, new(retain(fmt.Sprintf("devices/d%d/battery", i), "97")))
		}
		plant.Send(batch...)
		for range batch {
			plant.Expect(packet.PUBACK)
		}
	}
	p.search("devices/#")
	p.sees("#retained-note", "3,001, as of")
	p.click("#to-retained")
	p.sees("#retained-note", "3,006, as of")
	p.pictures("mqtt-closed")

	devices := row("branch devices/")
	p.sees(devices, "3,000 topics")
	p.click(devices + " summary")
	p.sees(row("more"), "Show 100 more of 1,400")
	p.click(row("more") + " button")
	p.sees(row("more"), "Show 100 more of 1,300")
	if got := p.eval(`String(document.querySelectorAll("#tree li").length)`); got != "208" {
		t.Errorf("the tree has %s rows, want 7 at the root, 200 devices and the button", got)
	}
	p.sees(devices+" li:nth-child(3)", "d2/") // not d10
	p.click(row("branch d2/") + " summary")
	p.sees(row("branch d2/"), "battery")
	p.click(row("topic devices/d2/state") + " summary")
	p.sees("#tree pre", `{"on":true,"level":80}`)
	p.pictures("mqtt-tree")
}

// deleteRetained deletes a topic and branches. No more must go than the page shows.
func deleteRetained(t *testing.T, p *tab, api *admin.Client) {
	confirm := func(question, outcome string) {
		t.Helper()
		p.sees("#ask", question)
		p.click("#ask-yes")
		p.sees("#said", outcome)
	}
	p.click(row("topic devices/d2/state") + " .acts button:last-child")
	confirm("devices/d2/state", "The retained message is deleted.")
	p.sees("#retained-note", "3,005, as of")
	p.sees(row("topic devices/d2/battery"), "d2/battery") // the branch above it has stayed open

	p.search("a/#/b")
	p.sees("#retained-note", "filter: ")
	p.search("+/+/battery")
	p.sees("#retained-note", "1,500, as of")
	p.click(row("branch devices/") + " > button")
	p.pictures("mqtt-delete")
	confirm("match devices/+/battery,", "1,500 retained messages are deleted.")

	p.click("#to-retained")
	p.sees("#retained-note", "1,505, as of")
	p.click(row("branch devices/") + " > button")
	confirm("match devices/+/#,", "1,499 retained messages are deleted.")

	p.search("deep/#")
	p.sees("#tree pre", "deep/end")
	p.click("#retained-delete")
	confirm("match deep/#,", "1 retained message is deleted.")
	wait.For(t, "the other topics", func() error {
		page, err := api.Retained(t.Context(), "", admin.GroupQuery{})
		var topics []string
		for _, m := range page.Messages {
			topics = append(topics, m.Topic)
		}
		if got := strings.Join(topics, " "); got != ".. / devices firmware notes/"+markup {
			return fmt.Errorf("left: %q, %v", got, err)
		}
		return nil
	})
}
