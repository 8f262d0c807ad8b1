package faults

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/datadir"
	"imroute/node/internal/mqtt/packet"
	"imroute/node/internal/test/kit/simnet"
	"imroute/testdata/kit/seed"
)

// withStore runs a test on three simulated nodes that have a store and MQTT.
func withStore(t *testing.T, timings Timings, test func(*testing.T, *simulation)) {
	if raceEnabled {
		t.Skip("the race detector may crash in virtual time")
	}
	now := virtualClock(t)
	simnet.Run(t, func(t *testing.T) {
		s := newSimulation(t, seed.Of(t), now)
		s.c.Timings = timings
		defer s.end()
		defer s.logIfFailed()
		s.addMQTT()
		s.begin()
		s.connect(persistentThing("founder", packet.V5), s.c.Nodes[0]).drop()
		time.Sleep(time.Second)
		test(t, s)
	})
}

func (s *simulation) connect(device *thing, at *Node) *thing {
	s.t.Helper()
	device.answered = func(*packet.Publish, packet.Reason) {}
	s.c.Await(s.t, "an MQTT login", startWait, func(ctx context.Context) error {
		_, err := device.connect(ctx, s.c, at)
		return err
	})
	return device
}

func (n *simNode) restart() {
	n.crash()
	if err := n.ensure(); err != nil {
		n.s.t.Fatal(err)
	}
}

// lead makes a node the leader of the table.
func (c *Cluster) lead(t testing.TB, n *Node) {
	t.Helper()
	c.Await(t, n.Name+" to lead", startWait, func(ctx context.Context) error {
		if c.Leader(t) == n {
			return nil
		}
		_, err := n.admin.TransferLeadership(ctx, n.Name)
		return fmt.Errorf("not yet (%v)", err)
	})
}

// The leader and writer ends. Its client is back, has a message that waited for it, and stores one, long before
// any time-out of Raft or of a lease.
func TestProofEndsAllWaits(t *testing.T) {
	t.Parallel() // or its subtests would change the clock too early: see virtualClock
	patient := PatientTimings()
	patient.Heartbeat, patient.Election, patient.Lease, patient.Quiet = 10*time.Second, 10*time.Second, time.Minute, time.Minute
	for name, end := range map[string]func(*simNode){
		"restart": (*simNode).restart,
		"disk error": func(n *simNode) {
			n.expecting.Store(true)
			if err := os.Remove(filepath.Join(n.config().Data, "lock")); err != nil {
				n.s.t.Fatal(err)
			}
			<-n.ended
			n.stop()
		},
	} {
		t.Run(name, func(t *testing.T) {
			withStore(t, patient, func(t *testing.T, s *simulation) {
				victim := s.c.Nodes[s.writer().i]
				s.c.lead(t, victim)
				other := s.c.Others(victim)[0]
				vera, alice := s.c.Dial(t, "vera/phone", victim), s.c.Dial(t, "alice", other)
				defer closeNow(vera)
				defer closeNow(alice)
				time.Sleep(time.Second)

				end(s.nodes[victim.Index])
				began := time.Now()
				if code, _ := sendNow(alice, "vera", 5*time.Second); code != wire.Delivered {
					t.Errorf("a message to the returning client: %v", code)
				}
				if code, _ := sendNow(alice, "nobody", 5*time.Second); code != wire.Offline {
					t.Errorf("a message to another id: %v", code)
				}
				if _, err := vera.Send(t.Context(), "alice", []byte("back"), client.Keep()); err != nil {
					t.Error(err)
				}
				if took := time.Since(began); took > time.Second {
					t.Errorf("served again after %v of virtual time", took)
				}
			})
		})
	}
}

// The last packets of a node reach the subscribers' node only after its clients are back elsewhere.
func TestLastPacketsArriveLate(t *testing.T) {
	t.Parallel()                          // or its subtests would change the clock too early: see virtualClock
	const delay = 2500 * time.Millisecond // less than the silence that ends a connection
	t.Run("restart", func(t *testing.T) {
		withStore(t, DefaultTimings(), func(t *testing.T, s *simulation) {
			hold := func(from, to *Node) { s.c.Net.Set(from.Index, to.Index, Path{Delay: delay}) }
			if back := lastPacketsLate(t, s, hold, (*simNode).restart); back >= delay {
				t.Errorf("the clients were back only after %v, so no packet was late", back)
			}
		})
	})
	t.Run("partition", func(t *testing.T) {
		withStore(t, DefaultTimings(), func(t *testing.T, s *simulation) {
			hold := func(from, _ *Node) { s.c.Net.Isolate(from.Index) }
			lastPacketsLate(t, s, hold, func(*simNode) { time.Sleep(6 * time.Second) })
		})
	})
}

