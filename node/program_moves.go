package node

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/clock"
	"imroute/node/gateway"
	"imroute/node/member"
	"imroute/node/own"
	"imroute/raftfsm"
)

// Leave takes this node out of its cluster permanently, as `imctl node leave` does. The program's ids finish
// their work first. Call Close afterwards, and delete the data folder.
//
// The last node, and one without a quorum, cannot leave and keeps working. If ctx ends after the request was
// accepted, the node goes on leaving.
func (n *Node) Leave(ctx context.Context) error {
	if n.ctx.Err() == nil {
		if _, err := n.ops.LeaveNode(ctx, n.name); err != nil {
			return fmt.Errorf("leaving the cluster: %w", err)
		}
		n.program.Shutdown(ctx)
	}
	select {
	case <-n.ctx.Done():
	case <-ctx.Done():
		return fmt.Errorf("the node is still leaving the cluster: %w", context.Cause(ctx))
	}
	if why := context.Cause(n.ctx); !errors.Is(why, member.ErrLeft) {
		return fmt.Errorf("leaving the cluster: %w", why)
	}
	return nil
}

// finishPrograms lets this node's program and its guests give up their ids in good order.
func (n *Node) finishPrograms(ctx context.Context) {
	if n.program == nil || n.ctx.Err() != nil {
		return
	}
	limit := member.DrainGrace
	if deadline, ok := ctx.Deadline(); ok {
		limit = min(limit, time.Until(deadline)/2)
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	n.closing.Store(true)
	n.program.Shutdown(ctx)
	for n.hasSession(isGuest) && clock.Sleep(ctx, 20*time.Millisecond) {
	}
	if last := time.Duration(n.lastMove.Load()); last != 0 {
		clock.Sleep(ctx, last+staleRoutes-clock.Now())
	}
}

// staleRoutes is how long other nodes may still send to an id that has left. A node that refuses these messages
// before it ends leaves none of them in doubt.
const staleRoutes = 250 * time.Millisecond

// programsFinishing reports whether a drain still waits for a program.
func (n *Node) programsFinishing() bool {
	return n.hasSession(func(s *gateway.Session) bool { return s.HandsOver() && !n.streaming(s.Client()) || isGuest(s) })
}

func (n *Node) streaming(id wire.ClientID) bool { return n.program.Streaming(id) }

func (n *Node) hasSession(matches func(*gateway.Session) bool) bool {
	for s := range n.gateway.Sessions {
		if matches(s) {
			return true
		}
	}
	return false
}

func isGuest(s *gateway.Session) bool {
	owner, _ := s.Program()
	return owner != nil
}

func handsOver(h own.Holder) bool {
	s, ok := h.(*gateway.Session)
	return ok && s.HandsOver()
}

func handOver(ctx context.Context, h own.Holder) {
	if s, ok := h.(*gateway.Session); ok {
		s.HandOver(ctx)
	}
}

// Limits of announceMove. A node that misses the notice answers offline until the successor holds the id.
const (
	movesAtOnce = 32
	noticeWait  = 500 * time.Millisecond
)

// announceMove makes all nodes wait for the successor of an id, unless a call would start one anyway.
func (n *Node) announceMove(id wire.ClientID) {
	n.lastMove.Store(int64(clock.Now()))
	if n.fsm.FeatureLevel() < raftfsm.DeliveryFeatureLevel || n.starter.Declared(id) {
		return
	}
	n.router.Expect(id)
	ctx, cancel := context.WithTimeout(n.ctx, noticeWait)
	defer cancel()
	select {
	case n.notifying <- struct{}{}:
		defer func() { <-n.notifying }()
	case <-ctx.Done():
		return
	}
	var notices sync.WaitGroup
	for _, peer := range n.fsm.Nodes() {
		if peer.ID != n.id && peer.State != raftfsm.Down {
			notices.Go(func() { _ = n.quorum.Ask(ctx, peer.ID, wire.CallMoving, id, &struct{}{}) })
		}
	}
	notices.Wait()
}

func (n *Node) handleMoving(_ context.Context, _ wire.NodeID, id *wire.ClientID) (*struct{}, error) {
	n.router.Expect(*id)
	return &struct{}{}, nil
}
