package api

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/telemetry/trace"
)

// Steps come in the order of cause and effect, even if the clocks of the nodes differ a little.
func TestInOrder(t *testing.T) {
	step := func(at time.Duration, node wire.NodeID, event string, message uint64, peer wire.NodeID) placed {
		return placed{trace.Step{Event: event, At: at, ID: wire.MessageID{Instance: 1, Counter: message}, Peer: peer}, node}
	}
	got := inOrder([]placed{
		step(10, 3, admin.TraceReceived, 1, 0), step(20, 3, admin.TraceSent, 1, 1), step(40, 3, admin.TraceRetried, 1, 0), step(50, 3, admin.TraceSent, 1, 2),
		step(75, 3, admin.TraceTold, 1, 0),
		step(15, 1, admin.TraceRefused, 1, 0),                                       // too early
		step(70, 2, admin.TraceQueued, 1, 0), step(80, 2, admin.TraceWritten, 1, 0), // too late
		step(30, 3, admin.TraceReceived, 2, 0), step(31, 3, admin.TraceTold, 2, 0), // another message
		{trace.Step{Event: admin.TraceLogin, At: 35}, 1},
		{trace.Step{Event: admin.TraceClose, At: 36}, 1},
	})
	const far = 50 * time.Millisecond // on a busy machine the clocks are compared badly
	late := inOrder([]placed{
		step(0, 1, admin.TraceQueued, 3, 0), step(1, 1, admin.TraceAcknowledged, 3, 0), step(2, 1, admin.TraceWritten, 3, 0), step(far, 3, admin.TraceReceived, 3, 0), step(far+1, 3, admin.TraceSent, 3, 1),
		step(far+2, 3, admin.TraceTold, 3, 0),
	})
	if late[0].Event != admin.TraceReceived || late[1].Event != admin.TraceSent || late[3].Event != admin.TraceWritten || late[5].Event != admin.TraceTold {
		t.Errorf("%+v", late)
	}
	var texts []string
	last := time.Duration(0)
	for _, s := range got[:8] {
		texts = append(texts, fmt.Sprintf("%s@%d", s.Event, s.node))
		if s.At < last {
			t.Errorf("%s comes before its cause", s.Event)
		}
		last = s.At
	}
	for _, s := range got[8:] {
		texts = append(texts, s.Event)
	}
	const want = "received@3 sent@3 refused@1 retried@3 sent@3 queued@2 written@2 told@3 received told login close"
	if text := strings.Join(texts, " "); text != want {
		t.Errorf("got  %s\nwant %s", text, want)
	}
}

// On one node, both the receipt and the result can be recorded before the write that caused them.
func TestInOrderWithLateWrite(t *testing.T) {
	var steps []placed
	for i, event := range []string{admin.TraceReceived, admin.TraceQueued, admin.TraceAcknowledged, admin.TraceTold, admin.TraceWritten} {
		s := trace.Step{Event: event, At: time.Duration(i), ID: wire.MessageID{Counter: 1}, Ack: wire.AckClient}
		if event == admin.TraceTold {
			s.Code = wire.Delivered
		}
		steps = append(steps, placed{s, 1})
	}
	var events []string
	for _, s := range inOrder(steps) {
		events = append(events, s.Event)
	}
	if got := strings.Join(events, " "); got != "received queued written acknowledged told" {
		t.Error(got)
	}
}
