package api

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/allnodes"
	"imroute/node/internal/base/clock"
	"imroute/raftfsm"
	"imroute/raftfsm/raftgroup"
)

// RaftPeers needs no quorum.
func (s *Service) RaftPeers(context.Context) (admin.RaftPeers, error) {
	members, index, err := s.Store.Members()
	if err != nil {
		return admin.RaftPeers{}, err
	}
	p := admin.RaftPeers{Term: s.Store.Term(), CommitIndex: s.Store.CommitIndex(), ConfigIndex: index}
	leader, ok := s.Store.Leader()
	if ok {
		p.Leader = s.Table.NameOf(leader)
	}
	for _, m := range members {
		node, _ := s.Table.Node(m.ID)
		d := s.describe(node, m.Voter, leader)
		p.Peers = append(p.Peers, admin.RaftPeer{
			Name: s.Table.NameOf(m.ID), ID: m.ID, Mesh: node.Addrs.Mesh, Voter: m.Voter, Leader: m.ID == leader,
			State: d.State, AppliedIndex: d.AppliedIndex,
		})
	}
	return p, nil
}

// TransferLeadership waits for the new leader. If to is empty, the leader chooses. The call may be repeated.
func (s *Service) TransferLeadership(ctx context.Context, to string) (admin.TransferResult, error) {
	var target wire.NodeID
	if to != "" {
		node, err := s.find(to)
		if err != nil {
			return admin.TransferResult{}, err
		}
		if !slices.Contains(s.voters(), node.ID) {
			return admin.TransferResult{}, admin.Errorf(admin.StatusConflict, "%s is not a voter and cannot lead", node.Name).
				WithHint("run `imctl node promote %s` first", node.Name)
		}
		target = node.ID
	}
	from, ok := s.Store.Leader()
	if !ok {
		return admin.TransferResult{}, wire.Errorf(wire.Unavailable, "there is no leader at the moment")
	}
	if from != target {
		if err := s.ask(ctx, from, wire.CallTransfer, transferCall{To: target}, &nothing{}); err != nil {
			return admin.TransferResult{}, err
		}
	}
	for {
		if leader, ok := s.Store.Leader(); ok && (leader != from || from == target) {
			return admin.TransferResult{From: s.Table.NameOf(from), Leader: s.Table.NameOf(leader), Term: s.Store.Term()}, nil
		}
		if !clock.Sleep(ctx, poll) {
			return admin.TransferResult{}, admin.Errorf(admin.StatusTimeout, "no new leader was seen in time").
				WithHint("`imctl raft peers` shows who leads")
		}
	}
}

// transferTries is how often this node offers its leadership. The store gives up if the other node
// does not stand for election in time, which happens on a busy machine. This node then still leads.
const transferTries = 3

// transfer hands the leadership of this node over.
func (s *Service) transfer(ctx context.Context, _ wire.NodeID, q *transferCall) (*nothing, error) {
	if !s.Store.IsLeader() {
		return nil, wire.Errorf(wire.NotLeader, "not the leader")
	}
	var err error
	for range transferTries {
		err = s.Store.TransferLeadership(ctx, q.To)
		if err == nil {
			return &nothing{}, nil
		}
		if errors.Is(err, raftgroup.ErrNoTarget) || !s.Store.IsLeader() {
			break
		}
		s.Log.Info("leadership was not taken over", "err", err)
		if !clock.Sleep(ctx, 2*poll) {
			break
		}
	}
	return nil, wire.Errorf(wire.Refused, "%v", err)
}

// VerifyTables writes a mark into the log. Each table keeps a copy of itself at the mark until a
// node asks for the hash.
func (s *Service) VerifyTables(ctx context.Context) (admin.VerifyResult, error) {
	r, err := s.propose(ctx, &raftfsm.Command{Kind: raftfsm.KindNoop, Mark: true})
	if err != nil {
		return admin.VerifyResult{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	nodes := s.Table.Nodes()
	replies, errs := allnodes.Call[hashReply](ctx, s.ask, nodes, wire.CallHash, hashCall{Index: r.Index})
	v := admin.VerifyResult{Index: r.Index, Agree: true}
	for i, node := range nodes {
		one := admin.VerifyNode{Name: node.Name, Index: r.Index}
		if errs[i] != nil {
			one.Error = errs[i].Error()
		} else {
			one.Hash = fmt.Sprintf("%016x", replies[i].Hash)
		}
		v.Agree = v.Agree && errs[i] == nil && replies[i] == replies[0]
		v.Nodes = append(v.Nodes, one)
	}
	return v, nil
}

// hash hashes this node's table as it was at a mark.
func (s *Service) hash(ctx context.Context, _ wire.NodeID, q *hashCall) (*hashReply, error) {
	if err := s.Table.WaitApplied(ctx, q.Index); err != nil {
		return nil, wire.Errorf(wire.Timeout, "this node has applied %d so far", s.Table.Applied())
	}
	view := s.Table.TakeMark(q.Index)
	if view == nil {
		return nil, wire.Errorf(wire.NotReady,
			"there is no copy of the table at %d: the table was restored from a snapshot or another check ran; try again", q.Index)
	}
	return &hashReply{Hash: view.Hash()}, nil
}

// TakeSnapshot writes a snapshot on this node and waits for it.
func (s *Service) TakeSnapshot(ctx context.Context) (admin.SnapshotResult, error) {
	if err := s.Store.Snapshot(ctx); err != nil {
		return admin.SnapshotResult{}, err
	}
	st := s.Store.Stats()
	return admin.SnapshotResult{
		Node: s.Name, ID: fmt.Sprintf("%d-%d", st.SnapshotTerm, st.SnapshotIndex),
		Index: st.SnapshotIndex, Bytes: uint64(st.SnapshotBytes),
	}, nil
}
