package faults

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
)

// crossing has a publisher whose live messages reach the subscribers' node long after the store has them.
type crossing struct {
	*trips
	slow, fast *mqtttest.Client // publishers
}

const (
	crossingStep  = roundTrip / 2 // between two SUBSCRIBEs, so that some read is under way at every moment
	crossingDelay = 30            // of the slow publisher's live messages, in steps
	crossingGap   = 10            // between two messages, in steps
)

func withCrossing(t *testing.T, test func(*crossing)) {
	withTrips(t, func(r *trips) {
		writer, third := r.writer().i, 0
		for third == r.far || third == writer {
			third++
		}
		c := &crossing{trips: r, slow: r.connect(third, "slow", false), fast: r.connect(writer, "fast", false)}
		r.connect(r.far, "bystander", false).Subscribe("lamp", 0) // so that node gets all messages
		r.c.Net.Set(third, r.far, Path{Delay: crossingDelay * crossingStep})
		test(c)
	})
}

// dashboard connects a client with MQTT 5 to the node that neither leads nor writes.
func (r *trips) dashboard(id string, persistent bool) *mqtttest.Client {
	return r.dashboardAt(r.far, id, persistent)
}

func (r *trips) dashboardAt(node int, id string, persistent bool) *mqtttest.Client {
	conn, err := r.net.DialContext(r.ctx, "tcp", r.c.Nodes[node].MQTT)
	if err != nil {
		r.t.Fatal(err)
	}
	hello := packet.Connect{Version: packet.V5, ClientID: id}
	if persistent {
		hello.SessionExpiry = 3600
	}
	d := mqtttest.Over(r.t, conn, packet.V5)
	if ack := d.Login(hello); ack.Reason != packet.Success {
		r.t.Fatalf("%s was refused: %v", id, ack.Reason)
	}
	return d
}

// dashboards connects one client for each step of subscribeDuring.
func (c *crossing) dashboards(persistent bool) (all []*mqtttest.Client) {
	for i := range 2 * crossingDelay {
		all = append(all, c.dashboard(fmt.Sprint("dashboard", i), persistent))
	}
	return all
}

// subscribed is dashboards with clean sessions that have the subscription already.
func (c *crossing) subscribed(qos byte) []*mqtttest.Client {
	all := c.dashboards(false)
	for _, d := range all {
		d.Subscribe("lamp", qos)
	}
	return all
}

// lampValue is a retained message. An empty one deletes the value.
type lampValue struct {
	from    *mqtttest.Client
	payload string
	qos     byte
}

func (v lampValue) packet() *packet.Publish {
	p := &packet.Publish{Topic: "lamp", Payload: []byte(v.payload), QoS: v.qos, Retain: true}
	if v.qos > 0 {
		p.PacketID = v.from.NewID()
	}
	return p
}

// subscribeDuring publishes some values, and lets the clients subscribe one after the other meanwhile. It
// returns what each has got, after checking that none is left with another value than the last.
func (c *crossing) subscribeDuring(clients []*mqtttest.Client, how packet.Subscription, values ...lampValue) (got [][]string) {
	how.Filter = "lamp"
	last := values[len(values)-1].payload
	for i, client := range clients {
		if i%crossingGap == 0 && len(values) > 0 {
			values[0].from.Send(values[0].packet())
			values = values[1:]
		}
		client.Send(&packet.Subscribe{PacketID: client.NewID(), Subscriptions: []packet.Subscription{how}})
		time.Sleep(crossingStep)
	}
	time.Sleep(time.Second)
	for i, client := range clients {
		client.Expect(packet.SUBACK)
		payloads := receivedBy(client)
		none := len(payloads) == 0 && (last == "" || how.RetainHandling == packet.SendNoRetained)
		if !none && (len(payloads) == 0 || payloads[len(payloads)-1] != last) {
			c.t.Errorf("dashboard%d got %q, but the last value is %q", i, payloads, last)
		}
		got = append(got, payloads)
	}
	return got
}

func receivedBy(client *mqtttest.Client) (payloads []string) {
	for client.Ping(); len(client.Pending()) > 0; {
		payloads = append(payloads, string(client.Receive().Payload))
	}
	return payloads
}

// wantSome fails unless some client has got these payloads, which shows that the messages have crossed.
func (c *crossing) wantSome(got [][]string, want ...string) {
	c.t.Helper()
	if !slices.ContainsFunc(got, func(one []string) bool { return slices.Equal(one, want) }) {
		c.t.Errorf("no dashboard got %q: %q", want, got)
	}
}

// A value comes live while a subscription's read is under way, and the read has already seen its deletion.
func TestNewSubscriberKeepsNoDeletedValue(t *testing.T) {
	withCrossing(t, func(c *crossing) {
		c.subscribeDuring(c.dashboards(false), packet.Subscription{}, lampValue{c.slow, "on", 1}, lampValue{c.slow, "", 1})
	})
}

