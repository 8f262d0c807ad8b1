package gateway

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/ondemand"
)

func (n *fakeNode) Overdue() bool            { return false }
func (n *fakeNode) CutOff() bool             { return n.cutOff.Load() }
func (n *fakeNode) ConfirmKeys() *wire.Error { return nil }
func (n *fakeNode) StoreWriter() wire.NodeID { return 0 }
func (n *fakeNode) NodesUp() int             { return 1 + n.others }

func (n *fakeNode) NoteFenced() error {
	n.fenced.Store(true)
	return nil
}

func (n *fakeNode) Resume(*Session, *wire.Frame)                         {}
func (n *fakeNode) SendHeartbeat(wire.ClientID, StreamedMessage, func()) {}
func (n *fakeNode) Topics(*Session) []wire.Topic                         { return nil }

func (n *fakeNode) services() Services {
	return Services{Program: fakeProgram{n.instances}, Moves: noMoves{}, Blocks: noBlocks{}}
}

type fakeProgram struct{ instances chan ondemand.Instance }

func (p fakeProgram) Announce(ctx context.Context, in ondemand.Instance) error {
	select {
	case p.instances <- in:
		in.Known()
	case <-ctx.Done():
	}
	<-ctx.Done()
	return ctx.Err()
}

type noMoves struct{}

func (noMoves) Announce(wire.ClientID)    {}
func (noMoves) Forward(r Returns)         { r.Done() }
func (noMoves) Relocated()                {}
func (noMoves) ReportStuck(wire.ClientID) {}

type noBlocks struct{}

func (noBlocks) SetBlocked(context.Context, wire.ClientID, string, bool) error {
	return nil
}
func (noBlocks) Blocked(context.Context, wire.ClientID) ([]string, error) { return nil, nil }
