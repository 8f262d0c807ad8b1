package api

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/quota"
	"imroute/node/internal/telemetry/trace"
)

// traceEvery is the time between two questions to the nodes.
const traceEvery = 200 * time.Millisecond

type traceCall struct {
	Client wire.ClientID          `cbor:"1,keyasint"`
	After  map[wire.NodeID]uint64 `cbor:"2,keyasint,omitempty"` // the last known step of each node
	By     quota.Claimant         `cbor:"3,keyasint,omitzero"`
}

func (s *Service) traceHere(_ context.Context, _ wire.NodeID, q *traceCall) (*trace.Reply, error) {
	if err := s.traced.renew(q.Client, q.By); err != nil {
		return nil, err
	}
	after, again := q.After[s.Self]
	return s.Steps.Read(q.Client, after, !again)
}

// placed is a step and the node where it happened. Its time is converted to this node's clock.
type placed struct {
	trace.Step
	node wire.NodeID
}

// Trace asks all nodes again and again. Only that keeps the client traced, so tracing ends a few
// seconds after the last question.
// It calls emit for each step from one goroutine, and returns when ctx ends or emit fails.
func (s *Service) Trace(ctx context.Context, client wire.ClientID, emit func(admin.TraceStep) error) error {
	after, behind := map[wire.NodeID]uint64{}, map[wire.NodeID]time.Duration{}
	silent := map[wire.NodeID]bool{}
	var waiting []placed
	for began := false; ; began = true {
		nodes, asked := s.upNodes(), clock.Now()
		replies, errs := askAll[trace.Reply](ctx, s, nodes, wire.CallTrace, traceCall{client, after, quota.Of(ctx)})
		if ctx.Err() != nil {
			return nil
		}
		var lines []admin.TraceStep
		for i, node := range nodes {
			r, err := &replies[i], errs[i]
			switch {
			case err != nil && !began && node.ID == s.Self:
				return err
			case err != nil && !silent[node.ID]:
				// Unwrap removes the name of the node, which the line has already.
				lines = append(lines, admin.TraceStep{Event: admin.TraceGap, Node: node.Name, Text: errors.Unwrap(err).Error()})
			case r.Lost > 0:
				lines = append(lines, admin.TraceStep{Event: admin.TraceGap, Node: node.Name, Text: fmt.Sprintf("%d steps came too fast to be kept", r.Lost)})
			}
			if silent[node.ID] = err != nil; err != nil {
				continue
			}
			after[node.ID] = r.Last
			// The difference of the clocks, as the fastest question shows it. Clocks drift by less
			// than one in 10,000.
			ahead := asked - r.Now
			if old, known := behind[node.ID]; known {
				ahead = max(ahead, old-traceEvery/10_000)
				for k := range waiting { // one difference for all steps of a node keeps their order
					if waiting[k].node == node.ID {
						waiting[k].At += ahead - old
					}
				}
			}
			behind[node.ID] = ahead
			for _, step := range r.Steps {
				step.At += ahead
				waiting = append(waiting, placed{step, node.ID})
			}
		}
		if !began {
			lines = append(lines, admin.TraceStep{Event: admin.TraceBegan, Count: uint32(len(nodes))})
		}
		var ready []placed
		ready, waiting = settled(waiting, asked)
		for _, p := range withArrivals(inOrder(ready)) {
			lines = append(lines, s.traceStep(&p))
		}
		for _, line := range lines {
			if err := emit(line); err != nil {
				return err
			}
		}
		clock.Sleep(ctx, traceEvery)
	}
}

// settled returns the steps of messages that have been quiet for a moment. The other steps wait,
// because their causes may come with the next answers. No step waits for long.
func settled(steps []placed, asked time.Duration) (ready, waiting []placed) {
	latest := map[wire.MessageID]time.Duration{}
	for _, s := range steps {
		latest[s.ID] = max(latest[s.ID], s.At)
	}
	for _, s := range steps {
		if latest[s.ID] <= asked-traceEvery/2 || s.At <= asked-5*traceEvery {
			ready = append(ready, s)
		} else {
			waiting = append(waiting, s)
		}
	}
	return ready, waiting
}