// lastPacketsLate sends "old" once hold delays a node's packets, and "new" after end. It returns the time
// between the two.
func lastPacketsLate(t *testing.T, s *simulation, hold func(from, to *Node), end func(*simNode)) time.Duration {
	refuge := s.c.Nodes[s.writer().i]
	s.c.lead(t, refuge)
	victim, far := s.c.Others(refuge)[0], s.c.Others(refuge)[1]

	var mu sync.Mutex
	got := map[string][]string{}
	note := func(topic string, payload []byte) {
		mu.Lock()
		defer mu.Unlock()
		got[topic] = append(got[topic], string(payload))
	}
	watch := func(id string, deliver func(*packet.Publish)) *thing {
		panel := s.connect(&thing{hello: packet.Connect{Version: packet.V5, ClientID: id, CleanStart: true}, deliver: deliver}, far)
		panel.subscribe("lamp/+")
		return panel
	}
	panel := watch("panel", func(p *packet.Publish) { note(p.Topic, p.Payload) })
	defer panel.drop()
	bob, err := client.Dial(t.Context(), client.Config{
		Addrs: []string{far.ClientTCP}, Client: "bob", DialContext: s.c.dial,
		OnMessage: func(m client.Message) { note("direct", m.Payload) },
	})
	if err != nil {
		t.Fatal(err)
	}
	defer closeNow(bob)

	login := func(at *Node) (*thing, *client.Client) {
		will := &packet.Will{Topic: "lamp/status", Payload: []byte("will"), QoS: 1, Retain: true}
		lamp := &thing{hello: packet.Connect{Version: packet.V5, ClientID: "lamp", CleanStart: true, Will: will}}
		return s.connect(lamp, at), s.c.Dial(t, "alice", at)
	}
	say := func(lamp *thing, alice *client.Client, text string) {
		payload := []byte(text)
		lamp.send(&packet.Publish{Topic: "lamp/plain", Payload: payload})
		lamp.publish(packet.Publish{Topic: "lamp/event", Payload: payload, QoS: 1})
		lamp.publish(packet.Publish{Topic: "lamp/status", Payload: payload, QoS: 2, Retain: true})
		_, _ = alice.Send(t.Context(), "bob", payload, client.WithAck(wire.AckNone)) // what arrives is checked
		lamp.serve(50 * time.Millisecond)
	}
	lamp, alice := login(victim)
	defer lamp.drop()
	time.Sleep(time.Second)
	hold(victim, far)
	began := time.Now()
	say(lamp, alice, "old")
	closeNow(alice)
	end(s.nodes[victim.Index])
	lamp, alice = login(refuge)
	defer lamp.drop()
	defer closeNow(alice)
	say(lamp, alice, "new")
	back := time.Since(began)
	s.c.Net.Heal()
	panel.serve(10 * time.Second)
	newcomer := watch("newcomer", func(p *packet.Publish) { note("retained", p.Payload) })
	defer newcomer.drop()
	newcomer.serve(time.Second)

	mu.Lock()
	defer mu.Unlock()
	for topic, want := range map[string][]string{
		"lamp/plain": {"new"}, "lamp/event": {"new"}, "lamp/status": {"will", "new"}, "retained": {"new"}, "direct": {"new"},
	} {
		if !slices.Equal(got[topic], want) {
			t.Errorf("%s: got %v, want %v", topic, got[topic], want)
		}
	}
	return back
}

// A message to a client that does not return is proven offline, within its time-out.
func TestClientStaysAway(t *testing.T) {
	withStore(t, DefaultTimings(), func(t *testing.T, s *simulation) {
		leader := s.c.Leader(t)
		victim := s.c.Others(leader)[0]
		defer s.connect(persistentThing("vera", packet.V5), victim).drop()
		alice := s.c.Dial(t, "alice", leader)
		defer closeNow(alice)
		s.nodes[victim.Index].restart()
		time.Sleep(300 * time.Millisecond)
		for _, c := range []struct{ timeout, least, most time.Duration }{
			{500 * time.Millisecond, 100 * time.Millisecond, 500 * time.Millisecond},
			{time.Minute, time.Second, 2 * time.Second},
			{time.Minute, 0, 50 * time.Millisecond},
		} {
			began := time.Now()
			code, _ := sendNow(alice, "vera", c.timeout)
			if took := time.Since(began); code != wire.Offline || took < c.least || took > c.most {
				t.Errorf("with a time-out of %v: %v after %v", c.timeout, code, took)
			}
		}
	})
}

// A process that ends at once must leave the wait for its predecessor's guests to the next one.
func TestGuestsOutlastShortRun(t *testing.T) {
	withStore(t, DefaultTimings(), func(t *testing.T, s *simulation) {
		n := s.nodes[s.c.Others(s.c.Leader(t))[0].Index]
		n.crash()
		marker := filepath.Join(n.config().Data, string(datadir.Guests))
		if err := os.WriteFile(marker, []byte("yes\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, runs := range []time.Duration{0, 5 * time.Second} {
			if err := n.ensure(); err != nil {
				t.Fatal(err)
			}
			time.Sleep(runs)
			n.stop()
			if _, err := os.Stat(marker); (err == nil) != (runs == 0) {
				t.Errorf("the marker after a run of %v: %v", runs, err)
			}
		}
	})
}
