package faults

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"imroute/node/internal/mqtt/packet"
)

// A node restarts while the publisher's node cannot reach it. Messages for its new subscribers then wait in a
// lane that knows only the former process.
func TestPublishToNodeThatRestartedUnseen(t *testing.T) {
	withStore(t, DefaultTimings(), func(t *testing.T, s *simulation) {
		leader := s.c.Nodes[s.writer().i]
		s.c.lead(t, leader)
		near, far := s.c.Others(leader)[0], s.c.Others(leader)[1]
		s.c.Net.Isolate(near.Index)
		time.Sleep(2 * s.c.Timings.Lease) // a subscription does not wait for a node that is down
		// If far led or wrote, near could serve only through a detour, which would show it the new process.
		s.restartAsFollower(far, leader)
		panel := s.connect(&thing{hello: packet.Connect{Version: packet.V5, ClientID: "panel", CleanStart: true}}, far)
		defer panel.drop()
		var got, want []string
		panel.deliver = func(p *packet.Publish) { got = append(got, string(p.Payload)) }
		if !panel.subscribe("lamp/+") {
			t.Fatal("the subscription is not granted")
		}
		s.c.Net.Set(near.Index, leader.Index, Path{})
		s.c.Net.Set(leader.Index, near.Index, Path{})
		lamp := s.connect(persistentThing("lamp", packet.V5), near)
		defer lamp.drop()

		publish := func() {
			for qos := range byte(3) {
				text := strconv.Itoa(len(want))
				want = append(want, text)
				p := packet.Publish{Topic: "lamp/event", Payload: []byte(text), QoS: qos}
				if qos == 0 {
					lamp.send(&p)
				} else {
					lamp.publish(p)
				}
			}
			if !lamp.serve(100*time.Millisecond) || !panel.serve(100*time.Millisecond) {
				t.Fatal("a client has lost its connection")
			}
		}
		publish()
		if len(got) > 0 || len(lamp.flights) != 2 {
			t.Fatalf("over the cut link, %v arrived and %d of 2 messages are unanswered", got, len(lamp.flights))
		}
		s.c.Net.Heal()
		for len(lamp.flights) > 0 && len(want) < 300 {
			publish()
		}
		if !slices.Equal(got, want) || len(lamp.flights) > 0 {
			t.Errorf("got %v, want %v; %d are unanswered", got, want, len(lamp.flights))
		}
	})
}

// restartAsFollower restarts a node so that another one leads the table and writes to the store. No command
// moves the writer, so a node that wins the store's election is restarted again.
func (s *simulation) restartAsFollower(n, leader *Node) {
	s.t.Helper()
	s.nodes[n.Index].restart()
	s.c.Await(s.t, leader.Name+" to write", startWait, func(ctx context.Context) error {
		status, err := leader.admin.StoreStatus(ctx)
		switch status.Writer {
		case leader.Name:
			return nil
		case n.Name:
			s.nodes[n.Index].restart()
		}
		return fmt.Errorf("the writer is %q (%v)", status.Writer, err)
	})
	s.c.lead(s.t, leader)
}
