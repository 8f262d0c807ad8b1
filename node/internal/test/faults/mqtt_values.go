package faults

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/auth"
	"imroute/node/internal/mqtt/packet"
)

// Setters retain values on one topic, and leave wills there. They move on to the next topic after each
// lease, so every fault has topics whose last value fell into it. Dashboards follow all of these topics.
// Beside them, a publisher runs into its tenant's quota again and again.

const (
	valueTopics = "value/"
	tightTenant = "tight"
	tightQuota  = 2000 // bytes
)

// useValues starts the clients.
func (m *things) useValues(start, talk func(run func(*rand.Rand))) {
	m.note(func(e *mqttEvidence, _ time.Duration) {
		e.Values, m.shown = &valueEvidence{}, map[string]map[string]int{}
	})
	start(func(r *rand.Rand) { m.dashboard(persistentThing("dashboard", packet.V5), r) })
	start(m.tightSubscriber)
	talk(m.tightPublisher)
	talk(func(r *rand.Rand) { m.setter("setter", nil, r) })
	for _, n := range m.w.c.Nodes {
		hello := packet.Connect{Version: packet.V311, ClientID: "dashboard-" + n.Name, KeepAlive: 3, CleanStart: true}
		start(func(r *rand.Rand) { m.dashboard(&thing{home: n, hello: hello}, r) })
		talk(func(r *rand.Rand) { m.setter("setter-"+n.Name, n, r) })
	}
}

func (m *things) noteValues(change func(e *valueEvidence)) {
	m.note(func(e *mqttEvidence, _ time.Duration) { change(e.Values) })
}

func (m *things) valueTopic() string {
	return fmt.Sprint(valueTopics, int64(m.w.c.history.now()/m.w.c.Timings.Lease))
}

// newValue returns the payload of a value.
func (m *things) newValue(v setValue) (payload []byte) {
	m.noteValues(func(e *valueEvidence) {
		payload, e.Set = []byte(strconv.Itoa(len(e.Set))), append(e.Set, v)
	})
	return payload
}

func numberIn(payload []byte) int {
	n, _ := strconv.Atoi(strings.TrimSpace(string(payload)))
	return n
}

// setter has a clean session, and never repeats a message. Half of its connections have a will.
func (m *things) setter(id string, home *Node, random *rand.Rand) {
	talks := func() bool { return m.w.ctx.Err() == nil && !m.hushed.Load() }
	for connection := 0; talks(); connection++ {
		v := setValue{Client: id, Connection: connection, Topic: m.valueTopic()}
		t := &thing{home: home, hello: packet.Connect{Version: packet.V5, ClientID: id, KeepAlive: 3, CleanStart: true}}
		if will := v; random.IntN(2) == 0 {
			will.Will = true
			t.hello.Will = &packet.Will{Topic: v.Topic, Payload: m.newValue(will), QoS: byte(random.IntN(3)), Retain: true}
		}
		t.answered = func(p *packet.Publish, reason packet.Reason) {
			m.noteValues(func(e *valueEvidence) { e.Set[numberIn(p.Payload)].Acked = !reason.Failed() })
		}
		if !m.login(t, random) {
			continue
		}
		if will := t.hello.Will; will != nil {
			m.noteValues(func(e *valueEvidence) { e.Set[numberIn(will.Payload)].Welcomed = true })
		}
		for t.conn != nil && talks() && v.Topic == m.valueTopic() {
			p := packet.Publish{Topic: v.Topic, Payload: m.newValue(v), QoS: byte(random.IntN(3)), Retain: true}
			if p.QoS == 0 {
				t.send(&p)
			} else {
				t.publish(p)
			}
			if random.IntN(8) == 0 { // without waiting for the answer
				break
			}
			// All setters wake at the same moments, so their messages race.
			beat := 2 * m.w.o.Pause
			t.serve(beat - m.w.c.history.now()%beat)
		}
		t.drop()
	}
}

// dashboard notes the last value of each topic. It subscribes in each connection, because even a persistent
// session misses messages with QoS 0 while it is away.
func (m *things) dashboard(t *thing, random *rand.Rand) {
	defer t.drop()
	for id := t.hello.ClientID; m.w.ctx.Err() == nil; {
		shown := map[string]int{}
		t.deliver = func(p *packet.Publish) { m.noteValues(func(*valueEvidence) { shown[p.Topic] = numberIn(p.Payload) }) }
		if !m.login(t, random) || !t.subscribe(valueTopics+"+") {
			continue
		}
		m.noteValues(func(*valueEvidence) { m.shown[id] = shown })
		for t.conn != nil && m.w.ctx.Err() == nil {
			if m.hushed.Load() { // a new connection would mend what this one shows
				t.serve(m.w.o.Pause)
			} else {
				m.pause(t, random)
			}
		}
		m.noteValues(func(*valueEvidence) { delete(m.shown, id) })
	}
}

