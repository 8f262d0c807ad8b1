package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh"
	"imroute/mesh/wire"
	"imroute/node/datadir"
	"imroute/node/internal/base/backoff"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/work"
	"imroute/node/internal/routing/quorum"
	"imroute/raftfsm"
)

// leave is how far this node has come with leaving.
type leave struct {
	recording sync.Mutex // held while asked changes along with the folder, so that Leave answers only afterwards

	asked atomic.Bool
	now   chan struct{} // capacity 1
	stays chan struct{} // capacity 1; ResumeLeaving has found no leave to continue
	final atomic.Bool   // the last sessions are being closed, and nothing takes the removal back
	force atomic.Bool   // see ForceLeave
}

// Leaving tells whether this node takes no more clients because it is about to leave for good.
func (m *Member) Leaving() bool { return m.leave.final.Load() }

// Leave makes this node leave the cluster, and continue with that after a restart. It returns once
// that is recorded, and may be repeated.
func (m *Member) Leave(by wire.NodeID) error {
	m.leave.recording.Lock()
	defer m.leave.recording.Unlock()
	if !m.leave.asked.CompareAndSwap(false, true) {
		return nil
	}
	m.log.Info("this node was asked to leave the cluster", "asked_at", by)
	if err := m.recordLeave(); err != nil {
		m.leave.asked.Store(false)
		return m.Fail(err)
	}
	m.leave.now <- struct{}{} // never blocks: only one caller at a time gets past asked
	return nil
}

func (m *Member) recordLeave() error {
	if !m.leave.force.Load() {
		if err := m.self.cfg.Dir.RemoveSecret(forcedFile); err != nil {
			return fmt.Errorf("forgetting an earlier --force: %w", err)
		}
	}
	if err := m.self.cfg.Dir.SetLeaving(datadir.AskedLeave); err != nil {
		return fmt.Errorf("remembering that this node leaves: %w", err)
	}
	return nil
}

// forcedFile exists if the latest leave was forced.
const forcedFile datadir.Secret = "forced.txt"

// ForceLeave is Leave, and sets LeavesByForce for this leave, also after a restart.
func (m *Member) ForceLeave(by wire.NodeID) error {
	m.leave.force.Store(true)
	if err := m.self.cfg.Dir.SetSecret(forcedFile, []byte("yes\n")); err != nil {
		m.log.Warn("after a restart, this node needs --force again", "err", err)
	}
	return m.Leave(by)
}

// LeavesByForce tells whether the operator wants this node to leave even if it cannot be spared.
func (m *Member) LeavesByForce() bool {
	return m.leave.force.Load() || m.self.cfg.Dir.HasSecret(forcedFile)
}

// ResumeLeaving continues a leave that a restart interrupted, unless the drain was cancelled
// meanwhile. Call it when the table holds this start: then it also holds every earlier decision.
func (m *Member) ResumeLeaving() error {
	m.leave.recording.Lock()
	defer m.leave.recording.Unlock()
	dir := m.self.cfg.Dir
	was, err := dir.Leaving()
	switch {
	case err != nil || m.leave.asked.Load():
		return err
	case was == datadir.Stays:
		work.Wake(m.leave.stays)
		return nil
	case was == datadir.DrainAgreed && !m.drains():
		m.log.Info(errStays.Error())
		work.Wake(m.leave.stays)
		return dir.SetLeaving(datadir.Stays)
	}
	m.log.Info("this node was asked to leave before it was restarted, and continues to leave", "hint", "`imctl node drain --cancel` takes it back")
	m.leave.asked.Store(true)
	m.leave.now <- struct{}{}
	return nil
}

// errStays ends a leave whose drain was cancelled.
var errStays = errors.New("the drain was cancelled, so this node stays")

