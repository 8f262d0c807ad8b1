package mqttlogintest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"imroute/node/internal/access/acl"
	"imroute/node/internal/base/filter"
	"imroute/node/internal/mqtt/packet"
)

// The names are few, so that rules, clients and topics meet often.
var (
	userNames = []string{"ann", "bob", "a b", "zoë", "a/b", "p+q", "%c"}
	clientIDs = []string{"a", "b", "ann", "a/b", "c#", "+", "*", "%u", "é:1", " ", strings.Repeat("long", 80), ""}
	levels    = []string{"a", "a", "b", "b", "ann", "a b", "", "read"}
)

// missedRetained is a topic whose retained message Mosquitto 2.0 does not send for $app/#, although MQTT says so.
const missedRetained = "$app"

// generator makes plays.
type generator struct {
	*rand.Rand
	versions, payloads int
	filters            []string // of the present ACL file
}

func pick[T any](g *generator, from ...T) T { return from[g.IntN(len(from))] }

func (g *generator) oneIn(n int) bool { return g.IntN(n) == 0 }

func (g *generator) filter(more ...string) string {
	var parts []string
	if g.oneIn(10) {
		parts = append(parts, "$app")
	}
	for range g.IntN(3) {
		parts = append(parts, pick(g, slices.Concat(levels, more, []string{"+", "+"})...))
	}
	if text := strings.Join(parts, "/"); text != "" && g.oneIn(2) {
		return text
	}
	return strings.Join(append(parts, "#"), "/")
}

func (g *generator) rule(word string, more ...string) string {
	filter := g.filter(more...)
	g.filters = append(g.filters, filter)
	access := pick(g, "", "read ", "write ", "readwrite ", "readwrite  ", "deny ")
	if access == "" && strings.Contains(filter, " ") {
		access = "read "
	}
	return word + " " + access + filter
}

// aclFile also has the lines that the judge needs, which no other line can overrule.
func (g *generator) aclFile() (text, canary string) {
	g.versions++
	g.filters, canary = nil, fmt.Sprint("$version/", g.versions)
	var lines []string
	withPatterns := !g.oneIn(5)
	for i, name := range slices.Concat([]string{""}, userNames, []string{stranger, "ann"}) {
		if i > 0 {
			lines = append(lines, pick(g, "user ", "user  ")+name)
		}
		lines = append(lines, "topic read "+endTopic, pick(g, "", "# a comment", "  "))
		for range g.IntN(5) {
			lines = append(lines, g.rule("topic", "%c"))
		}
		if withPatterns && g.oneIn(2) {
			lines = append(lines, g.rule("pattern", "%c", "%c", "%c", "%u", "%u", "%u", "x%c", "%u-%c", "%x"))
		}
	}
	lines = append(lines, "user "+judge, "topic #", "topic $app/#", "topic "+endTopic, "topic "+canary, "")
	return strings.Join(lines, pick(g, "\n", "\r\n", " \n")), canary
}

// topic returns one that some rule matches or nearly matches, for one of the clients.
func (g *generator) topic(clients []actor) string {
	c := pick(g, clients...).hello
	text := pick(g, append(g.filters, g.filter())...)
	if !g.oneIn(8) {
		text = strings.NewReplacer("%c", c.ClientID, "%u", c.UserName.Value).Replace(text)
	}
	if g.oneIn(4) {
		text = strings.TrimSuffix(text, "/#")
	}
	text = strings.NewReplacer("+", pick(g, levels...), "#", pick(g, "a", "b", "a/b", "b/")).Replace(text)
	if text == "" {
		return "a"
	}
	return text
}

func (g *generator) actor(id string) actor {
	a := actor{hello: as(pick(g, slices.Concat(userNames, []string{"ann", "bob", "", "", stranger})...), id)}
	switch g.IntN(20) {
	case 0:
		a.hello.Password = nil
	case 1:
		a.hello.UserName, a.hello.Password = packet.Some(pick(g, "ann", "")), []byte(pick(g, "wrong", ""))
	case 2:
		a.hello.UserName, a.hello.Password = packet.Some("bob"), []byte(passwordOf("bob")+"\x00")
	}
	a.hello.Version = pick(g, packet.V311, packet.V5, packet.V5)
	if id != "" && g.oneIn(3) {
		a.hello, a.away = persistent(a.hello), g.oneIn(2)
	}
	for i := range 1 + g.IntN(2) {
		a.filters = append(a.filters, pick(g, "#", "#", "$app/#", g.filter(), fmt.Sprintf("$share/s%d-%d/#", g.Uint32(), i)))
	}
	a.lateFilter = pick(g, "#", "$app/#", g.filter())
	return a
}

func (g *generator) act(clients []actor) act {
	var a act
	a.acl, a.canary = g.aclFile()
	for range 20 {
		g.payloads++
		p := packet.Publish{Topic: g.topic(clients), Payload: fmt.Append(nil, g.payloads), QoS: pick[byte](g, 0, 1, 1, 2)}
		p.Retain = g.oneIn(5) && p.Topic != missedRetained
		a.messages = append(a.messages, said{g.IntN(len(clients) + 2), p})
	}
	return a
}

func (g *generator) play() *play {
	p := &play{}
	for _, i := range g.Perm(len(clientIDs))[:7] {
		p.actors = append(p.actors, g.actor(clientIDs[i]))
	}
	p.first = g.act(p.actors)
	for i, m := range p.first.messages {
		if m.Retain { // a node corrects the last value of a session that returns, and Mosquitto does not
			p.first.messages[i].QoS = max(m.QoS, 1)
		}
	}
	for i := range p.actors {
		if a := &p.actors[i]; a.hello.ClientID != "" && a.hello.CleanStart && g.oneIn(2) {
			a.hello.Will = &packet.Will{Topic: g.topic(p.actors), Payload: fmt.Append(nil, "will ", i), QoS: 1}
			a.hello.Will.Retain = g.oneIn(3) && a.hello.Will.Topic != missedRetained
		}
	}
	p.second = g.act(p.actors)
	for i := range p.actors {
		// A will that is allowed only after the login is among the differences that the manual lists.
		if hello := &p.actors[i].hello; hello.Will != nil && !p.first.allowsWill(hello) && p.second.allowsWill(hello) {
			hello.Will = nil
		}
		// So is a persistent session in a share of which it may not read everything.
		if a := &p.actors[i]; !a.hello.CleanStart {
			for j, text := range a.filters {
				if _, shared := filter.Split(text); !p.first.readsAll(&a.hello, shared) || !p.second.readsAll(&a.hello, shared) {
					a.filters[j] = shared
				}
			}
		}
	}
	return p
}

func (a act) allowsWill(hello *packet.Connect) bool {
	list, err := acl.Parse([]byte(a.acl))
	return err == nil && list.Allows(hello.UserName.Value, hello.ClientID, acl.Write, hello.Will.Topic)
}

func (a act) readsAll(hello *packet.Connect, shared string) bool {
	list, err := acl.Parse([]byte(a.acl))
	return err == nil && list.ReadsAll(hello.UserName.Value, hello.ClientID, shared)
}
