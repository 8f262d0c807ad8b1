package coordinator

import (
	"context"
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/quorum"
	"imroute/node/internal/store/writerconn"
)

// lastCall is a wire.CallStoreLast.
type lastCall struct {
	Term uint64 `cbor:"1,keyasint,omitempty"` // see writerconn.Witness
}

// Term returns this node's term in the Raft group that elects the writer, or 0.
func (k *Coordinator) Term() uint64 {
	if group := k.driver.Election(); group != nil {
		return group.Term()
	}
	return 0
}

// witnessed reports whether the node that asks proves the term in which this node writes.
func (p *prover) witnessed(ctx context.Context, term uint64) bool {
	w, group := writerconn.WitnessOf(ctx), p.k.driver.Election()
	if w.Term == 0 || group == nil {
		return false
	}
	voters, err := group.Voters()
	return err == nil && proves(w, p.k.cfg.Self, term, voters)
}

// proves reports whether a witness and the writer are a majority that had the writer's term after a query
// began. No later writer can then have been elected before the query.
func proves(w writerconn.Witness, writer wire.NodeID, term uint64, voters []wire.NodeID) bool {
	bothVote := w.Node != writer && slices.Contains(voters, w.Node) && slices.Contains(voters, writer)
	return w.Term == term && bothVote && quorum.IsMajority(2, len(voters))
}