// inOrder puts the steps of each message together, in the order of cause and effect. The clocks of
// the nodes are compared well enough for anything but the way between two nodes.
func inOrder(steps []placed) (out []placed) {
	slices.SortStableFunc(steps, func(a, b placed) int { return int(a.At - b.At) })
	var messages [][]placed
	at := map[wire.MessageID]int{}
	for _, s := range steps {
		i, known := at[s.ID]
		if !known || s.ID.Counter == 0 { // a step of a session stands alone
			i = len(messages)
			at[s.ID] = i
			messages = append(messages, nil)
		}
		m := messages[i]
		k := len(m)
		first := !slices.ContainsFunc(m, func(p placed) bool { return p.Event == admin.TraceSent && p.Peer == s.Peer })
		for k > 0 && causes(&s, &m[k-1], first) {
			k--
		}
		messages[i] = slices.Insert(m, k, s)
	}
	for _, m := range messages {
		for k := 1; k < len(m); k++ {
			m[k].At = max(m[k].At, m[k-1].At)
		}
		out = append(out, m...)
	}
	return out
}

// withArrivals adds the hop that brought a message to a node, unless a step of the sender's node shows it. That node
// records nothing if only a member of a group is traced, and a stored message does not come from it.
func withArrivals(steps []placed) (out []placed) {
	type arrival struct {
		id   wire.MessageID
		node wire.NodeID
	}
	shown := map[arrival]bool{}
	for _, s := range steps {
		if s.Event == admin.TraceSent {
			shown[arrival{s.ID, s.Peer}] = true
		}
		if at := (arrival{s.ID, s.node}); s.Via != 0 && (s.Event == admin.TraceQueued || s.Event == admin.TraceArrived) && !shown[at] {
			shown[at] = true
			hop := s
			hop.Event, hop.Peer = admin.TraceArrived, s.Via
			out = append(out, hop)
		}
		if s.Event != admin.TraceArrived {
			out = append(out, s)
		}
	}
	return out
}

// clockError exceeds the usual error in the comparison of two clocks.
const clockError = 5 * time.Millisecond

// causes tells whether a came before b, though their times say otherwise. first: a is not a
// repeated attempt.
func causes(a, b *placed, first bool) bool {
	near := a.At-b.At < clockError
	switch {
	case a.node == b.node: // the answer can overtake the note about the write
		confirmed := b.Event == admin.TraceTold && b.Code == wire.Delivered && b.Ack == wire.AckClient
		return a.Event == admin.TraceWritten && (b.Event == admin.TraceAcknowledged || b.Event == admin.TraceHandling || b.Event == admin.TraceHandled || confirmed)
	case a.Event == admin.TraceReceived:
		return true
	case a.Event == admin.TraceSent:
		return a.Peer == b.node && (first || near)
	case b.Event == admin.TraceTold:
		return b.Code == wire.Delivered || near
	}
	return b.Event == admin.TraceRetried && near
}

// traceStep is a step as operators see it.
func (s *Service) traceStep(p *placed) admin.TraceStep {
	at := s.now().Add(p.At - clock.Now()).UTC()
	out := admin.TraceStep{
		Event: p.Event, At: &at, Node: s.Table.NameOf(p.node), Tenant: p.Tenant, From: p.From, To: p.To, Client: p.Client, Size: int32(p.Size),
		Epoch: p.Epoch, Code: p.Code, Text: p.Text, Seq: p.Seq, Count: p.Count, Holder: holderOf(p.Holder),
	}
	if p.ID.Counter != 0 {
		out.ID, out.Kind, out.Ack = p.ID.String(), p.Kind.String(), p.Ack.String()
	}
	if p.Peer != 0 {
		out.Peer = s.Table.NameOf(p.Peer)
	}
	if p.Code != wire.None {
		out.Reason = p.Code.String()
	}
	return out
}