// loginTight is login for a client of tightTenant. It uses the node that has signed its token, because one
// that does not know the key would let it into the default tenant.
func (m *things) loginTight(t *thing, random *rand.Rand) bool {
	m.w.repeat(random, 0, func(ctx context.Context, n *Node) error {
		token, err := n.admin.ClientToken(ctx, wire.ClientID{Tenant: tightTenant, ID: t.hello.ClientID}, 24*time.Hour, auth.Lists{})
		t.home, t.hello.UserName, t.hello.Password = n, packet.Some(t.hello.ClientID), []byte(token.Token)
		return err
	})
	return m.w.ctx.Err() == nil && m.login(t, random)
}

func (m *things) tightSubscriber(random *rand.Rand) {
	t := persistentThing("tight-sub", packet.V5)
	defer t.drop()
	t.deliver = func(p *packet.Publish) {
		m.noteValues(func(e *valueEvidence) { e.Tight.Got = append(e.Tight.Got, numberIn(p.Payload)) })
	}
	for m.w.ctx.Err() == nil {
		switch {
		case t.conn == nil:
			m.loginTight(t, random)
		case t.subscribed:
			t.serve(m.w.o.Pause)
		case t.subscribe(tightTenant):
			m.tightReady.Store(true)
		}
	}
}

// tightPublisher speaks MQTT 3.1.1. It sends a message that is over the quota, and at once one that fits. When
// the connection has ended, it lifts the quota and repeats both.
func (m *things) tightPublisher(random *rand.Rand) {
	t := persistentThing("tight-pub", packet.V311)
	defer t.drop()
	t.answered = func(*packet.Publish, packet.Reason) { m.noteValues(func(e *valueEvidence) { e.Tight.Acked++ }) }
	quota := func(bytes uint64) {
		m.w.repeat(random, 0, func(ctx context.Context, n *Node) error { return n.admin.SetStoreQuota(ctx, tightTenant, bytes) })
	}
	for n := 0; m.w.ctx.Err() == nil && (!m.hushed.Load() || len(t.flights) > 0); {
		switch {
		case !m.tightReady.Load():
			m.w.rest(random, m.w.o.Pause)
		case t.conn == nil:
			quota(0)
			m.loginTight(t, random)
		case len(t.flights) > 0:
			t.serve(m.w.o.Pause)
		case t.serve(5 * m.w.o.Pause):
			quota(tightQuota)
			for _, size := range []int{2 * tightQuota, 0} {
				t.publish(packet.Publish{Topic: tightTenant, Payload: fmt.Appendf(nil, "%-*d", size, n), QoS: 2})
				n++
			}
		}
	}
}

// awaitValues waits until the dashboards show the retained values. Wills may still be due, so it reads these
// again each time. What differs in the end is a violation.
func (m *things) awaitValues(t testing.TB) {
	t.Helper()
	random := rand.New(rand.NewPCG(m.w.c.Seed, 12001))
	err := awaitErr(recoverWait, func(ctx context.Context) error {
		retained, err := m.readValues(ctx, m.w.nodesFrom(random)[0])
		if err != nil {
			return err
		}
		m.noteValues(func(e *valueEvidence) {
			e.Retained, e.Dashboards = retained, map[string]map[string]int{}
			for id, shown := range m.shown {
				e.Dashboards[id] = maps.Clone(shown)
			}
			if len(e.Dashboards) == 0 || len(e.unsettled()) > 0 {
				err = errors.New("values are on their way")
			}
		})
		return err
	})
	m.noteValues(func(e *valueEvidence) {
		if e.Retained == nil || len(e.Dashboards) == 0 {
			t.Errorf("the last values cannot be compared; %d dashboards are connected: %v", len(e.Dashboards), err)
		}
		t.Logf("MQTT: %d values on %d topics, %d dashboards; %d messages at a quota", len(e.Set), len(e.Retained), len(e.Dashboards), e.Tight.Acked)
	})
}

// readValues returns what a new subscriber gets. The message of fixedTopic marks the end.
func (m *things) readValues(ctx context.Context, n *Node) (map[string]int, error) {
	reader := &thing{hello: packet.Connect{Version: packet.V5, ClientID: "value-reader", CleanStart: true}}
	defer reader.drop()
	retained, complete := map[string]int{}, false
	reader.deliver = func(p *packet.Publish) {
		if p.Topic == fixedTopic {
			complete = true
		} else {
			retained[p.Topic] = numberIn(p.Payload)
		}
	}
	if _, err := reader.connect(ctx, m.w.c, n); err != nil {
		return nil, err
	}
	reader.subscribe(valueTopics+"+", fixedTopic)
	return retained, reader.serveUntil(ctx, &complete)
}
