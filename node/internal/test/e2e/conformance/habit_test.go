package conformance

import (
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"

	"imroute/node"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
)

// habitChecks are about what clients and public test suites do, beyond what the standards promise.
var habitChecks = []check{
	{
		name: "client ids that differ little", v311: unnumbered, v5: unnumbered,
		run: func(r *rig) {
			long := strings.Repeat("x", packet.MaxString-len(r.prefix)-1)
			var hellos []packet.Connect
			var clients []*mqtttest.Client
			for _, suffix := range []string{"", "/", "/a", "/A", "/a/b", "%2Fa%2Fb", "*", "%2A", " ", "😀", long + "1", long + "2"} {
				hello := r.persistent()
				hello.ClientID = r.prefix + suffix
				hellos, clients = append(hellos, hello), append(clients, r.resume(first, hello, false))
			}
			for i, c := range clients {
				c.Ping()
				c.Disconnect()
				r.resume(second, hellos[i], true)
			}
		},
	},
	{
		name: "a protocol name with the level of another", v311: "MQTT-3.1.2-1",
		run: func(r *rig) {
			c := r.dial(first)
			c.SendBytes([]byte("\x10\x0f\x00\x06MQIsdp\x04\x02\x00\x3c\x00\x01a"))
			same(r, "reason", c.Expect(packet.CONNACK).(*packet.Connack).Reason, packet.UnsupportedVersion)
		},
	},
	{
		name: "a later level in a packet of 3.1.1", v311: "MQTT-3.1.2-2",
		run: func(r *rig) {
			hello := r.clean()
			hello.Version = 99
			r.refused(hello, packet.UnsupportedVersion)
		},
	},
	{
		name: "older names of the WebSocket subprotocol", v311: unnumbered, v5: unnumbered,
		run: func(r *rig) {
			for offer, want := range map[string]string{"mqttv3.1": "mqttv3.1", "mqttv3.1.1": "mqttv3.1.1", "mqttv3.1 mqtt": "mqtt"} {
				c, ws := r.socket(first, strings.Fields(offer)...)
				same(r, "subprotocol", ws.Subprotocol(), want)
				same(r, "reason", c.Login(r.clean()).Reason, packet.Success)
			}
		},
	},
	{
		name: "an acknowledgement of the wrong kind", v311: "MQTT-4.8.0-1", v5: "MQTT-4.13.1-1",
		run: func(r *rig) {
			for qos, kinds := range map[byte][]packet.Type{1: {packet.PUBREC, packet.PUBCOMP}, 2: {packet.PUBACK, packet.PUBCOMP}} {
				for _, kind := range kinds {
					r.bothSessions(func(r *rig, hello packet.Connect) {
						c := r.subscriber(hello, "a", 2)
						r.publish("a", "x", qos)
						c.SendAck(kind, c.Receive().PacketID)
						c.ExpectClose(packet.ProtocolError)
					})
				}
			}
		},
	},
	{
		name: "a publish right after another client's SUBACK", v311: unnumbered, v5: unnumbered,
		run: func(r *rig) {
			for round := range 10 {
				topic := r.topic(fmt.Sprint(round))
				subscriber, publisher := r.connect(second, r.clean()), r.connect(first, r.clean())
				subscriber.Subscribe(topic, 0)
				publisher.Publish(topic, "first", 1)
				subscriber.Take(topic, "first")
			}
		},
	},
	{
		name: "a message is retained while a client subscribes", v311: unnumbered, v5: unnumbered,
		run: func(r *rig) {
			for round := range 20 {
				topic := r.topic(fmt.Sprint(round))
				c := r.connect(second, r.clean())
				r.publisher().Send(&packet.Publish{Topic: topic, Payload: []byte("once"), QoS: 1, PacketID: 1, Retain: true})
				c.Subscribe(topic, 1)
				r.publisher().ExpectAck(packet.PUBACK, 1)
				r.publisher().Publish(topic, "next", 1)
				c.Take(topic, "once")
				c.Take(topic, "next")
			}
		},
	},
	{
		name: "Receive Maximum is exceeded behind a proxy", v5: "MQTT-3.3.4-7",
		run: func(r *rig) {
			c := mqtttest.Connect(r, r.proxyTo(r.tcp[first]), r.clean())
			most := c.Connack.ReceiveMaximum
			for i := range most + 1 {
				c.Send(&packet.Publish{Topic: "$" + r.prefix, QoS: 2, PacketID: i + 1})
			}
			for i := range most {
				c.ExpectAck(packet.PUBREC, i+1)
				c.SendAck(packet.PUBREL, i+1)
			}
			c.ExpectClose(packet.ReceiveMaximumExceeded)
		},
	},
}

// proxyTo returns the address of a proxy for one connection. It closes both sides once either ends.
func (r *rig) proxyTo(addr string) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		r.Fatal(err)
	}
	server := mqtttest.Dial(r, addr, r.v).Conn
	var running sync.WaitGroup
	pipe := func(to, from net.Conn) {
		_, _ = io.Copy(to, from)
		_ = errors.Join(to.Close(), from.Close())
	}
	running.Go(func() {
		if client, err := l.Accept(); err == nil {
			running.Go(func() { pipe(server, client) })
			pipe(client, server)
		}
	})
	r.Cleanup(func() {
		_ = errors.Join(l.Close(), server.Close())
		running.Wait()
	})
	return l.Addr().String()
}

func TestRefusedFilters(t *testing.T) {
	t.Parallel()
	c := startCluster(t, func(cfg *node.Config) { cfg.MQTTOptions.RefuseFilters = []string{"#", "test/nosubscribe"} })
	for _, v := range versions {
		r := newRig(t, c, v)
		var asked packet.Subscribe
		for _, filter := range []string{"test/nosubscribe", "$share/g/#", "test/#"} {
			asked.Subscriptions = append(asked.Subscriptions, packet.Subscription{Filter: filter, QoS: 2})
		}
		reasons := r.connect(second, r.clean()).TrySubscribe(asked).Reasons
		same(r, "reasons", [3]packet.Reason(reasons), [3]packet.Reason{0x80, 0x80, 2})
	}
	for _, bad := range []string{"a/#/b", "$share/g/a", ""} {
		cfg := node.Config{Name: "n", Data: t.TempDir(), Dev: true, Bootstrap: true, MQTT: node.Bind{Bind: "127.0.0.1:0"}}
		cfg.MQTTOptions.RefuseFilters = []string{bad}
		if _, err := node.Start(t.Context(), cfg, nil); err == nil || !strings.Contains(err.Error(), "mqtt-refuse-filters") {
			t.Errorf("the setting %q: %v", bad, err)
		}
	}
}
