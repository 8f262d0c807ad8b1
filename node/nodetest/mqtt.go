package nodetest

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	mqtt "imroute/node/internal/mqtt/packet"
)

// things are the MQTT clients of a workload. All of them move between the nodes, with or without a
// goodbye. Publishers number their messages, each on its own topic. Mortals leave wills.
type things struct {
	w       *Workload
	hushed  atomic.Bool    // publishers and mortals are to end
	talkers sync.WaitGroup // those two
	ready   atomic.Int32   // persistent subscribers that have their subscriptions

	mu sync.Mutex
	e  mqttEvidence
}

const (
	loadTopics    = "load/"
	willTopics    = "will/"
	retainedTopic = loadTopics + "state"
	sharedFilter  = "$share/workers/" + loadTopics + "+"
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
	start(func(r *rand.Rand) { m.subscriber("sub3", mqtt.V311, false, r) })
	start(func(r *rand.Rand) { m.subscriber("sub5", mqtt.V5, false, r) })
	start(func(r *rand.Rand) { m.subscriber("worker3", mqtt.V311, true, r) })
	start(func(r *rand.Rand) { m.subscriber("worker5", mqtt.V5, true, r) })
	w.c.Await(t, "the MQTT subscriptions", startWait, func(context.Context) error {
		if n := m.ready.Load(); n < 4 {
			return fmt.Errorf("%d of 4 clients have theirs", n)
		}
		return nil
	})
	start(m.visitor)
	talk(func(r *rand.Rand) { m.publisher(retainedTopic, mqtt.V311, 1, r) })
	talk(func(r *rand.Rand) { m.publisher(loadTopics+"once3", mqtt.V311, 2, r) })
	talk(func(r *rand.Rand) { m.publisher(loadTopics+"once5", mqtt.V5, 2, r) })
	talk(func(r *rand.Rand) { m.mortal(false, r) })
	talk(func(r *rand.Rand) { m.mortal(true, r) })
	m.awaitServed(t, w.c.history.now())
}

func persistentThing(id string, v mqtt.Version) *thing {
	return &thing{hello: mqtt.Connect{Version: v, ClientID: id, KeepAlive: 3, SessionExpiry: mqtt.NeverExpires}}
}

// login tries one node. It notes if the cluster has lost a session that the client had.
func (m *things) login(t *thing, random *rand.Rand) bool {
	had := t.received != nil && !t.hello.CleanStart
	n := m.w.nodesFrom(random)[0]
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

// pause serves a connection for one pause of the workload. Now and then it ends the connection.
func (m *things) pause(t *thing, random *rand.Rand) {
	if !t.serve(m.w.o.Pause/2+time.Duration(random.Int64N(int64(m.w.o.Pause)))) || random.IntN(40) > 0 {
		return
	}
	if random.IntN(2) == 0 {
		t.send(&mqtt.Disconnect{})
	}
	t.drop()
}

// listen makes t note what it gets in a new inbox.
func (m *things) listen(t *thing, inbox *mqttInbox) {
	m.note(func(e *mqttEvidence, _ time.Duration) { e.Inboxes = append(e.Inboxes, inbox) })
	t.deliver = func(p *mqtt.Publish) {
		n, _ := strconv.Atoi(string(p.Payload))
		m.note(func(_ *mqttEvidence, now time.Duration) {
			inbox.Got = append(inbox.Got, mqttReceipt{Topic: p.Topic, N: n, Retained: p.Retain, At: now})
		})
	}
}

// subscriber has a persistent session.
func (m *things) subscriber(id string, v mqtt.Version, shared bool, random *rand.Rand) {
	t, filters := persistentThing(id, v), []string{loadTopics + "+", willTopics + "+"}
	defer t.drop()
	if shared {
		filters = []string{sharedFilter}
	}
	m.listen(t, &mqttInbox{Client: id, Shared: shared})
	for m.w.ctx.Err() == nil {
		switch {
		case t.conn == nil:
			m.login(t, random)
		case t.subscribed:
			m.pause(t, random)
		case t.subscribe(filters...):
			m.ready.Add(1)
		}
	}
}

// visitor has a clean session. Each connection has its own inbox.
func (m *things) visitor(random *rand.Rand) {
	t := &thing{hello: mqtt.Connect{Version: mqtt.V5, ClientID: "visitor", KeepAlive: 3, CleanStart: true}}
	defer t.drop()
	for i := 0; m.w.ctx.Err() == nil; i++ {
		if !m.login(t, random) {
			continue
		}
		inbox := &mqttInbox{Client: fmt.Sprint("visitor #", i), Clean: true, Asked: m.w.c.history.now()}
		m.listen(t, inbox)
		if t.subscribe(loadTopics+"+", willTopics+"+") {
			m.note(func(_ *mqttEvidence, now time.Duration) { inbox.Granted = now })
		}
		for t.conn != nil && m.w.ctx.Err() == nil {
			m.pause(t, random)
		}
	}
}

// publisher has a persistent session. It ends once it is hushed and has all its answers.
func (m *things) publisher(topic string, v mqtt.Version, qos byte, random *rand.Rand) {
	t := persistentThing("pub-"+strings.TrimPrefix(topic, loadTopics), v)
	defer t.drop()
	t.answered = func(p *mqtt.Publish, reason mqtt.Reason) {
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
			t.publish(mqtt.Publish{Topic: topic, Payload: []byte(strconv.Itoa(n)), QoS: qos, Retain: topic == retainedTopic})
			n++
		}
		m.pause(t, random)
	}
}

