package webtest_test

import (
	"fmt"
	"testing"

	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/node/internal/test/faults"
	"imroute/testdata/kit/tier"
)

// TestBrowserConsoleShowsMQTT looks at a device while it is connected, and at its queue while it is away.
func TestBrowserConsoleShowsMQTT(t *testing.T) {
	tier.Long(t, "starts a cluster and a browser")
	browser := startBrowser(t)
	c := faults.Start(t, faults.Options{MQTT: true, Timings: faults.DefaultTimings()})
	lamp := mqtttest.Connect(t, c.Nodes[1].MQTT, packet.Connect{Version: packet.V311, ClientID: "lamp"})
	lamp.Subscribe("$u/lamp", 1)
	lamp.Subscribe("<b>bold</b>/#", 1)
	for i := range 21 {
		lamp.Subscribe(fmt.Sprint("light/", i), 1)
	}
	p := openTab(t, browser, "console", "http://"+c.Nodes[0].AdminAddr+"/#client=lamp")
	for _, fact := range []string{"mqtt", "$u/lamp · <b>bold</b>/# · light/0", "and 3 more", "0 waiting"} {
		p.sees("#one-facts", fact)
	}

	lamp.Disconnect()
	button := mqtttest.Connect(t, c.Nodes[2].MQTT, packet.Connect{Version: packet.V311, ClientID: "button", CleanStart: true})
	button.Publish("light/1", "on", 1)
	p.sees("#one-facts", "1 waiting")
}