// The store queues the value for a new subscription, and its deletion with QoS 0 comes only live.
func TestPersistentSubscriberKeepsNoDeletedValue(t *testing.T) {
	withCrossing(t, func(c *crossing) {
		c.subscribeDuring(c.dashboards(true), packet.Subscription{QoS: 1}, lampValue{c.fast, "on", 1}, lampValue{c.slow, "", 0})
	})
}

func TestOldDeletionDoesNotOutlastTheRetainedMessage(t *testing.T) {
	withCrossing(t, func(c *crossing) {
		got := c.subscribeDuring(c.subscribed(0), packet.Subscription{}, lampValue{c.slow, "", 1}, lampValue{c.slow, "on", 1})
		c.wantSome(got, "on", "", "on")
	})
}

func TestFirstSubscriptionGetsNoOldDeletion(t *testing.T) {
	withCrossing(t, func(c *crossing) {
		d := c.connect(c.far, "dashboard", false)
		c.slow.Send(lampValue{c.slow, "", 1}.packet(), lampValue{c.slow, "on", 1}.packet())
		time.Sleep(crossingGap * crossingStep)
		d.Subscribe("lamp", 0)
		time.Sleep(time.Second)
		if got := receivedBy(d); slices.Index(got, "") > 0 || len(got) == 0 || got[len(got)-1] != "on" {
			c.t.Errorf("the dashboard got %q, want the value, and no deletion after it", got)
		}
	})
}

// The later value has passed the node before the subscription begins.
func TestSubscriberWithoutRetainedMessagesKeepsNoOldValue(t *testing.T) {
	withCrossing(t, func(c *crossing) {
		how := packet.Subscription{RetainHandling: packet.SendNoRetained}
		c.wantSome(c.subscribeDuring(c.dashboards(false), how, lampValue{c.slow, "on", 1}, lampValue{c.fast, "off", 1}), "on", "off")
	})
}

func TestRepeatedSubscribeLosesNoValue(t *testing.T) {
	withCrossing(t, func(c *crossing) {
		values := []lampValue{{c.slow, "on", 1}, {c.slow, "off", 1}, {c.slow, "dim", 0}}
		for i, got := range c.subscribeDuring(c.subscribed(1), packet.Subscription{QoS: 1}, values...) {
			if !slices.Contains(got, "on") || !slices.Contains(got, "off") {
				c.t.Errorf("dashboard%d got %q, want both values with QoS 1", i, got)
			}
		}
	})
}

func TestSubscribeRightAfterOtherPackets(t *testing.T) {
	withCrossing(t, func(c *crossing) {
		subscribe := func(d *mqtttest.Client, handling packet.RetainHandling) *packet.Subscribe {
			return &packet.Subscribe{PacketID: d.NewID(), Subscriptions: []packet.Subscription{{Filter: "lamp", RetainHandling: handling}}}
		}
		c.fast.PublishWith(*lampValue{c.fast, "on", 1}.packet())
		dashboards := c.dashboards(false)

		twice := dashboards[0]
		both := subscribe(twice, packet.SendRetainedIfNew)
		both.Subscriptions = slices.Repeat(both.Subscriptions, 2)
		twice.Send(both)
		twice.Expect(packet.SUBACK)
		time.Sleep(time.Second)
		if got := receivedBy(twice); !slices.Equal(got, []string{"on"}) {
			c.t.Errorf("the same filter twice brought %q, want the retained message once", got)
		}

		deleter := dashboards[1]
		deleter.Send(lampValue{}.packet(), subscribe(deleter, packet.SendRetained))
		deleter.Expect(packet.SUBACK)
		time.Sleep(time.Second)
		if got := receivedBy(deleter); len(got) > 0 {
			c.t.Errorf("a subscription after the client's own deletion brought %q", got)
		}
	})
}

// repeatOldValue lets a publisher store "on" with QoS 2 and lose its connection, and another one store "off".
// No node has a subscriber then. The result repeats "on", which goes live with its first position.
func (r *trips) repeatOldValue() (repeat func()) {
	lamp := r.connect(r.other, "lamp", true)
	on := lampValue{lamp, "on", 2}.packet()
	lamp.Send(on)
	lamp.ExpectAck(packet.PUBREC, on.PacketID)
	lamp.Drop()
	remote := r.connect(r.other, "remote", false)
	remote.PublishWith(*lampValue{remote, "off", 1}.packet())
	return func() {
		on.Dup = true
		lamp = r.connect(r.other, "lamp", true)
		lamp.Send(on)
		lamp.ExpectAck(packet.PUBREC, on.PacketID)
		time.Sleep(time.Second)
	}
}

