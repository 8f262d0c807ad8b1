package cluster

import (
	"context"
	"errors"
	"time"

	"imroute/mesh"
	"imroute/mesh/wire"
	"imroute/node/datadir"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/work"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/routing/quorum"
	"imroute/raftfsm"
)

// A removed node is no longer in the Raft configuration, and the other nodes cut it off. The entry
// that removes it therefore often never reaches it, so the node has to ask.

// removal is what a node knows of the end of its membership.
type removal int

const (
	removedByOperator removal = iota
	removedAutomatically
	removedSomehow // the members refuse the node, and it could not ask why
)

func removalOf(mayReturn bool) removal {
	if mayReturn {
		return removedAutomatically
	}
	return removedByOperator
}

// Removed ends the node, which is no longer a member. The next start ends at once, unless the table says that the
// node may return.
func (m *Member) Removed() {
	m.endMembership(removalOf(m.Table.Removed(m.self.ID) && m.Table.MayReturn(m.self.ID)))
}

// endMembership lets the next start ask whether the node may return, unless an operator is known to be the cause.
// Several goroutines may learn of the removal. The first does the work, and the others return at once: see awaitCleanUp.
func (m *Member) endMembership(how removal) {
	if m.out.Swap(true) {
		return
	}
	defer close(m.cleanedUp)
	if asked, err := m.self.cfg.Dir.Leaving(); err != nil || asked != datadir.Stays { // also if the leave did not finish
		how = removedByOperator
	}
	if how != removedByOperator {
		f := m.asFormer()
		f.Unexplained = how == removedSomehow
		if err := f.store(m.self.cfg.Dir); err != nil {
			m.log.Error("cannot note that this node may return, so it will need an empty data folder", "err", err)
		}
	}
	if err := m.self.Peers.leave(); err != nil {
		m.log.Error("keeping the list of members", "err", err)
	}
	m.removeSecrets()
	// For "imctl node leave" on this machine, which has other sources if this fails.
	_ = m.self.cfg.Dir.SetSecret(datadir.Left, []byte(m.self.ID.String()+"\n"))
	switch {
	case m.leave.final.Load():
		m.log.Info("left the cluster")
		m.stop(ErrLeft)
	case how == removedAutomatically:
		m.stop(ErrStartOver)
	case how == removedSomehow:
		m.log.Info("the other members refuse this node", "hint", "if --remove-after has removed it, start it with a valid token or the cluster's secret")
		m.stop(ownership.ErrRemoved)
	default:
		m.stop(ownership.ErrRemoved)
	}
}

func (m *Member) removeSecrets() {
	if err := m.self.cfg.Dir.RemoveSecrets(); err != nil {
		m.log.Error("deleting this node's secrets; the next start tries again", "err", err)
	}
}

// RemoveLateSecrets deletes the secrets of a former member once more, because a renewal or a repair that was under way
// at its removal may have stored one again. Call it when nothing else writes to the folder.
func (m *Member) RemoveLateSecrets() {
	if m.out.Load() {
		m.removeSecrets()
	}
}

// awaitCleanUp waits for a call of endMembership that has begun. A disk may hang, so it gives up with ctx or after removalTime.
func (m *Member) awaitCleanUp(ctx context.Context) {
	if !m.out.Load() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, removalTime)
	defer cancel()
	select {
	case <-m.cleanedUp:
	case <-ctx.Done():
	}
}

// IsOut tells whether this node is no longer a member, as far as it knows. What its table says is
// out of date then.
func (m *Member) IsOut() bool { return m.out.Load() || m.Table.Removed(m.self.ID) }

// IsRemoved asks the leader whether this node was removed.
func (m *Member) IsRemoved(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, quorum.ProposeTimeout)
	defer cancel()
	var reply wire.ReadReply
	if err := m.Quorum.TryLeader(ctx, wire.CallRead, wire.ReadRequest{}, &reply); err != nil {
		return errors.Is(err, mesh.ErrNotMember)
	}
	return reply.Code == wire.OK && reply.Removed
}

// Refused takes note that a peer does not count this node as a member.
func (m *Member) Refused(wire.NodeID) {
	work.Wake(m.refused)
}

// How often the other members are asked after one of them refused this node. They apply its removal
// within some hundred milliseconds of each other.
const (
	removalTries = 20
	removalPause = 100 * time.Millisecond
)

// watchRemoval ends the node soon after its removal. That takes three signs: a peer refuses this
// node, its own table says that it is to be removed, and a majority of the other members refuse it.
// Without the entry in the table, the refusal may come from members that are behind. Then
// lookForPeers decides, which takes longer.
func (m *Member) watchRemoval(ctx context.Context) {
	for {
		select {
		case <-m.refused:
		case <-ctx.Done():
			return
		}
		for range removalTries {
			if me, ok := m.Table.Node(m.self.ID); (!ok || me.Role != raftfsm.RoleRemoved) && !m.Table.Removed(m.self.ID) {
				break
			}
			if disowned, _ := m.isDisowned(ctx); disowned {
				m.Removed()
				return
			}
			if !clock.Sleep(ctx, removalPause) {
				return
			}
		}
	}
}

// isDisowned tells whether more than half of the other members refuse this node. A node that was
// removed while it was away learns that in no other way, unless it can make an inquiry.
func (m *Member) isDisowned(ctx context.Context) (disowned bool, answers []answer) {
	answers = m.self.probeAll(ctx, m.self.Peers.known(), 0)
	if m.self.cfg.Dir.LastBoot() == 0 {
		return false, answers // it never came up, so the others may not have heard of it yet
	}
	if m.self.laterLineage.Load().isRecent() {
		return false, answers // a removal by a recovered cluster does not count in this one
	}
	refusals, strange := 0, 0
	for _, a := range answers {
		if a.refuses() {
			refusals++
		}
		if a.hasOtherCA() {
			strange++
		}
	}
	others := len(m.self.Peers.Others())
	m.outdated.Store(quorum.IsMajority(strange, others))
	return quorum.IsMajority(refusals, others), answers
}
