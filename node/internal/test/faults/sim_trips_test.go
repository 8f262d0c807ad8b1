package faults

import (
	"slices"
	"testing"
	"time"

	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/node/internal/test/kit/simnet"
	"imroute/testdata/kit/seed"
)

// roundTrip is short against Raft's heartbeats, so that few operations have to wait for one.
const roundTrip = 4 * time.Millisecond

// trips is a simulated cluster of three nodes with a store. Only the links between its nodes take time, so
// the duration of an operation counts its sequential round trips.
type trips struct {
	*simulation
	counted map[string][]float64
	far     int // a node that neither leads nor writes
	other   int // any other node
}

func withTrips(t *testing.T, test func(*trips)) {
	if raceEnabled {
		t.Skip("the race detector may crash in virtual time")
	}
	now := virtualClock(t)
	simnet.Run(t, func(t *testing.T) {
		r := &trips{simulation: newSimulation(t, seed.Of(t), now), counted: map[string][]float64{}}
		r.c.Timings, r.net.Latency = DefaultTimings(), 0
		r.c.Net.SetAll(Path{Delay: roundTrip / 2})
		defer r.end()
		r.addMQTT()
		r.begin()
		r.connect(0, "founder", true).Disconnect()
		time.Sleep(10 * time.Second) // all nodes get a copy of the store, and a vote
		r.other = r.leader().i
		for writer := r.writer().i; r.far == r.other || r.far == writer; {
			r.far++
		}
		test(r)
	})
}

// connect logs an MQTT client in at a node.
func (r *trips) connect(node int, id string, persistent bool) *mqtttest.Client {
	r.t.Helper()
	conn, err := r.net.DialContext(r.ctx, "tcp", r.c.Nodes[node].MQTT)
	if err != nil {
		r.t.Fatal(err)
	}
	c := mqtttest.Over(r.t, conn, packet.V311)
	if ack := c.Login(packet.Connect{Version: packet.V311, ClientID: id, CleanStart: !persistent}); ack.Reason != packet.Success {
		r.t.Fatalf("%s was refused: %v", id, ack.Reason)
	}
	return c
}

// rest lets the cluster finish what earlier operations have left behind.
func (r *trips) rest() { time.Sleep(5 * roundTrip) }

// count notes the round trips of one operation under a name.
func (r *trips) count(name string, operation func()) {
	began := time.Now()
	operation()
	r.counted[name] = append(r.counted[name], float64(time.Since(began))/float64(roundTrip))
}

// atMost checks the lowest count of a name. Higher ones include a wait for a heartbeat or for another
// operation.
func (r *trips) atMost(name string, want float64) {
	r.t.Helper()
	r.t.Logf("%s: %.1f round trips", name, r.counted[name])
	if got := slices.Min(r.counted[name]); got >= want+0.5 {
		r.t.Errorf("%s takes %.1f round trips, want %v", name, got, want)
	}
}