func wantLamp(t *testing.T, dashboard *mqtttest.Client, want ...string) {
	t.Helper()
	if got := receivedBy(dashboard); !slices.Equal(got, want) {
		t.Errorf("the dashboard got %q, want %q", got, want)
	}
}

// duringOutage lets a client subscribe to "lamp" while no node reaches another, and waits for the store's return.
// The subscriptions get the ids 1, 2 and so on.
func (r *trips) duringOutage(client *mqtttest.Client, subscriptions ...packet.Subscription) {
	r.connect(r.far, "bystander", false).Subscribe("lamp", 0) // so these subscriptions need no leader
	r.c.Net.SetAll(Path{Cut: true})
	time.Sleep(5 * time.Second)
	for i, how := range subscriptions {
		how.Filter = "lamp"
		client.SubscribeWith(how, uint32(i+1))
	}
	r.c.Net.SetAll(Path{Delay: roundTrip / 2})
	time.Sleep(10 * time.Second)
}

// None of these subscriptions drops the live copy of a value that is older than its read.
func TestOldValueAfterAReadIsCorrected(t *testing.T) {
	t.Parallel() // or its subtests would change the clock too early: see virtualClock
	ifNew := packet.Subscription{Filter: "lamp", RetainHandling: packet.SendRetainedIfNew}
	for _, row := range []struct {
		name      string
		subscribe func(*trips, *mqtttest.Client)
	}{
		{"read after an outage", func(r *trips, d *mqtttest.Client) { r.duringOutage(d, packet.Subscription{}) }},
		{"replaced before its read", func(r *trips, d *mqtttest.Client) { r.duringOutage(d, ifNew, ifNew) }},
		{"replaced after its read", func(_ *trips, d *mqtttest.Client) {
			d.SubscribeWith(ifNew, 0)
			d.SubscribeWith(ifNew, 0)
		}},
	} {
		t.Run(row.name, func(t *testing.T) {
			withTrips(t, func(r *trips) {
				repeat := r.repeatOldValue()
				dashboard := r.dashboard("dashboard", false)
				row.subscribe(r, dashboard)
				repeat()
				wantLamp(r.t, dashboard, "off", "on", "off")
			})
		})
	}
}

func TestUnfinishedReadTakesTheNewOptions(t *testing.T) {
	withTrips(t, func(r *trips) {
		remote := r.connect(r.other, "remote", false)
		remote.PublishWith(*lampValue{remote, "on", 1}.packet())
		dashboard := r.dashboard("dashboard", false)
		r.duringOutage(dashboard, packet.Subscription{QoS: 1}, packet.Subscription{RetainHandling: packet.SendRetainedIfNew})
		if p := dashboard.Take("lamp", "on"); p.QoS != 0 || !slices.Equal(p.SubscriptionIDs, []uint32{2}) {
			r.t.Errorf("the retained message has QoS %d and the ids %v, want those of the second subscription", p.QoS, p.SubscriptionIDs)
		}
	})
}

// The store queues nothing for a subscription with QoS 0, so it could not send a message with a higher QoS again.
func TestUnfinishedReadKeepsItsLowerQoS(t *testing.T) {
	withTrips(t, func(r *trips) {
		const topics = 300
		remote := r.connect(r.other, "remote", false)
		for i := range topics {
			remote.PublishWith(packet.Publish{Topic: fmt.Sprint("maps/", i), Payload: make([]byte, 64<<10), QoS: 1, Retain: true})
		}
		dashboard := r.dashboard("dashboard", true)
		dashboard.SubscribeWith(packet.Subscription{Filter: "maps/#"}, 1)
		raised := packet.Subscription{Filter: "maps/#", QoS: 1, RetainHandling: packet.SendRetainedIfNew}
		dashboard.SubscribeWith(raised, 2)
		var p *packet.Publish
		for range topics {
			if p = dashboard.Receive(); p.QoS != 0 {
				r.t.Fatalf("%s has QoS %d, want 0", p.Topic, p.QoS)
			}
		}
		if !slices.Equal(p.SubscriptionIDs, []uint32{2}) {
			r.t.Errorf("the last message has the ids %v: the read had ended before the second SUBSCRIBE", p.SubscriptionIDs)
		}
	})
}

