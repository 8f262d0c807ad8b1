package faults

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"imroute/node/internal/mqtt/packet"
)

// things are the MQTT clients of a workload. Most of them move between the nodes, with or without a
// goodbye. Publishers number their messages, each on its own topic. Mortals leave wills. Each node has
// a mortal and visitors of its own, so every fault hits some and spares some.
type things struct {
	w          *Workload
	hushed     atomic.Bool    // publishers and mortals are to end
	talkers    sync.WaitGroup // those two
	tightReady atomic.Bool    // see tightSubscriber
	ready      atomic.Int32   // persistent subscribers that have their subscriptions

	mu    sync.Mutex
	e     mqttEvidence
	shown map[string]map[string]int // see valueEvidence.Dashboards
}

const (
	loadTopics    = "load/"
	willTopics    = "will/"
	retainedTopic = loadTopics + "state"
	fixedTopic    = "fixed" // has a retained message from before the first fault
	// workers is the share of persistent members. crew has a clean member at each node.
	workers, crew = "workers", "crew"
	// publishWindow is how many messages a publisher has on their way.
	publishWindow = 8
)

func (m *things) note(change func(e *mqttEvidence, now time.Duration)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	change(&m.e, m.w.c.history.now())
}

// useMQTT starts the clients, and returns once messages arrive.
func (w *Workload) useMQTT(t testing.TB) {
	t.Helper()
	m := &things{w: w, e: mqttEvidence{Published: map[string][]mqttPublish{}, Retained: map[string]int{}}}
	w.things = m
	seeds := rand.New(rand.NewPCG(w.c.Seed, 12000))
	start := func(run func(*rand.Rand)) {
		random := rand.New(rand.NewPCG(seeds.Uint64(), 1))
		w.wg.Go(func() { run(random) })
	}
	talk := func(run func(*rand.Rand)) {
		m.talkers.Add(1)
		start(func(r *rand.Rand) {
			defer m.talkers.Done()
			run(r)
		})
	}
	start(func(r *rand.Rand) { m.subscriber(&mqttInbox{Client: "sub3"}, packet.V311, r) })
	start(func(r *rand.Rand) { m.subscriber(&mqttInbox{Client: "sub5"}, packet.V5, r) })
	start(func(r *rand.Rand) { m.subscriber(&mqttInbox{Client: "sleeper", Asleep: true}, packet.V5, r) })
	start(func(r *rand.Rand) { m.subscriber(&mqttInbox{Client: "worker3", Share: workers}, packet.V311, r) })
	start(func(r *rand.Rand) { m.subscriber(&mqttInbox{Client: "worker5", Share: workers}, packet.V5, r) })
	w.c.Await(t, "the MQTT subscriptions", startWait, func(context.Context) error {
		if n := m.ready.Load(); n < 5 {
			return fmt.Errorf("%d of 5 clients have theirs", n)
		}
		return nil
	})
	m.retainFixed(t)
	if w.o.values {
		m.useValues(start, talk)
	}
	start(func(r *rand.Rand) { m.visitor("visitor", "", nil, r) })
	talk(func(r *rand.Rand) { m.publisher(retainedTopic, packet.V311, 1, r) })
	talk(func(r *rand.Rand) { m.publisher(loadTopics+"once3", packet.V311, 2, r) })
	talk(func(r *rand.Rand) { m.publisher(loadTopics+"once5", packet.V5, 2, r) })
	talk(func(r *rand.Rand) { m.mortal(nil, r) })
	for _, n := range w.c.Nodes {
		start(func(r *rand.Rand) { m.visitor("visitor-"+n.Name, "", n, r) })
		start(func(r *rand.Rand) { m.visitor("crew-"+n.Name, crew, n, r) })
		start(func(r *rand.Rand) { m.visitor("loner-"+n.Name, n.Name, n, r) }) // the only member of its share
		talk(func(r *rand.Rand) { m.mortal(n, r) })
	}
	if w.o.club {
		start(m.runClub)
	}
	if w.o.hoarder {
		talk(m.hoard)
	}
	m.awaitServed(t, w.c.history.now())
}

func persistentThing(id string, v packet.Version) *thing {
	return &thing{hello: packet.Connect{Version: v, ClientID: id, KeepAlive: 3, SessionExpiry: packet.NeverExpires}}
}

// login tries one node. It notes if the cluster has lost a session that the client had.
func (m *things) login(t *thing, random *rand.Rand) bool {
	had := t.received != nil && !t.hello.CleanStart
	n := cmp.Or(t.home, m.w.nodesFrom(random)[0])
	present, err := t.connect(m.w.ctx, m.w.c, n)
	if err != nil {
		m.w.rest(random, 30*time.Millisecond)
		return false
	}
	if had && !present {
		m.note(func(e *mqttEvidence, now time.Duration) {
			e.Forgotten = append(e.Forgotten, fmt.Sprintf("%s had no session at %s at %v", t.hello.ClientID, n.Name, now))
		})
	}
	return true
}

// pause serves a connection for one pause of the workload. Now and then it ends that of a
// client that moves.
func (m *things) pause(t *thing, random *rand.Rand) {
	if !t.serve(m.w.o.Pause/2+time.Duration(random.Int64N(int64(m.w.o.Pause)))) || t.home != nil || random.IntN(40) > 0 {
		return
	}
	if random.IntN(2) == 0 {
		t.send(&packet.Disconnect{})
	}
	t.drop()
}

