package gatewaytest

import (
	"context"
	"fmt"
	"net"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/internal/transport/handover"
)

// fencedSlot is the only slot of a holder's connection. It follows node/hold/PROTOCOL.md, and finishes a move as soon as
// it is sealed.
type fencedSlot struct {
	conn    net.Conn
	writing chan struct{}  // a lock on which virtual time can wait
	sealed  chan wire.Code // capacity 1

	mu      sync.Mutex
	waiting []*wire.Frame  // messages that it has not begun
	work    *time.Duration // how long it takes to answer Due with Move; nil: it does not know that step
}

func (sl *fencedSlot) workFor(d time.Duration) {
	sl.mu.Lock()
	defer sl.mu.Unlock()
	sl.work = &d
}

func (sl *fencedSlot) answerDue() {
	sl.mu.Lock()
	work := sl.work
	sl.mu.Unlock()
	if work != nil {
		sl.send(&wire.Frame{Type: wire.TypePing, Slot: 1, Handover: handover.Working})
		time.AfterFunc(*work, func() { sl.send(&wire.Frame{Type: wire.TypePing, Slot: 1, Handover: handover.Move}) })
	}
}

// holdSlot returns when the slot has its welcome. If receive is nil, all messages wait.
func (s *site) holdSlot(at *node.Node, id string, groups []string, receive func(node.Message)) *fencedSlot {
	s.T.Helper()
	for s.Ctx.Err() == nil {
		if sl := s.tryToHoldSlot(at, id, groups, receive); sl != nil {
			return sl
		}
		time.Sleep(time.Second)
	}
	s.T.Fatalf("%s stays busy", id)
	return nil
}

// tryToHoldSlot returns nil if the id has changed hands too often.
func (s *site) tryToHoldSlot(at *node.Node, id string, groups []string, receive func(node.Message)) *fencedSlot {
	s.T.Helper()
	conn, err := s.DialContext(s.Ctx, "tcp", at.Addrs().ClientTCP)
	s.Must(err)
	sl, in := &fencedSlot{conn: conn, writing: make(chan struct{}, 1), sealed: make(chan wire.Code, 1)}, wire.NewFrameReader(conn, 0)
	ctx, stop := context.WithCancel(s.Ctx)
	var running sync.WaitGroup
	s.T.Cleanup(func() {
		stop()
		_ = conn.Close()
		running.Wait()
	})
	await := func(want wire.Type) (busy bool) {
		s.T.Helper()
		f := new(wire.Frame)
		for f.Type != want && f.Code != wire.Busy {
			s.Must(in.Next(f))
			if f.Type == wire.TypeKick && (f.Code != wire.Busy || f.Slot == 0) {
				s.T.Fatalf("%s: %v: %s", id, f.Code, f.Text)
			}
		}
		return f.Code == wire.Busy
	}
	instance := wire.NewID()
	sl.send(&wire.Frame{Type: wire.TypeLogin, Client: fmt.Sprint("holder/", instance), Instance: instance, Attempt: 1, Version: 1, Slots: 1, Fenced: 1})
	await(wire.TypeWelcome)
	running.Go(func() {
		for ctx.Err() == nil && sl.send(&wire.Frame{Type: wire.TypePing, Sent: 1}) {
			time.Sleep(500 * time.Millisecond)
		}
	})
	await(wire.TypePong)
	sl.send(&wire.Frame{
		Type: wire.TypeLogin, Slot: 1, Client: id, Instance: instance, Attempt: 1, Version: 1, Groups: groups,
		Handover: handover.Offer, TimeoutMS: 5000,
	})
	if busy := await(wire.TypeWelcome); busy {
		stop()
		sl.send(&wire.Frame{Type: wire.TypeBye})
		return nil
	}
	running.Go(func() {
		for f := new(wire.Frame); in.Next(f) == nil && sl.handle(f.Clone(), receive); {
		}
		sl.send(&wire.Frame{Type: wire.TypeBye})
		stop()
	})
	return sl
}

func (sl *fencedSlot) send(f *wire.Frame) (written bool) {
	sl.writing <- struct{}{}
	defer func() { <-sl.writing }()
	_, err := sl.conn.Write(wire.AppendFrame(nil, f))
	return err == nil
}

// handle reports whether the slot goes on.
func (sl *fencedSlot) handle(f *wire.Frame, receive func(node.Message)) bool {
	switch {
	case f.Type == wire.TypeDeliver && receive != nil:
		receive(node.Message{Payload: f.Payload})
	case f.Type == wire.TypeDeliver:
		sl.mu.Lock()
		defer sl.mu.Unlock()
		sl.waiting = append(sl.waiting, f)
	case f.Handover == handover.Due:
		sl.answerDue()
	case f.Handover == handover.Sealed:
		sl.sealed <- f.Code
		sl.returnWaiting()
		sl.send(&wire.Frame{Type: wire.TypePing, Slot: 1, Handover: handover.Finished})
	}
	return f.Type != wire.TypeKick
}

func (sl *fencedSlot) returnWaiting() {
	sl.mu.Lock()
	waiting := sl.waiting
	sl.waiting = nil
	sl.mu.Unlock()
	for _, f := range waiting {
		sl.send(&wire.Frame{
			Type: wire.TypeDeliver, Slot: 1, From: f.From, Instance: f.Instance, ID: f.ID, Epoch: f.Epoch, Kind: f.Kind, To: f.To, Payload: f.Payload,
		})
	}
}

// fail gives the id up without a seal, which the protocol allows.
func (sl *fencedSlot) fail() {
	sl.returnWaiting()
	sl.send(&wire.Frame{Type: wire.TypeBye, Slot: 1})
}