// A publisher repeats two values. The one with QoS 1 is stored again, and so becomes newer than the one with QoS 2.
func TestRepeatsWithMixedQoSEndWithTheRetainedMessage(t *testing.T) {
	withTrips(t, func(r *trips) {
		lamp := r.connect(r.other, "lamp", true)
		on, off := lampValue{lamp, "on", 1}.packet(), lampValue{lamp, "off", 2}.packet()
		lamp.Send(on, off)
		lamp.ExpectAck(packet.PUBREC, off.PacketID)
		lamp.Drop()
		dashboard := r.dashboard("dashboard", false)
		dashboard.Subscribe("lamp", 0)
		dashboard.SubscribeWith(packet.Subscription{Filter: "lamp", RetainHandling: packet.SendRetainedIfNew}, 0)
		on.Dup, off.Dup = true, true
		r.connect(r.other, "lamp", true).Send(on, off)
		time.Sleep(time.Second)
		wantLamp(r.t, dashboard, "off", "on", "off", "on")
	})
}

// The successor went live while the subscriber's node had no subscriber, so that node never gets it.
func TestSuccessorThatNeverReachesTheNode(t *testing.T) {
	t.Parallel() // or its subtests would change the clock too early: see virtualClock
	for _, row := range []struct {
		name      string
		successor string
		handling  packet.RetainHandling
		want      []string
	}{
		{"a deletion", "", packet.SendRetained, []string{"on", ""}},
		{"a deletion, without retained messages", "", packet.SendNoRetained, []string{"on", ""}},
		{"a value, without retained messages", "off", packet.SendNoRetained, []string{"on", "off"}},
	} {
		t.Run(row.name, func(t *testing.T) {
			withTrips(t, func(r *trips) {
				repeat := r.repeatOldValue()
				remote := r.connect(r.other, "remote", false)
				remote.PublishWith(*lampValue{remote, row.successor, 1}.packet())
				dashboard := r.dashboard("dashboard", false)
				how := packet.Subscription{Filter: "lamp", RetainHandling: row.handling}
				dashboard.SubscribeWith(how, 0)
				dashboard.SubscribeWith(packet.Subscription{Filter: "lamp", RetainHandling: packet.SendNoRetained}, 0) // drops no live copy
				repeat()
				wantLamp(r.t, dashboard, row.want...)
			})
		})
	}
}

func TestReturningSessionEndsWithTheRetainedMessage(t *testing.T) {
	t.Parallel() // or its subtests would change the clock too early: see virtualClock
	for _, row := range []struct {
		name          string
		before, after []lampValue // the connection ends; the dashboard acknowledges none of the former
		want          []string
	}{
		{"a repeat of an older value", []lampValue{{nil, "on", 1}, {nil, "off", 0}}, nil, []string{"on", "off"}},
		{"a repeat of a deleted value", []lampValue{{nil, "on", 1}, {nil, "", 0}}, nil, []string{"on", ""}},
		{"a successor with QoS 0", nil, []lampValue{{nil, "on", 1}, {nil, "dim", 1}, {nil, "off", 0}}, []string{"on", "dim", "off"}},
		{"a deletion with QoS 0", nil, []lampValue{{nil, "on", 1}, {nil, "", 0}}, []string{"on", ""}},
		{"a queue that has all", []lampValue{{nil, "on", 1}}, []lampValue{{nil, "", 1}, {nil, "off", 1}}, []string{"on", "", "off"}},
	} {
		t.Run(row.name, func(t *testing.T) {
			withTrips(t, func(r *trips) {
				remote := r.connect(r.other, "remote", false)
				publish := func(values []lampValue) {
					for _, v := range values {
						v.from = remote
						remote.PublishWith(*v.packet())
					}
					time.Sleep(time.Second)
				}
				dashboard := r.dashboard("dashboard", true)
				dashboard.Subscribe("lamp", 1)
				publish(row.before)
				dashboard.Drop()
				time.Sleep(time.Second)
				publish(row.after)
				dashboard = r.dashboardAt(r.other, "dashboard", true)
				time.Sleep(time.Second)
				wantLamp(r.t, dashboard, row.want...)
			})
		})
	}
}

// The client takes one message at a time, so each read finds a value that is still far back in the queue.
func TestSlowReturningSessionGetsEachValueOnce(t *testing.T) {
	withTrips(t, func(r *trips) {
		const topics, rounds = 40, 3
		dashboard := r.connect(r.far, "dashboard", true)
		dashboard.Subscribe("lamps/#", 1)
		dashboard.Disconnect()
		remote := r.connect(r.other, "remote", false)
		value := func(i int) (topic, payload string) {
			return fmt.Sprint("lamps/", i%topics), fmt.Sprintf("%016384d", i)
		}
		for i := range topics * rounds {
			topic, payload := value(i)
			remote.PublishWith(packet.Publish{Topic: topic, Payload: []byte(payload), QoS: 1, Retain: true})
		}
		dashboard = r.connect(r.far, "dashboard", true)
		for i := range topics * rounds {
			dashboard.Take(value(i))
			time.Sleep(200 * time.Millisecond)
		}
		wantLamp(r.t, dashboard)
	})
}