// listen makes t note what it gets in a new inbox.
func (m *things) listen(t *thing, inbox *mqttInbox) {
	m.note(func(e *mqttEvidence, _ time.Duration) { e.Inboxes = append(e.Inboxes, inbox) })
	t.deliver = func(p *packet.Publish) {
		n, _ := strconv.Atoi(string(p.Payload))
		m.note(func(_ *mqttEvidence, now time.Duration) {
			inbox.Got = append(inbox.Got, mqttReceipt{Topic: p.Topic, N: n, Retained: p.Retain, At: now})
		})
	}
}

// filters returns what the client of an inbox subscribes to.
func (in *mqttInbox) filters() []string {
	if in.Share != "" {
		return []string{"$share/" + in.Share + "/" + loadTopics + "+"}
	}
	return []string{loadTopics + "+", willTopics + "+"}
}

// subscriber has a persistent session.
func (m *things) subscriber(inbox *mqttInbox, v packet.Version, random *rand.Rand) {
	t := persistentThing(inbox.Client, v)
	defer t.drop()
	m.listen(t, inbox)
	for m.w.ctx.Err() == nil {
		switch {
		case inbox.Asleep && t.subscribed && !m.hushed.Load():
			t.drop()
			m.w.rest(random, m.w.o.Pause)
		case t.conn == nil:
			m.login(t, random)
		case t.subscribed:
			m.pause(t, random)
		case t.subscribe(inbox.filters()...):
			m.ready.Add(1)
		}
	}
}

// visitor has a clean session. Each connection has its own inbox.
func (m *things) visitor(id, share string, home *Node, random *rand.Rand) {
	t := &thing{home: home, hello: packet.Connect{Version: packet.V5, ClientID: id, KeepAlive: 3, CleanStart: true}}
	defer t.drop()
	for i := 0; m.w.ctx.Err() == nil; i++ {
		if !m.login(t, random) {
			continue
		}
		inbox := &mqttInbox{Client: fmt.Sprint(id, " #", i), Share: share, Clean: true, Asked: m.w.c.history.now()}
		m.listen(t, inbox)
		if t.subscribe(inbox.filters()...) {
			m.note(func(_ *mqttEvidence, now time.Duration) { inbox.Granted = now })
		}
		for t.conn != nil && m.w.ctx.Err() == nil {
			m.pause(t, random)
		}
		m.note(func(*mqttEvidence, time.Duration) { inbox.Left = true })
	}
}

// publisher has a persistent session. It ends once it is hushed and has all its answers.
func (m *things) publisher(topic string, v packet.Version, qos byte, random *rand.Rand) {
	t := persistentThing("pub-"+strings.TrimPrefix(topic, loadTopics), v)
	defer t.drop()
	t.answered = func(p *packet.Publish, reason packet.Reason) {
		n, _ := strconv.Atoi(string(p.Payload))
		m.note(func(e *mqttEvidence, now time.Duration) {
			if !reason.Failed() {
				e.Published[topic][n].Acked = now
			}
		})
	}
	for n := 0; m.w.ctx.Err() == nil && (!m.hushed.Load() || len(t.flights) > 0); {
		if t.conn == nil && !m.login(t, random) {
			continue
		}
		for burst := random.IntN(3); burst > 0 && len(t.flights) < publishWindow && !m.hushed.Load(); burst-- {
			m.note(func(e *mqttEvidence, now time.Duration) {
				e.Published[topic] = append(e.Published[topic], mqttPublish{QoS: qos, Sent: now})
			})
			t.publish(packet.Publish{Topic: topic, Payload: []byte(strconv.Itoa(n)), QoS: qos, Retain: topic == retainedTopic})
			n++
		}
		m.pause(t, random)
	}
}

// mortal makes one connection after the other, each with its own will. Without a home it keeps its
// id, so the next login may send the will of the former one. Otherwise the cluster must do so by itself.
func (m *things) mortal(home *Node, random *rand.Rand) {
	for m.w.ctx.Err() == nil && !m.hushed.Load() {
		var n int
		m.note(func(e *mqttEvidence, now time.Duration) {
			n, e.Wills = len(e.Wills), append(e.Wills, mqttWill{Began: now})
		})
		t := &thing{home: home, hello: packet.Connect{
			Version: packet.V5, ClientID: "mortal", KeepAlive: 3, CleanStart: true,
			Will: &packet.Will{Topic: willTopics + "mortal", Payload: []byte(strconv.Itoa(n)), QoS: 2},
		}}
		if home != nil {
			t.hello.ClientID += strconv.Itoa(n)
		}
		if !m.login(t, random) {
			continue
		}
		goodbye := t.serve(time.Duration(random.Int64N(int64(m.w.c.Timings.Lease)))) && random.IntN(3) == 0
		if goodbye {
			t.send(&packet.Disconnect{})
		}
		t.drop()
		m.note(func(e *mqttEvidence, now time.Duration) { e.Wills[n].Due, e.Wills[n].Ended = !goodbye, now })
	}
}
