package raftgroup

import "github.com/hashicorp/raft"

// A member of hashicorp/raft refuses its vote to a candidate that it does not know as a voter. So a
// member that missed a promotion can block every election, although a majority is up. The Raft
// thesis (4.1) wants that vote granted: the comparison of the logs alone keeps elections safe.
//
// The library looks at the ID in a request only for this check. The vote goes to the address.

// RequestVote omits the candidate's ID, so the receiver skips that check. A transfer keeps the ID:
// no pre-vote came before it, and its target may have lost its vote since.
func (t *transport) RequestVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	q := *args
	if !q.LeadershipTransfer {
		q.ID = nil
	}
	return t.NetworkTransport.RequestVote(id, target, &q, resp)
}

// RequestPreVote needs a pre-vote from every voter for the first election after Recover. Otherwise
// two members with short logs could outvote the only complete one.
func (t *transport) RequestPreVote(id raft.ServerID, _ raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	if err := t.preVote(id, *args, resp); err != nil || args.Term-args.LastLogTerm < recoverTermStep {
		return err
	}
	for _, s := range t.configs.latest().Servers {
		if resp.Granted && s.Suffrage == raft.Voter && s.ID != id && s.Address != t.local {
			var other raft.RequestPreVoteResponse
			resp.Granted = t.preVote(s.ID, *args, &other) == nil && other.Granted
		}
	}
	return nil
}

// preVote repeats a refused request under the ID of each other voter, because a pre-vote must have
// an ID that the receiver knows.
func (t *transport) preVote(id raft.ServerID, q raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	err := t.NetworkTransport.RequestPreVote(id, raft.ServerAddress(id), &q, resp)
	for _, s := range t.configs.latest().Servers {
		if err == nil && !resp.Granted && s.Suffrage == raft.Voter && s.Address != t.local {
			q.ID = []byte(s.ID)
			err = t.NetworkTransport.RequestPreVote(id, raft.ServerAddress(id), &q, resp)
		}
	}
	return err
}
