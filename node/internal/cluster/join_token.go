package cluster

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"time"

	"imroute/mesh"
	"imroute/mesh/identity"
	"imroute/mesh/wire"
	"imroute/raftfsm"
)

// AdmitJoiner answers a node that asks to become a member.
func (m *Member) AdmitJoiner(ctx context.Context, q *mesh.JoinRequest, remote net.Addr) (*mesh.JoinReply, error) {
	if m.Restore.Pending() { // the new node would admit clients
		return nil, wire.Errorf(wire.NotReady, "the cluster is restoring a backup: try again")
	}
	if q.Inquiry != nil {
		return m.answerInquiry(ctx, q)
	}
	reply, err := m.admit(ctx, q)
	line := []any{"action", "node.join", "remote", remote.String(), slog.Group("about", "name", q.Name, "id", q.Node, "token_id", q.TokenID)}
	if err == nil {
		m.Audit.Info("audit", append(line, "result", "ok")...)
	} else if isFinal(err) { // strangers can cause any number
		m.refusals.Write(slog.LevelWarn, "join", "audit", append(line, "result", "refused", "err", err.Error())...)
	}
	return reply, err
}

func (m *Member) admit(ctx context.Context, q *mesh.JoinRequest) (*mesh.JoinReply, error) {
	if m.Table.ClusterID() == 0 {
		return nil, wire.Errorf(wire.NotReady, "this node is not up yet: try again")
	}
	if m.self.Superseded() || m.Table.Offer().ID != 0 || len(m.self.rivals()) > 0 {
		return nil, wire.Errorf(wire.NotReady, "this cluster admits no node, because it has met another one: `imctl cluster health` explains what to do")
	}
	// The token may have been made a moment ago at another node.
	if err := m.Quorum.Refresh(ctx); err != nil {
		return nil, wire.Errorf(wire.Unavailable, "the cluster has no quorum at the moment: %v", err)
	}
	listed, err := m.checkJoinToken(q.Token())
	if err != nil {
		return nil, err
	}
	if agreed, knows := m.Table.FeatureLevel(), max(q.Features, raftfsm.BaseFeatureLevel); knows < agreed {
		return nil, wire.Errorf(wire.Refused, "this program (version %s) knows feature level %d, and the cluster has agreed on %d: "+
			"install the version that the other nodes run (%s)", q.Version, knows, agreed, m.self.cfg.Version)
	}
	if err := checkFlags(q.Flags, m.self.Shared); err != nil {
		return nil, err
	}
	if err := raftfsm.CheckName(q.Name); err != nil {
		return nil, wire.Errorf(wire.Refused, "%v", err)
	}
	q.Name = m.nameFor(q)
	key, err := q.PublicKey() // after the token: a stranger must not make this node check signatures
	if err != nil {
		return nil, err
	}
	cmd := &raftfsm.Command{Kind: raftfsm.KindNodeJoin, Node: q.Node, Name: q.Name, Addrs: q.Addrs, Version: q.Version}
	cmd.Keys = q.Keys
	if cmd.Keys.Mesh, err = identity.KeyHash(key); err != nil {
		return nil, wire.Errorf(wire.BadRequest, "public key: %v", err)
	}
	if listed { // the table counts the token's uses
		cmd.ID = q.TokenID
	}
	if q.NonVoter {
		cmd.Role = raftfsm.RoleNonVoter
	}
	if err := m.agree(ctx, cmd); err != nil {
		return nil, err
	}
	cert, err := m.sign(ctx, secretsRequest{SignNode: q.Node}, key)
	if err != nil {
		return nil, err
	}
	reply := &mesh.JoinReply{
		Code: wire.OK, Cluster: m.Table.ClusterID(), CertPEM: cert, CAPEM: m.self.Identity().CAPEM, Secrets: m.self.Shared.encode(),
		Name: q.Name,
	}
	for _, node := range m.Table.Nodes() {
		if node.ID != q.Node {
			reply.Members = append(reply.Members, mesh.Member{ID: node.ID, Name: node.Name, Mesh: node.Addrs.Mesh, Keys: node.Keys})
		}
	}
	return reply, nil
}

// nameFor adds a suffix to a default name that a member at another address has. Such a name comes from an address, which
// a cloud may give to another machine. Only a joiner at the member's present address can be its successor with an
// empty disk. Any other must neither wait for that member, nor replace it while it restarts.
func (m *Member) nameFor(q *mesh.JoinRequest) string {
	namesake, taken := m.Table.NodeByName(q.Name)
	if !q.DefaultName || !taken || namesake.ID == q.Node || namesake.Addrs.Mesh == q.Addrs.Mesh {
		return q.Name
	}
	suffix := fmt.Sprintf("-%06x", uint64(q.Node)&0xffffff)
	return q.Name[:min(len(q.Name), raftfsm.MaxName-len(suffix))] + suffix
}

// checkJoinToken accepts the tokens that the cluster's table lists. A node that announces itself
// on the LAN also accepts the token that follows from the shared secret, for any number of
// joiners.
func (m *Member) checkJoinToken(t identity.Token) (listed bool, err error) {
	if m.self.admissionKey().Admits(t.ID, t.Secret) || m.self.currentKey().Admits(t.ID, t.Secret) {
		return false, nil
	}
	known, ok := m.Table.Token(t.ID)
	if !ok || !t.Check(known.Hash) {
		return false, wire.Errorf(wire.Refused, "the cluster does not know this token (any more): make a new one with `imctl cluster token create`")
	}
	if expires := time.Unix(known.ExpiresUnix, 0); m.Clock.Now().After(expires) {
		return false, wire.Errorf(wire.Refused, "the token expired at %s: make a new one with `imctl cluster token create`", expires.Format(time.RFC3339))
	}
	return true, nil
}