// mortal makes one connection after the other, each with its own will. With sameID the next login may
// send the will of the former one. Otherwise the cluster must do so by itself.
func (m *things) mortal(sameID bool, random *rand.Rand) {
	for m.w.ctx.Err() == nil && !m.hushed.Load() {
		var n int
		m.note(func(e *mqttEvidence, _ time.Duration) { n, e.Wills = len(e.Wills), append(e.Wills, mqttWill{}) })
		t := &thing{hello: mqtt.Connect{
			Version: mqtt.V5, ClientID: "mortal", KeepAlive: 3, CleanStart: true,
			Will: &mqtt.Will{Topic: willTopics + "mortal", Payload: []byte(strconv.Itoa(n)), QoS: 2},
		}}
		if !sameID {
			t.hello.ClientID += strconv.Itoa(n)
		}
		if !m.login(t, random) {
			continue
		}
		goodbye := t.serve(time.Duration(random.Int64N(int64(m.w.c.Timings.Lease)))) && random.IntN(3) == 0
		if goodbye {
			t.send(&mqtt.Disconnect{})
		}
		t.drop()
		m.note(func(e *mqttEvidence, now time.Duration) { e.Wills[n] = mqttWill{Due: !goodbye, Ended: now} })
	}
}

// awaitServed waits until the persistent subscribers have a message that each publisher sent after since,
// and the wills that were due at the call. It returns the time from since until the last of them came.
func (m *things) awaitServed(t testing.TB, since time.Duration) (took time.Duration) {
	t.Helper()
	called := m.w.c.history.now()
	m.w.c.Await(t, "the MQTT clients to be served", recoverWait, func(context.Context) (err error) {
		m.note(func(e *mqttEvidence, _ time.Duration) { took, err = e.served(since, called) })
		return err
	})
	return took
}

// judge ends the publishers and the mortals, and checks what the others have got. m may be nil.
func (m *things) judge(t testing.TB) (wrong []Violation, operations int) {
	t.Helper()
	if m == nil {
		return nil, 0
	}
	m.hushed.Store(true)
	var ended atomic.Bool
	m.w.wg.Go(func() {
		m.talkers.Wait()
		ended.Store(true)
	})
	// What has not come by then is a violation.
	_ = awaitErr(recoverWait, func(context.Context) (err error) {
		m.note(func(e *mqttEvidence, _ time.Duration) {
			if !ended.Load() || len(e.missing()) > 0 {
				err = errors.New("messages are on their way")
			}
		})
		return err
	})
	for _, n := range m.w.c.Nodes {
		if n.Running() {
			m.readRetained(t, n)
		}
	}
	m.note(func(e *mqttEvidence, _ time.Duration) {
		wrong, operations = violations("mqtt", checkMQTT(e)), e.operations()
		t.Logf("MQTT: %d operations, among them %d wills and %d inboxes", operations, len(e.Wills), len(e.Inboxes))
	})
	return wrong, operations
}

// readRetained notes the retained message that a new subscriber gets at a node.
func (m *things) readRetained(t testing.TB, n *Node) {
	t.Helper()
	reader := &thing{hello: mqtt.Connect{Version: mqtt.V5, ClientID: "reader", CleanStart: true}}
	got := -1
	reader.deliver = func(p *mqtt.Publish) { got, _ = strconv.Atoi(string(p.Payload)) }
	_ = awaitErr(recoverWait, func(ctx context.Context) error {
		defer reader.drop()
		_, err := reader.connect(ctx, m.w.c, n)
		if err == nil && reader.subscribe(retainedTopic) {
			reader.serve(thingPing)
		}
		if got < 0 {
			return errors.New("no retained message")
		}
		return nil
	})
	m.note(func(e *mqttEvidence, _ time.Duration) { e.Retained[n.Name] = got })
}