// leaveWhenAsked leaves when an operator asks for it.
func (m *Member) leaveWhenAsked(ctx context.Context) {
	for {
		select {
		case <-m.leave.now:
		case <-m.leave.stays:
			m.restoreRole(ctx)
			continue
		case <-ctx.Done():
			return
		}
		err := m.leaveCluster(ctx)
		if err == nil {
			// The other members may cut this node off before its own table has applied the removal.
			m.Removed()
			return
		}
		if ctx.Err() != nil {
			return // the next start continues
		}
		m.leave.final.Store(false)
		m.leave.force.Store(false)
		if errors.Is(err, errStays) {
			m.log.Info(err.Error())
		} else {
			m.log.Error("leaving failed; ask again", "err", err)
		}
		if err := m.forgetLeave(); err != nil {
			m.stop(fmt.Errorf("forgetting that this node leaves: %w", err))
			return
		}
		m.restoreRole(ctx)
	}
}

func (m *Member) forgetLeave() error {
	m.leave.recording.Lock()
	defer m.leave.recording.Unlock()
	defer m.leave.asked.Store(false)
	return m.self.cfg.Dir.SetLeaving(datadir.Stays)
}

// leaveCluster empties this node, hands leadership over and removes the node from the cluster. It
// returns errStays if the drain is cancelled before that.
func (m *Member) leaveCluster(ctx context.Context) error {
	m.log.Info("leaving the cluster")
	if err := m.agreeOnDrain(ctx); err != nil {
		return err
	}
	leaving := m.clientIDs()
	for end := clock.Now() + drainSpread + DrainGrace + 5*time.Second; m.awaitsClients(end) && m.drains(); {
		if !m.pace.over.Load() {
			end = max(end, clock.Now()+DrainGrace+5*time.Second)
		}
		if !clock.Sleep(ctx, 50*time.Millisecond) {
			return context.Cause(ctx)
		}
	}
	m.awaitRoutes(ctx, leaving)
	if !m.drains() {
		return errStays
	}
	m.Clients.CloseAll(wire.Draining)
	if err := m.handOver(ctx); err != nil {
		return err
	}
	// A voter must give up its vote before it goes. Of two voters, the one that stays could
	// otherwise not even agree on the removal.
	if err := m.becomeNonVoter(ctx); err != nil {
		return fmt.Errorf("becoming a non-voter: %w", err)
	}
	if !m.LeavesByForce() && m.MustStay() {
		m.log.Info("this node stays until the others have all stored conversations", "hint", "`imctl store status` shows how far they are")
	}
	for try := 0; m.hasDuties(ctx); try++ {
		if !m.drains() {
			return errStays
		}
		if !clock.Sleep(ctx, dutyPauses.Pause(try)) {
			return context.Cause(ctx)
		}
	}
	err := m.removeSelf(ctx, &raftfsm.Command{Kind: raftfsm.KindNodeRemove, Node: m.self.ID, By: m.self.ID})
	if why, ok := errors.AsType[*wire.Error](err); ok && why.Code == wire.Refused {
		return errStays // the table removes only a node that drains
	}
	if err != nil {
		return fmt.Errorf("leaving: %w", err)
	}
	return nil
}

// agreeOnDrain does nothing for a resumed leave that has come this far, because that could undo a cancellation.
func (m *Member) agreeOnDrain(ctx context.Context) error {
	if was, err := m.self.cfg.Dir.Leaving(); err == nil && was == datadir.DrainAgreed {
		return nil
	}
	if err := m.agree(ctx, &raftfsm.Command{Kind: raftfsm.KindNodeDrain, Node: m.self.ID}); err != nil {
		return fmt.Errorf("drain: %w", err)
	}
	if err := m.self.cfg.Dir.SetLeaving(datadir.DrainAgreed); err != nil {
		return m.Fail(fmt.Errorf("remembering that this node leaves: %w", err))
	}
	return nil
}

// dutyPauses separate the calls of hasDuties, which asks all nodes.
var dutyPauses = backoff.Policy{First: 50 * time.Millisecond, Max: 500 * time.Millisecond}

// hasDuties tells whether the others still count on this node's vote, its copy of the store, or its key of the CA.
func (m *Member) hasDuties(ctx context.Context) bool {
	if m.isVoter(m.self.ID) || m.DelayLeave != nil && m.DelayLeave() {
		return true
	}
	return m.MustStay() || m.self.cas.Load() != nil && m.holdCAs(ctx) != nil
}

