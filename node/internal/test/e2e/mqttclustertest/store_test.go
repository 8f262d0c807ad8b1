package mqttclustertest

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

// TestOperatorsAndTheStore follows a session through a check, a backup, a quota and a deletion.
func TestOperatorsAndTheStore(t *testing.T) {
	tier.Long(t, "two clusters with a store")
	old := start(t, 3, nil)
	away := old.persistent(t, 1, "bob/phone")
	away.Subscribe("news/#", 2)
	away.Subscribe("status", 1)
	away.Disconnect()
	will := &packet.Will{Topic: "status", Payload: []byte("gone"), QoS: 1}
	sensor := mqtttest.Connect(t, old.nodes[2].MQTTAddr(), packet.Connect{Version: packet.V5, ClientID: "sensor", Will: will})
	sensor.PublishWith(packet.Publish{Topic: "news/a", Payload: []byte("kept"), QoS: 2, Retain: true})

	wait.Until(t, "the copies to agree", func() bool {
		copies, err := old.api.VerifyStore(t.Context())
		return err == nil && copies.Agree && len(copies.Nodes) == 3
	})
	r, size, err := old.api.Backup(t.Context())
	check(t, err)
	backup, err := io.ReadAll(r)
	check(t, errors.Join(err, r.Close()))
	if err := old.api.Restore(t.Context(), bytes.NewReader(backup), size, false); err == nil || !strings.Contains(err.Error(), "stored sessions") {
		t.Fatalf("a restore over stored sessions: %v", err)
	}

	c := start(t, 1, nil)
	check(t, c.api.Restore(t.Context(), bytes.NewReader(backup), size, false))
	wait.Until(t, "the restored cluster to take logins", func() bool {
		hello := packet.Connect{Version: packet.V5, ClientID: "probe", CleanStart: true}
		return mqtttest.Dial(t, c.nodes[0].MQTTAddr(), packet.V5).Login(hello).Reason == packet.Success
	})
	back := c.persistent(t, 0, "bob/phone")
	if !back.Connack.SessionPresent {
		t.Fatal("the backup lacks the session")
	}
	back.Take("news/a", "kept")
	back.Take("status", "gone") // the sensor's node is not in this cluster
	visitor := c.device(t, 0, "visitor", "news/+")
	visitor.Take("news/a", "kept")

	check(t, c.api.SetStoreQuota(t.Context(), "", 1))
	if got := visitor.TryPublish(packet.Publish{Topic: "status", QoS: 1}); got != packet.QuotaExceeded {
		t.Errorf("a message over the quota: %v", got)
	}
	visitor.Publish("for nobody", "needs no room", 1)

	_, err = c.api.ForgetUser(t.Context(), wire.ClientID{ID: "bob"})
	check(t, err)
	back.Rest()
	check(t, c.api.SetStoreQuota(t.Context(), "", 0))
	if c.persistent(t, 0, "bob/phone").Connack.SessionPresent {
		t.Error("the session of a deleted user is there")
	}
}
