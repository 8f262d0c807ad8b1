package conformance

import (
	"github.com/coder/websocket"

	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
)

// socket connects over WebSocket. Each write of the client is one frame, and it takes only binary
// frames.
func (r *rig) socket(node int, subprotocols ...string) (*mqtttest.Client, *websocket.Conn) {
	r.Helper()
	ws, _, err := websocket.Dial(r.Context(), "ws://"+r.ws[node]+"/mqtt", &websocket.DialOptions{Subprotocols: subprotocols})
	if err != nil {
		r.Fatal(err)
	}
	return mqtttest.Over(r, websocket.NetConn(r.Context(), ws, websocket.MessageBinary), r.v), ws
}

var socketChecks = []check{
	{
		name: "the WebSocket subprotocol", v311: "MQTT-6.0.0-4", v5: "MQTT-6.0.0-4",
		run: func(r *rig) {
			_, ws := r.socket(first, "chat", "mqtt")
			same(r, "subprotocol", ws.Subprotocol(), "mqtt")
		},
	},
	{
		name: "packets across WebSocket frames", v311: "MQTT-6.0.0-2", v5: "MQTT-6.0.0-2",
		run: func(r *rig) {
			c, _ := r.socket(second, "mqtt")
			stream := new(r.clean()).Append(nil, r.v)
			subscribe := packet.Subscribe{PacketID: 1, Subscriptions: []packet.Subscription{{Filter: r.topic("a"), QoS: 1}}}
			stream = subscribe.Append(stream, r.v)
			stream = new(packet.Pingreq).Append(stream, r.v)
			last := len(stream) - 1
			for _, frame := range [][]byte{stream[:1], {}, stream[1:5], stream[5:last], stream[last:]} {
				c.SendBytes(frame)
			}
			c.Expect(packet.SUBACK)
			c.Expect(packet.PINGRESP)
			large := string(make([]byte, 100_000))
			r.publish("a", large, 1)
			r.take(c, "a", large)
			c.Publish(r.topic("a"), large, 1)
			r.take(c, "a", large)
		},
	},
	{
		name: "a WebSocket text frame", v311: "MQTT-6.0.0-1", v5: "MQTT-6.0.0-1",
		run: func(r *rig) {
			c, ws := r.socket(first, "mqtt")
			same(r, "reason", c.Login(r.clean()).Reason, packet.Success)
			publish := packet.Publish{Topic: r.topic("a"), QoS: 1, PacketID: 1} // its bytes are valid text
			if err := ws.Write(r.Context(), websocket.MessageText, publish.Append(nil, r.v)); err != nil {
				r.Fatal(err)
			}
			for _, p := range c.Rest() {
				same(r, "answer", p.Type(), packet.DISCONNECT)
			}
		},
	},
}
