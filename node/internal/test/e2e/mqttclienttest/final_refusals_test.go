package mqttclienttest

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"imroute/node"
	"imroute/node/internal/mqtt/packet"
)

// TestFinalRefusalCostsOneMessage: a client of MQTT 3.1.1 gets its acknowledgement, and keeps its connection.
func TestFinalRefusalCostsOneMessage(t *testing.T) {
	s := &secured{cluster: start(t, 1, func(cfg *node.Config) {
		cfg.Dev, cfg.MaxPayload = false, 1000
		cfg.Hooks.BeforeMessage = func(_ context.Context, m *node.PendingMessage) error {
			switch string(m.Payload) {
			case "rude":
				return node.Refusal("be polite")
			case "unlucky":
				return errors.New("the back end is down")
			}
			return nil
		}
	})}
	s.openGroups(t)
	office := s.device(t, 0, withPassword(hello("office"), "", s.token(t, "office", time.Hour)))
	office.Subscribe("#", 1)
	expect(t, "mute", s.admin.SetMuted(patient(t), "", "ours/quiet", "sensor", true), nil)
	login := withPassword(packet.Connect{Version: packet.V311, ClientID: "sensor"}, "", s.token(t, "sensor", time.Hour, "topic:ours/#"))
	login.Will = &packet.Will{Topic: "ours/will", Payload: []byte("gone")}
	sensor := s.device(t, 0, login)
	for name, p := range map[string]packet.Publish{
		"forbidden":           {Topic: "theirs/a"},
		"forbidden, retained": {Topic: "theirs/a", Retain: true, Payload: []byte("x")},
		"reserved":            {Topic: "$presence/office"},
		"muted":               {Topic: "ours/quiet"},
		"by the hook":         {Topic: "ours/a", Payload: []byte("rude")},
		"one byte too many":   {Topic: "ours/a", Payload: make([]byte, 1001)},
		"far too large":       {Topic: "ours/a", Payload: make([]byte, 1<<20)},
		"invalid recipient":   {Topic: "$u/a*b"},
		"forbidden recipient": {Topic: "$u/office"},
	} {
		for p.QoS = 0; p.QoS <= 2; p.QoS++ {
			p.PacketID = uint16(p.QoS)
			sensor.PublishWith(p)
			after := fmt.Sprint("after ", name, " with QoS ", p.QoS)
			sensor.PublishWith(packet.Publish{Topic: "ours/a", Payload: []byte(after), QoS: 2, PacketID: 2})
			office.Take("ours/a", after)
		}
	}
	sensor.Send(&packet.Publish{Topic: "ours/a", Payload: []byte("unlucky"), QoS: 1, PacketID: 1})
	expect(t, "answers to a passing refusal", len(sensor.Rest()), 0)
	office.Take("ours/will", "gone")
}
