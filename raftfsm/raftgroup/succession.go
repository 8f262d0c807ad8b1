package raftgroup

import (
	"context"
	"slices"
	"time"
	"unsafe"

	"github.com/hashicorp/raft"

	"imroute/mesh/wire"
)

// candidateGap is the time between the candidacies of two voters. The first one may have the shorter log.
const candidateGap = 150 * time.Millisecond

// ReplaceLeader starts an election without waiting for a time-out, if the last known leader was gone. Call it
// on every member once that node's process is known to have ended. The voters stand in the order of their ids,
// and ReplaceLeader returns after this member's turn. If none of them wins, the usual time-outs apply.
func (s *Store) ReplaceLeader(ctx context.Context, gone wire.NodeID) {
	if s.begin() != nil {
		return
	}
	defer s.end()
	led := s.leader.Load().lastLed
	voters, _ := s.Voters() // none after an error
	voters = slices.DeleteFunc(voters, func(id wire.NodeID) bool {
		return id == gone || id != s.cfg.Local && !s.reachable(id)
	})
	turn := slices.Index(voters, s.cfg.Local)
	if led.Leader != gone || turn < 0 {
		return
	}
	select {
	case <-time.After(time.Duration(turn) * candidateGap):
	case <-ctx.Done():
		return
	case <-s.ctx.Done():
		return
	}
	if s.vacantSince(led) {
		s.timeoutNow()
	}
}

// vacantSince reports whether this member has neither seen a leader after led, nor voted for one. TimeoutNow
// checks no term and skips the pre-vote, so it would depose that leader.
func (s *Store) vacantSince(led Leadership) bool {
	voted, _ := s.stable.getUint64(keyVoteTerm) // 0 before the first vote
	now := s.Leadership()
	return voted <= led.Term && s.leader.Load().lastLed == led && (now == led || now.Leader == 0)
}

// timeoutNow gives Raft a TimeoutNow request as if it came from the network. It gives up if Raft is busy,
// because the request must not arrive late.
func (s *Store) timeoutNow() {
	// The transport offers only the receiving end of its channel. A channel of our own would put another
	// goroutine in the way of every request.
	receiving := s.trans.Consumer()
	requests := *(*chan raft.RPC)(unsafe.Pointer(&receiving))
	local := []byte(s.cfg.Local.String())
	request := raft.RPC{
		Command:  &raft.TimeoutNowRequest{ProtocolVersion: protocolVersion, ID: local, Addr: local},
		RespChan: make(chan raft.RPCResponse, 1),
	}
	select {
	case requests <- request:
	case <-time.After(candidateGap / 2):
	}
}
