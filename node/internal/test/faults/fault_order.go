package faults

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"testing"
	"time"

	"imroute/node/internal/mqtt/packet"
	"imroute/testdata/kit/pgrig"
)

// orderFaults cut the writer off from the other nodes, while it still reaches its database and its clients.
// Its incarnation outlasts the shorter cut, but not the longer one.
func orderFaults() (all []Fault) {
	for _, cut := range []time.Duration{4 * time.Second, 8 * time.Second} {
		all = append(all, Fault{
			Name:    fmt.Sprintf("MQTT: in PostgreSQL, order while the writer is cut off for %v", cut),
			Options: Options{Timings: DefaultTimings(), MQTT: true, prepare: (*Cluster).addDatabase},
			Skip:    pgrig.Missing,
			story:   func(t *testing.T, c *Cluster) int { return orderAcrossWriters(t, c, cut) },
		})
	}
	return all
}

const valveTopics = "valve/"

// valve is a publisher that numbers its messages from 1, and retains every other one.
type valve struct {
	*thing
	qos  byte
	sent int
}

func (v *valve) topic() string { return valveTopics + v.hello.ClientID }

// run publishes at its home until a time, and then until its last message is retained and acknowledged.
func (v *valve) run(ctx context.Context, c *Cluster, until time.Duration) {
	defer v.drop()
	v.answered = func(*packet.Publish, packet.Reason) {}
	more := func() bool { return Now() < until || v.sent%2 == 0 }
	for ctx.Err() == nil && (more() || len(v.flights) > 0) {
		if v.conn == nil {
			if v.hello.CleanStart {
				v.flights = nil
			}
			if _, err := v.connect(ctx, c, v.home); err != nil {
				c.Wait(time.Second)
				continue
			}
		}
		if more() && len(v.flights) < 4*publishWindow {
			v.sent++
			v.publish(packet.Publish{Topic: v.topic(), Payload: []byte(strconv.Itoa(v.sent)), QoS: v.qos, Retain: v.sent%2 == 1})
		}
		v.serve(30 * time.Millisecond)
	}
}

// check returns the first broken promise in what a subscriber got. Only QoS 1 may repeat messages, and only a
// clean session may lose some.
func (v *valve) check(got []int) error {
	seen, highest := map[int]bool{}, 0
	for _, n := range got {
		switch {
		case seen[n] && v.qos == 1:
		case n <= highest, n > highest+1 && !v.hello.CleanStart:
			return fmt.Errorf("%s: %d came after %d: %v", v.topic(), n, highest, got)
		}
		seen[n], highest = true, max(highest, n)
	}
	if len(got) == 0 || got[len(got)-1] != v.sent {
		return fmt.Errorf("%s: the last value is %d, but the subscriber got %v", v.topic(), v.sent, got)
	}
	return nil
}

// orderAcrossWriters has valves at the writer, and a clean subscriber at another node.
func orderAcrossWriters(t *testing.T, c *Cluster, cut time.Duration) (operations int) {
	const before, after = 2 * time.Second, 8 * time.Second
	ctx, cancel := context.WithTimeout(t.Context(), recoverWait)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()

	writer, got := c.Writer(t), map[string][]int{}
	panel := &thing{hello: packet.Connect{Version: packet.V5, ClientID: "panel", CleanStart: true}}
	defer panel.drop()
	panel.deliver = func(p *packet.Publish) { got[p.Topic] = append(got[p.Topic], numberIn(p.Payload)) }
	if _, err := panel.connect(ctx, c, c.Others(writer)[0]); err != nil || !panel.subscribe(valveTopics+"+") {
		t.Fatalf("the subscriber cannot begin: %v", err)
	}
	var valves []*valve
	for _, qos := range []byte{1, 2} {
		clean := &thing{hello: packet.Connect{Version: packet.V5, ClientID: fmt.Sprint("clean", qos), CleanStart: true}}
		persistent := persistentThing(fmt.Sprint("persistent", qos), packet.V311)
		valves = append(valves, &valve{thing: clean, qos: qos}, &valve{thing: persistent, qos: qos})
	}
	ended, until := make(chan struct{}, len(valves)), Now()+before+cut+after
	for _, v := range valves {
		v.home = writer
		running.Go(func() {
			v.run(ctx, c, until)
			ended <- struct{}{}
		})
	}
	panel.serve(before)
	c.Net.Isolate(writer.Index)
	panel.serve(cut)
	c.Net.Heal()
	for len(ended) < len(valves) && panel.serve(100*time.Millisecond) {
	}
	if !panel.serve(time.Second) {
		t.Fatal("the subscriber has lost its connection")
	}
	running.Wait()
	for _, v := range valves {
		if err := v.check(got[v.topic()]); err != nil {
			t.Error(err)
		}
		operations += v.sent
	}
	return operations
}
