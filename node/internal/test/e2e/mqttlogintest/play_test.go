package mqttlogintest

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/testdata/kit/wait"
)

const (
	judge    = "judge"    // may do everything
	stranger = "stranger" // has no password
	endTopic = "$end"     // whoever gets a message there has had all earlier ones
)

// broker is Mosquitto or a node.
type broker struct {
	addr, aclFile string
	reload        func()
}

// play is what clients do. In the first act some of them are away. The second one has another ACL file, and
// ends with the wills and with subscriptions that get the retained messages.
type play struct {
	actors        []actor
	first, second act
}

type actor struct {
	hello      packet.Connect
	filters    []string
	lateFilter string
	away       bool
}

type act struct {
	acl      string
	canary   string // a topic of the judge that only this file has
	messages []said
}

type said struct {
	by int // the judge stands in for an actor that is missing or not connected
	packet.Publish
}

func (p *play) String() string {
	var b strings.Builder
	for i, a := range p.actors {
		fmt.Fprintf(&b, "client %d: %q with id %.20q, version %d, clean %t, away %t, filters %q and %q\n",
			i, a.hello.UserName.Value, a.hello.ClientID, a.hello.Version, a.hello.CleanStart, a.away, a.filters, a.lateFilter)
	}
	for _, m := range slices.Concat(p.first.messages, p.second.messages) {
		fmt.Fprintf(&b, "message %s: by %d to %.40q, QoS %d, retain %t\n", m.Payload, m.by, m.Topic, m.QoS, m.Retain)
	}
	return fmt.Sprintf("%sfirst ACL file:\n%s\nsecond ACL file:\n%s", &b, p.first.acl, p.second.acl)
}

// performance is a play at one broker.
type performance struct {
	*play
	broker
	t       *testing.T
	judge   *mqtttest.Client
	clients []*mqtttest.Client // nil: not connected
	log     []string
}

// run returns what the clients have experienced. It leaves nothing behind at the broker.
func (p *play) run(t *testing.T, b broker) []string {
	r := &performance{play: p, broker: b, t: t, clients: make([]*mqtttest.Client, len(p.actors))}
	r.judge = mqtttest.Connect(t, b.addr, as(judge, judge))
	r.load(p.first)
	var away []int
	for i, a := range p.actors {
		if r.logIn(i, a.hello, a.filters...) && a.away {
			r.clients[i].Disconnect()
			r.clients[i], away = nil, append(away, i)
		}
	}
	r.say(p.first.messages)
	for _, i := range away {
		r.logIn(i, p.actors[i].hello)
	}
	r.collect("first act")

	r.load(p.second)
	r.say(p.second.messages)
	r.collect("second act")
	r.loseWills()
	r.collect("wills")
	for i, c := range r.clients {
		if c != nil {
			c.Subscribe(p.actors[i].lateFilter, 1)
		}
	}
	r.collect("retained")
	r.cleanUp()
	return r.log
}

func (r *performance) note(client int, format string, args ...any) {
	r.log = append(r.log, fmt.Sprintf("client %d ", client)+fmt.Sprintf(format, args...))
}

func (r *performance) load(a act) {
	replace(r.t, r.aclFile, a.acl)
	r.reload()
	wait.Until(r.t, "the broker to read the ACL file", func() bool { return mayPublish(r.judge, a.canary) })
}

func (r *performance) logIn(i int, hello packet.Connect, filters ...string) bool {
	c := mqtttest.Dial(r.t, r.addr, hello.Version)
	ack := c.Login(hello)
	if ack.Reason != packet.Success {
		r.note(i, "is refused: %v", ack.Reason)
		c.Drop()
		return false
	}
	r.note(i, "logs in, session present: %t", ack.SessionPresent)
	r.clients[i] = c
	for _, filter := range append(filters, endTopic) {
		c.Subscribe(filter, 1)
	}
	return true
}

func (r *performance) say(messages []said) {
	for _, m := range messages {
		if m.by >= len(r.clients) || r.clients[m.by] == nil {
			r.judge.TryPublish(m.Publish)
			mayPublish(r.judge, "$nowhere")
			continue
		}
		c := r.clients[m.by]
		switch reason := c.TryPublish(m.Publish); {
		case m.QoS == 0:
			mayPublish(c, "$nowhere") // the answer comes after the message has been dealt with
		case reason.Failed():
			r.note(m.by, "may not publish to %q: %v", m.Topic, reason)
		case c.Version == packet.V5:
			r.note(m.by, "may publish to %q", m.Topic)
		}
	}
}

// collect notes each client's messages as a set. Mosquitto 2.0 sends a copy for each matching subscription.
func (r *performance) collect(phase string) {
	r.judge.Publish(endTopic, phase, 1)
	for i, c := range r.clients {
		var got []string
		for c != nil {
			m := c.Receive()
			c.Acknowledge(m)
			if m.Topic == endTopic {
				c.Ping() // the broker has the acknowledgements
				break
			}
			got = append(got, fmt.Sprintf("%s on %q, retained: %t", m.Payload, m.Topic, m.Retain))
		}
		slices.Sort(got)
		for _, m := range slices.Compact(got) {
			r.note(i, "gets %s (%s)", m, phase)
		}
	}
}

// loseWills breaks the connections that have a will. The next login of each returns after the will is out.
func (r *performance) loseWills() {
	for i, c := range r.clients {
		hello := r.actors[i].hello
		if c == nil || hello.Will == nil {
			continue
		}
		check(r.t, c.Conn.(*net.TCPConn).CloseWrite())
		c.Rest()
		c.Drop()
		hello.Will = nil
		r.logIn(i, hello)
	}
}

func (r *performance) cleanUp() {
	for i, c := range r.clients {
		if c == nil {
			continue
		}
		c.Disconnect()
		if hello := r.actors[i].hello; !hello.CleanStart {
			hello.CleanStart, hello.SessionExpiry = true, 0
			mqtttest.Connect(r.t, r.addr, hello).Disconnect()
		}
	}
	for _, a := range r.actors {
		if w := a.hello.Will; w != nil && w.Retain {
			r.judge.PublishWith(packet.Publish{Topic: w.Topic, QoS: 1, Retain: true})
		}
	}
	for _, m := range slices.Concat(r.first.messages, r.second.messages) {
		if m.Retain {
			r.judge.PublishWith(packet.Publish{Topic: m.Topic, QoS: 1, Retain: true})
		}
	}
	r.judge.Disconnect()
}
