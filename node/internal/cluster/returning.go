package cluster

import (
	"context"
	"fmt"
	"time"

	"imroute/mesh"
	"imroute/mesh/identity"
	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
)

// This file is about a node that returns to a cluster which has changed without it.
//
// A refusal by the mesh does not say whether an operator has removed the node, and the refusing node may itself be
// the outdated one. So a node that has a token or the secret makes an inquiry. It goes the way of a request to join,
// which also works after the CA was replaced, and is answered only from what the cluster has agreed on.

// inquire asks the nodes that do not accept this one whether it was removed. Without a proof, pending says that one
// may be given later.
func (m *Member) inquire(ctx context.Context, answers []answer) (proof *mesh.JoinReply, pending bool) {
	for _, a := range answers {
		if !a.refuses() && !a.hasOtherCA() {
			continue
		}
		token, ok := m.self.tokenFor(a.addr)
		if !ok {
			return nil, false
		}
		reply, err := m.self.inquireAt(ctx, []string{a.addr}, token, m.asFormer())
		if err == nil {
			return reply, false
		}
		m.log.Debug("an inquiry was not answered", "addr", a.addr, "err", err)
		pending = pending || !isFinal(err)
	}
	return nil, pending
}

// inquireAt asks whether a node was removed from its cluster, and whether it may return.
func (s *Self) inquireAt(ctx context.Context, addrs []string, token identity.Token, f former) (*mesh.JoinReply, error) {
	reply, err := mesh.Join(ctx, mesh.JoinConfig{
		Addrs: addrs, Token: token, Key: identity.NewKey(), Listen: s.cfg.ListenPacket,
		Request: mesh.JoinRequest{Node: f.Node, Inquiry: &mesh.Standing{Lineage: f.Lineage}},
	})
	if err == nil && reply.Cluster != f.Cluster {
		return nil, wire.Errorf(wire.Refused, "cluster %016x has answered, and this node was a member of %016x", reply.Cluster, f.Cluster)
	}
	return reply, err
}

// tokenFor returns the token with which this node would join at an address.
func (s *Self) tokenFor(addr string) (identity.Token, bool) {
	if s.cfg.Token != "" {
		token, err := identity.ParseToken(s.cfg.Token)
		return token, err == nil
	}
	if s.lan.key == nil || s.lan.agent == nil {
		return identity.Token{}, false
	}
	token := identity.Token{CAHash: s.Identity().CA()}
	token.ID, token.Secret = s.NewestKey().Token()
	for _, announced := range s.lan.agent.Members() { // sealed with the secret
		if announced.Mesh == addr {
			token.CAHash = announced.CAHash
		}
	}
	return token, true
}

// answerInquiry is AdmitJoiner for an inquiry. An operator's removal in this node's table is final. Any other answer
// needs a quorum, because the asking node may delete its state. A node that is missing from the table counts as
// removed, so both must descend from the same recovery.
func (m *Member) answerInquiry(ctx context.Context, q *mesh.JoinRequest) (*mesh.JoinReply, error) {
	if q.Inquiry.Lineage != 0 && q.Inquiry.Lineage != m.Lineage.Count() {
		return nil, wire.Errorf(wire.Refused, "the nodes descend from different recoveries of the cluster")
	}
	if !m.Table.Removed(q.Node) || m.Table.MayReturn(q.Node) {
		if err := m.Quorum.Refresh(ctx); err != nil {
			return nil, wire.Errorf(wire.Unavailable, "the cluster has no quorum at the moment: %v", err)
		}
	}
	listed, err := m.checkJoinToken(q.Token())
	if err != nil {
		return nil, err
	}
	if token, _ := m.Table.Token(q.TokenID); listed && token.Uses == 0 {
		return nil, wire.Errorf(wire.Refused, "the join token is used up")
	}
	_, member := m.Table.Node(q.Node)
	return &mesh.JoinReply{Code: wire.OK, Cluster: m.Table.ClusterID(), Removed: !member, MayReturn: m.Table.MayReturn(q.Node)}, nil
}

// stranger is a node of this cluster that this node does not know, or that does not know this one.
type stranger struct {
	addr    string
	at      time.Duration
	refuses bool // it does not count this node as a member
}

// strangerTime is how long a stranger counts after the last contact.
const strangerTime = 30 * time.Second

func (s *stranger) isRecent() bool { return s != nil && clock.Now()-s.at <= strangerTime }

// OnHello notes a working cluster whose nodes this one does not know, or that is on the other side of a recovery. It
// refuses a peer of a later recovery.
func (m *Member) OnHello(peer wire.NodeID, addr string, theirs mesh.Standing) error {
	if theirs.Quorum == nil {
		return nil
	}
	contact, own := &stranger{addr: addr, at: clock.Now()}, m.Lineage.Count()
	if theirs.Quorum.Works && theirs.Lineage != 0 && theirs.Lineage < own {
		m.self.earlierLineage.Store(contact)
	}
	if m.Table.Removed(peer) {
		return nil
	}
	if own != 0 && theirs.Lineage > own {
		m.self.laterLineage.Store(contact)
		return errLineage
	}
	known := func(id wire.NodeID) bool {
		_, member := m.self.Peers.Addr(id)
		return member
	}
	if theirs.Quorum.Works && !known(peer) {
		m.stranger.Store(contact)
	}
	return m.Lineage.checkRecovery(theirs, known)
}

// LeftBehind explains why a node without a leader does not find its cluster, although that seems to work. It is
// empty if nothing suggests that.
func (m *Member) LeftBehind() string {
	if _, led := m.Store.Leader(); led {
		return ""
	}
	s := m.stranger.Load()
	if why := m.self.otherLineage(); why != "" || !s.isRecent() {
		return why
	}
	if s.refuses {
		return fmt.Sprintf("the node at %s belongs to this cluster, and does not count node %s as a member. "+
			"If `imctl cluster health` finds a quorum there, node %[2]s was removed while it was away: move its data folder aside, "+
			"and let it join again. Otherwise stop the node at %[1]s", s.addr, m.self.Name)
	}
	return fmt.Sprintf("the members that node %s knows were replaced while it was away, and the cluster works without it: "+
		"restart it with --join %s, or with the mesh address of any present member", m.self.Name, s.addr)
}
