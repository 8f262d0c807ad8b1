package api

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/allnodes"
	"imroute/raftfsm"
)

// Calls between nodes on behalf of operators. Answers that operators see have the types of package
// admin.

// nothing is a request or an answer without content.
type nothing struct{}

type stopCall struct {
	Force bool `cbor:"1,keyasint,omitempty"`
	// Insist is Force for a node that can be spared at the moment.
	Insist bool `cbor:"2,keyasint,omitempty"`
}

type transferCall struct {
	To wire.NodeID `cbor:"1,keyasint,omitempty"` // 0: any voter
}

type viewCall struct {
	Client wire.ClientID `cbor:"1,keyasint"`
}

type keyCall struct {
	ID string `cbor:"1,keyasint"`
}

type rebalanceCall struct {
	// clients a second; 0: the node only reports its progress
	Rate   uint32 `cbor:"1,keyasint,omitempty"`
	Target uint32 `cbor:"2,keyasint,omitempty"` // clients that the node keeps
}

type hashCall struct {
	Index uint64 `cbor:"1,keyasint"`
}

type hashReply struct {
	Hash uint64 `cbor:"1,keyasint"`
}

type countCall struct {
	Topics []wire.Topic `cbor:"1,keyasint"`
	UpTo   wire.Epoch   `cbor:"210,keyasint,omitempty"` // see Service.counted
}

// countReply has one element for each topic asked about.
type countReply struct {
	Members []uint32 `cbor:"1,keyasint"`
	Open    []uint32 `cbor:"2,keyasint"` // open requests of services
}

type membersCall struct {
	Group wire.Topic `cbor:"1,keyasint"`
	After string     `cbor:"2,keyasint,omitempty"` // the page begins after this id
	Limit int        `cbor:"3,keyasint"`
	UpTo  wire.Epoch `cbor:"210,keyasint,omitempty"` // see Service.counted
	// Uncounted lets the node leave Count out of its reply.
	Uncounted bool `cbor:"211,keyasint,omitempty"`
}

type membersReply struct {
	Count   uint32   `cbor:"1,keyasint"` // of all members here
	Clients []string `cbor:"2,keyasint"` // in order
}

type closeCall struct {
	Group  wire.Topic `cbor:"1,keyasint"`
	Reason string     `cbor:"2,keyasint,omitempty"`
}

type closeReply struct {
	Count uint32 `cbor:"1,keyasint"`
}

// Register makes this node answer the calls that other nodes make for operators.
func (s *Service) Register() {
	s.Mesh.Handle(wire.CallDetail, wire.Answer(s.detail))
	s.Mesh.Handle(wire.CallLeave, wire.Answer(s.leaveHere))
	s.Mesh.Handle(wire.CallDrainTime, wire.Answer(s.drainTimeHere))
	s.Mesh.Handle(wire.CallRestart, wire.Answer(s.restartHere))
	s.Mesh.Handle(wire.CallProbe, wire.Answer(s.probeAll))
	s.Mesh.Handle(wire.CallTransfer, wire.Answer(s.transfer))
	s.Mesh.Handle(wire.CallHash, wire.Answer(s.hash))
	s.Mesh.Handle(wire.CallView, wire.Answer(s.view))
	s.Mesh.Handle(wire.CallCheck, wire.Answer(s.checkHere))
	s.Mesh.Handle(wire.CallKeyRevoked, wire.Answer(s.keyRevoked))
	s.Mesh.Handle(wire.CallRebalance, wire.Answer(s.rebalanceHere))
	s.Mesh.Handle(wire.CallTopicCounts, wire.Answer(s.topicCounts))
	s.Mesh.Handle(wire.CallGroupMembers, wire.Answer(s.membersHere))
	s.Mesh.Handle(wire.CallCloseGroup, wire.Answer(s.closeHere))
	s.Mesh.Handle(wire.CallTrace, wire.Answer(s.traceHere))
	s.Mesh.Handle(wire.CallApplied, wire.Answer(s.applied))
	s.Mesh.Handle(wire.CallRecent, wire.Answer(s.recentHere))
	s.Mesh.Handle(wire.CallKindSessions, wire.Answer(s.kindSessionsHere))
	s.Mesh.Handle(wire.CallDeposit, wire.Answer(s.depositHere))
}

// answerWait is the time limit for answers of other nodes.
const answerWait = 2 * time.Second

// askAll is allnodes.Call for questions that a node answers at once.
func askAll[R any](ctx context.Context, s *Service, nodes []raftfsm.Node, kind wire.CallKind, q any) (replies []R, errs []error) {
	ctx, cancel := context.WithTimeout(ctx, answerWait)
	defer cancel()
	return allnodes.Call[R](ctx, s.ask, nodes, kind, q)
}

// failures lists the nodes that did not answer.
func failures(nodes []raftfsm.Node, errs []error) (out []admin.NodeError) {
	for i, err := range errs {
		if err != nil {
			out = append(out, admin.NodeError{Node: nodes[i].Name, Error: err.Error()})
		}
	}
	return out
}
