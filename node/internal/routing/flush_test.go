package routing

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/lane"
	"imroute/mesh/wire"
	"imroute/raftfsm"
)

// A message that has chosen its targets is in no lane yet, so the lanes alone would end a flush too early.
func TestFlushWaitsForSendsThatHaveChosenTheirTargets(t *testing.T) {
	for name, send := range map[string]func(*publishRig, *wire.Forward){
		"send": func(g *publishRig, m *wire.Forward) { g.Send(g.sender, nil, m, patience) },
		"publish": func(g *publishRig, m *wire.Forward) {
			m.Props = []byte{0}
			g.Publish(g.sender, m, Publishing{})
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g := newPublishRig(t)
				g.op(2, raftfsm.Op{Kind: raftfsm.Join, Topic: wire.Topic{Kind: wire.TopicGroup, Name: "room"}})
				toPeer, chosen, proceed := g.peer(2, 1<<20), make(chan struct{}), make(chan struct{})
				var began atomic.Bool
				g.Mesh = hookedMesh{g.routerRig, func() *lane.Session {
					if !began.Swap(true) { // the message asks first
						close(chosen)
						<-proceed
					}
					return toPeer
				}}
				flush := func(to wire.NodeID) error {
					ctx, cancel := context.WithTimeout(t.Context(), time.Second)
					defer cancel()
					return g.AwaitSent(ctx, to)
				}
				go send(g, &wire.Forward{Kind: wire.ToGroup, To: "room", From: "ann", Instance: 1, Counter: 1})
				<-chosen
				if err := flush(2); !errors.Is(err, context.DeadlineExceeded) {
					t.Errorf("a flush has ended before the message was in its lane: %v", err)
				}
				close(proceed)
				if err := flush(rigSelf); err != nil || toPeer.Stats().LastSeq != 1 {
					t.Errorf("a flush after the send: %v, with %d messages in the lane", err, toPeer.Stats().LastSeq)
				}
			})
		})
	}
}
