package conformance

import (
	"slices"
	"strings"

	"imroute/node/internal/mqtt/packet"
)

// matching has the topics of matchingTopics that each filter matches, both after the rig's prefix.
var matching = map[string][]string{
	"/a":     {"/a"},
	"/a/":    {"/a/"},
	"/+":     {"/", "/a", "/$a"},
	"/+/+":   {"/a/", "/a/b", "//b"},
	"/+/b":   {"/a/b", "//b"},
	"/a/#":   {"/a", "/a/", "/a/b", "/a/b/c"},
	"/a/+/#": {"/a/", "/a/b", "/a/b/c"},
	"/#":     matchingTopics,
}

var matchingTopics = []string{"", "/", "/a", "/a/", "/a/b", "/a/b/c", "//b", "/$a"}

// oddNames differ from each other, though a careless server may take some for the same.
var oddNames = []string{
	"a", "A", "a ", " a", "\uFEFFa", "\u00e9", "e\u0301", "*", "a.b", "a:b", ">", "%c", `"\`, "😀",
	strings.Repeat("x", 300) + "1", strings.Repeat("x", 300) + "2", strings.Repeat("x/", 200),
}

var topicChecks = []check{
	{
		name: "wildcards", v311: "MQTT-3.3.2-3", v5: "MQTT-3.3.2-3",
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				c := r.connect(second, hello)
				for filter, want := range matching {
					c.Subscribe(r.prefix+filter, 1)
					for _, topic := range matchingTopics {
						r.publisher().Publish(r.prefix+topic, filter, 1)
						if slices.Contains(want, topic) {
							c.Take(r.prefix+topic, filter)
						}
					}
					c.Unsubscribe(r.prefix + filter)
				}
				r.nothingMore(c)
			})
		},
	},
	{
		name: "an empty first level", v311: "MQTT-3.3.2-3", v5: "MQTT-3.3.2-3",
		run: func(r *rig) {
			c := r.connect(second, r.clean())
			c.Subscribe("+/"+r.prefix, 1)
			r.publisher().Publish("/"+r.prefix, "x", 1)
			c.Take("/"+r.prefix, "x")
		},
	},
	{
		name: "wildcards do not match $", v311: "MQTT-4.7.2-1", v5: "MQTT-4.7.2-1",
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				dollar, plain := "$app/"+r.prefix, "app/"+r.prefix
				named := r.connect(second, r.clean())
				named.Subscribe("$app/"+r.prefix+"/#", 1)
				c := r.connect(second, hello)
				c.Subscribe("+/"+r.prefix, 1)
				all := r.connect(second, r.clean())
				all.SubscribeWith(packet.Subscription{Filter: "#", RetainHandling: packet.SendNoRetained}, 0)
				r.publisher().Publish(dollar, "x", 1)
				r.publisher().Publish(plain, "y", 1)
				named.Take(dollar, "x")
				c.Take(plain, "y")
				for topic := ""; topic != plain; { // the messages of other checks come too
					topic = all.Receive().Topic
					same(r, "# matches $", topic[0] == '$', false)
				}
			})
		},
	},
	{
		name: "names are not normalised", v311: "MQTT-1.5.3-3 MQTT-4.7.3-4", v5: "MQTT-1.5.4-3 MQTT-4.7.3-4",
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				exact, wildcard := r.connect(second, hello), r.subscriber(r.clean(), "#", 1)
				for i, name := range oddNames {
					exact.SubscribeWith(packet.Subscription{Filter: r.topic(name), QoS: 1}, uint32(i+1))
				}
				for i, name := range oddNames {
					r.publish(name, "x", 1)
					r.take(wildcard, name, "x")
					if p := r.take(exact, name, "x"); r.v == packet.V5 {
						r.sameIDs(p, uint32(i+1))
					}
				}
				exact.Subscribe("\uFEFF"+r.prefix, 1)
				r.publisher().Publish(r.prefix, "without the mark", 1)
				r.publisher().Publish("\uFEFF"+r.prefix, "with it", 1)
				exact.Take("\uFEFF"+r.prefix, "with it")
			})
		},
	},
	{
		name: "the longest topic", v311: "MQTT-4.7.3-3", v5: "MQTT-4.7.3-3",
		run: func(r *rig) {
			r.bothSessions(func(r *rig, hello packet.Connect) {
				name := strings.Repeat("x", packet.MaxString-len(r.topic("")))
				c := r.subscriber(hello, name, 1)
				r.publish(name, "x", 1)
				r.take(c, name, "x")
			})
		},
	},
}
