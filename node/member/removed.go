package member

import (
	"context"
	"crypto/x509"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh"
	"imroute/mesh/wire"
	"imroute/node/clock"
	"imroute/node/datadir"
	"imroute/node/own"
	"imroute/node/quorum"
	"imroute/node/work"
	"imroute/raftfsm"
)

// A removed node is no longer in the Raft configuration, and the other nodes cut it off. The entry
// that removes it therefore often never reaches it, so the node has to ask.

// Removed ends the node, which is no longer a member. The next start ends at once.
func (m *Member) Removed() {
	if m.out.Swap(true) {
		return
	}
	if err := m.self.Peers.leave(); err != nil {
		m.log.Error("keeping the list of members", "err", err)
	}
	if err := m.self.cfg.Dir.RemoveSecrets(); err != nil {
		m.log.Error("deleting this node's secrets; the next start tries again", "err", err)
	}
	// For "imctl node leave" on this machine, which has other sources if this fails.
	_ = m.self.cfg.Dir.SetSecret(datadir.Left, []byte(m.self.ID.String()+"\n"))
	if m.leave.final.Load() {
		m.log.Info("left the cluster")
		m.Stop(ErrLeft)
		return
	}
	m.Stop(own.ErrRemoved)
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

// Refused takes note that a peer does not count this node as a member. It is mesh.Config.Refused.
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
			if m.isDisowned(ctx) {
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
// removed while it was away learns that in no other way.
func (m *Member) isDisowned(ctx context.Context) bool {
	if m.self.cfg.Dir.LastBoot() == 0 {
		return false // it never came up, so the others may not have heard of it yet
	}
	others := m.self.Peers.Others()
	var refusals, strange atomic.Int32
	var asked sync.WaitGroup
	for _, id := range others {
		if addr, ok := m.self.Peers.Addr(id); ok {
			asked.Go(func() {
				_, err := m.probe(ctx, addr, id)
				if errors.Is(err, mesh.ErrNotMember) {
					refusals.Add(1)
				}
				if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
					strange.Add(1)
				}
			})
		}
	}
	asked.Wait()
	m.outdated.Store(quorum.IsMajority(int(strange.Load()), len(others)))
	return quorum.IsMajority(int(refusals.Load()), len(others))
}
