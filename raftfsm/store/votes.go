package store

import "github.com/hashicorp/raft"

// A member of hashicorp/raft refuses its vote to a candidate that it does not know as a voter. So a
// member that missed a promotion can block every election, although a majority is up. The Raft
// thesis (4.1) wants that vote granted: the comparison of the logs alone keeps elections safe.
//
// The library looks at the ID in a request only for this check. The vote goes to the address.

// RequestVote leaves the ID out, and so the check.
func (t *transport) RequestVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	q := *args
	q.ID = nil
	return t.NetworkTransport.RequestVote(id, target, &q, resp)
}

// RequestPreVote needs the consent of all voters for the first election after Recover. Their logs
// are no longer those of one majority, so two short ones could outvote the only complete one.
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

// preVote repeats a refused request under the ID of the member asked. A pre-vote must have an ID.
func (t *transport) preVote(id raft.ServerID, q raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	err := t.NetworkTransport.RequestPreVote(id, raft.ServerAddress(id), &q, resp)
	if err != nil || resp.Granted {
		return err
	}
	q.ID = []byte(id)
	return t.NetworkTransport.RequestPreVote(id, raft.ServerAddress(id), &q, resp)
}