// awaitsClients reports whether a leave still waits for sessions to end. A program's ids get up to a minute more,
// because they may have begun to finish before the drain, with more time than that allows.
func (m *Member) awaitsClients(end time.Duration) bool {
	now := clock.Now()
	if now < end || m.Clients.Moving() {
		return m.Clients.Count() > 0
	}
	return now < end+time.Minute && slices.ContainsFunc(m.Clients.All(), Client.HandsOver)
}

// agree proposes a command and waits until this node's table has applied it.
func (m *Member) agree(ctx context.Context, cmd *raftfsm.Command) error {
	r, err := m.Quorum.Propose(ctx, cmd)
	if err = cmp.Or(err, r.Err()); err != nil {
		return err
	}
	return m.Table.WaitApplied(ctx, r.Index)
}

// handOver returns when this node does not lead any more.
func (m *Member) handOver(ctx context.Context) error {
	for m.Store.IsLeader() {
		if !m.drains() {
			return errStays
		}
		if err := m.promoteSuccessor(ctx); err != nil {
			return err
		}
		if err := m.Store.TransferLeadership(ctx, 0); err != nil {
			m.log.Warn("handing over leadership failed, trying again", "err", err)
		}
		if !clock.Sleep(ctx, 100*time.Millisecond) {
			return context.Cause(ctx)
		}
	}
	return nil
}

// promoteSuccessor tries to give a vote to another node if this one is the only voter. It fails only if no node is left to try.
func (m *Member) promoteSuccessor(ctx context.Context) error {
	voters, err := m.Store.Voters()
	if err != nil || slices.ContainsFunc(voters, func(id wire.NodeID) bool { return id != m.self.ID }) {
		return nil //nolint:nilerr // TransferLeadership reports what is wrong
	}
	candidates := slices.DeleteFunc(slices.Clone(m.Table.Nodes()), func(n raftfsm.Node) bool {
		return n.ID == m.self.ID || n.State == raftfsm.Down || n.Role == raftfsm.RoleNonVoter || n.Stopping
	})
	if len(candidates) == 0 {
		return errors.New("no other node that may vote is up to hand over to")
	}
	for _, node := range candidates {
		err := m.Leader.Promote(ctx, node.ID)
		if err == nil || ctx.Err() != nil || !m.Store.IsLeader() {
			break
		}
		m.log.Warn("promoting a successor failed, trying again", "peer", node.ID, "err", err)
	}
	return nil
}

// removeSelf proposes this node's removal until it is agreed. The other nodes cut a removed node
// off at once, often before the answer is back. A refusal by the mesh therefore counts as
// agreement.
func (m *Member) removeSelf(ctx context.Context, removal *raftfsm.Command) error {
	// The other nodes do not wait for the lease of a node that removes itself, so no session may be
	// left. A client may have logged in since the drain began, if this node's table was behind.
	m.leave.final.Store(true)
	m.Clients.CloseAll(wire.Draining)
	cmd, err := raftfsm.Encode(removal)
	if err != nil {
		return err
	}
	for {
		var reply wire.ProposeReply
		try, cancel := context.WithTimeout(ctx, quorum.ProposeTimeout)
		err := m.Quorum.TryLeader(try, wire.CallPropose, wire.ProposeRequest{Command: cmd}, &reply)
		cancel()
		switch {
		case err == nil && reply.Code == wire.OK:
			r, err := raftfsm.DecodeResult(reply.Result)
			if err != nil {
				return err
			}
			return r.Err()
		case err == nil && (reply.Code == wire.BadRequest || reply.Code == wire.Refused):
			return &wire.Error{Code: reply.Code, Text: reply.Text}
		case errors.Is(err, mesh.ErrNotMember), m.Table.Removed(m.self.ID):
			return nil
		}
		if !clock.Sleep(ctx, 100*time.Millisecond) {
			return context.Cause(ctx)
		}
	}
}
