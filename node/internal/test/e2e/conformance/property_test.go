package conformance

import (
	"fmt"

	"github.com/google/go-cmp/cmp"

	"imroute/node/internal/mqtt/packet"
)

// allProperties has every property that a server forwards unchanged.
var allProperties = packet.Properties{
	PayloadFormat:   packet.Some[byte](1),
	ContentType:     packet.Some("text/plain"),
	ResponseTopic:   "answers/é",
	CorrelationData: []byte("\x00\xff"),
	User:            []packet.UserProperty{{Name: "z", Value: "1"}, {Name: "a", Value: ""}, {Name: "z", Value: "0"}},
}

func (r *rig) sameProperties(p *packet.Publish, want packet.Properties) {
	r.Helper()
	if diff := cmp.Diff(want, p.Properties); diff != "" {
		r.Fatalf("the properties have changed:\n%s", diff)
	}
}

var propertyChecks = []check{
	{
		name: "properties are forwarded",
		v5:   "MQTT-3.3.2-4 MQTT-3.3.2-15 MQTT-3.3.2-16 MQTT-3.3.2-17 MQTT-3.3.2-18 MQTT-3.3.2-20",
		run: func(r *rig) {
			empty := packet.Properties{PayloadFormat: packet.Some[byte](0), ContentType: packet.Some(""), CorrelationData: []byte{}}
			r.bothSessions(func(r *rig, hello packet.Connect) {
				c := r.subscriber(hello, "a", 2)
				for qos := range byte(3) {
					for _, properties := range []packet.Properties{allProperties, {}, empty} {
						r.publisher().PublishWith(packet.Publish{Topic: r.topic("a"), QoS: qos, Properties: properties})
						r.sameProperties(r.take(c, "a", ""), properties)
					}
				}
			})
		},
	},
	{
		name: "request and response", v5: unnumbered,
		run: func(r *rig) {
			responder := r.subscriber(r.clean(), "ask", 1)
			r.publisher().Subscribe(r.topic("answer"), 1)
			asking := packet.Properties{ResponseTopic: r.topic("answer"), CorrelationData: []byte("42")}
			r.publisher().PublishWith(packet.Publish{Topic: r.topic("ask"), QoS: 1, Properties: asking})
			request := r.take(responder, "ask", "").Properties
			answering := packet.Properties{CorrelationData: request.CorrelationData}
			responder.PublishWith(packet.Publish{Topic: request.ResponseTopic, QoS: 1, Properties: answering})
			r.sameProperties(r.take(r.publisher(), "answer", ""), packet.Properties{CorrelationData: []byte("42")})
		},
	},
	{
		name: "aliases of a client", v5: "MQTT-3.3.2-12",
		run: func(r *rig) {
			c := r.subscriber(r.clean(), "+", 1)
			most := r.publisher().Connack.TopicAliasMaximum
			if most < 2 {
				r.Fatalf("the server takes %d aliases", most)
			}
			for _, step := range []struct {
				alias       uint16
				sets, means string
			}{{1, "a", "a"}, {most, "b", "b"}, {1, "", "a"}, {most, "", "b"}, {1, "c", "c"}, {1, "", "c"}} {
				p := packet.Publish{QoS: 1, TopicAlias: step.alias}
				if step.sets != "" {
					p.Topic = r.topic(step.sets)
				}
				r.publisher().PublishWith(p)
				r.take(c, step.means, "")
			}
		},
	},
	{
		name: "an alias above the maximum", v5: "MQTT-3.2.2-17 MQTT-3.3.2-9",
		run: func(r *rig) {
			c := r.publisher()
			c.Send(&packet.Publish{Topic: r.topic("a"), TopicAlias: c.Connack.TopicAliasMaximum + 1})
			c.ExpectClose(packet.TopicAliasInvalid)
		},
	},
	{
		name: "aliases end with their connection", v5: "MQTT-3.3.2-7",
		run: func(r *rig) {
			hello := r.persistent()
			hello.TopicAliasMaximum = 5
			c := r.subscriber(hello, "a", 1)
			c.PublishWith(packet.Publish{Topic: r.topic("b"), QoS: 1, TopicAlias: 1})
			r.publish("a", "first", 1)
			r.publish("a", "unacknowledged", 1)
			r.take(c, "a", "first")
			c.Receive()
			c.Disconnect()
			c = r.resume(second, hello, true)
			r.take(c, "a", "unacknowledged") // the client knows no alias from before
			c.Send(&packet.Publish{TopicAlias: 1})
			c.ExpectClose(packet.ProtocolError)
		},
	},
	{
		name: "aliases of the server", v5: "MQTT-3.1.2-26 MQTT-3.1.2-27 MQTT-3.3.2-11",
		run: func(r *rig) {
			for most := range uint16(3) {
				r.bothSessions(func(r *rig, hello packet.Connect) {
					hello.TopicAliasMaximum = most // the client checks each alias against it
					c := r.subscriber(hello, "+", 1)
					for i := range 8 {
						r.publish(fmt.Sprint(i%4), "x", byte(i/3%2))
						p := r.take(c, fmt.Sprint(i%4), "x")
						if i == 0 {
							same(r, "the first message sets an alias", p.TopicAlias != 0, most > 0)
						}
					}
				})
			}
		},
	},
}
