package mqttclustertest

import (
	"testing"

	"imroute/node"
	"imroute/node/admin"
	"imroute/node/internal/mqtt/packet"
	"imroute/testdata/kit/pgrig"
	"imroute/testdata/kit/wait"
)

func TestWhileTheDatabaseIsDown(t *testing.T) {
	db := pgrig.Start(t)
	c := start(t, 2, func(cfg *node.Config) { cfg.Store = db.URL("imroute") })
	for _, id := range []string{"away", "reset"} {
		d := c.persistent(t, 0, id)
		d.Subscribe("queued/"+id, 1)
		d.Disconnect()
	}
	c.device(t, 0, "lamp").PublishWith(packet.Publish{Topic: "live/state", Payload: []byte("on"), QoS: 1, Retain: true})

	db.Stop()
	reader := c.device(t, 1, "reset", "live/#")
	for at, id := range []string{"at the writer", "at another node"} {
		sensor := c.device(t, at, id)
		for qos := range byte(3) {
			sensor.Publish("live/value", id, qos)
			reader.Take("live/value", id)
		}
	}

	db.Run()
	if !reader.Take("live/state", "on").Retain {
		t.Error("the retained message has no retain flag")
	}
	wait.Until(t, "the clean start to discard the former session", func() bool {
		page, err := c.api.MQTTSessions(t.Context(), admin.GroupQuery{})
		return err == nil && len(page.Sessions) == 1
	})
	if !c.persistent(t, 1, "away").Connack.SessionPresent {
		t.Error("the session of a client that stayed away is gone")
	}
}
