package coordinator

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/quorum"
	"imroute/node/internal/store"
	"imroute/raftfsm"
)

// peers implements store.Peers: it makes a Driver's calls to other nodes.
type peers struct{ k *Coordinator }

func (p peers) Voters() ([]wire.NodeID, error)    { return p.k.storeVoters() }
func (p peers) Survey(ctx context.Context) []Copy { return p.k.Nodes(ctx) }

func (p peers) Choose(where raftfsm.SettingsChange) error {
	ctx, cancel := context.WithTimeout(p.k.ctx, quorum.ProposeTimeout)
	defer cancel()
	_, err := p.k.cfg.Quorum.Propose(ctx, &raftfsm.Command{Kind: raftfsm.KindSetSettings, Settings: where})
	return err
}

func (p peers) Reached(ctx context.Context, id wire.NodeID, at store.At) bool {
	return p.k.callHistory(ctx, id, &askRequest{Known: at}, &store.Reply{}) == nil
}

func (p peers) ConfirmWithout(ctx context.Context, id wire.NodeID) error {
	return p.k.prover.confirm.ConfirmWithout(ctx, p.k.driver.Election().Term(), id)
}

func (p peers) InspectAll(ctx context.Context) []Copy {
	return p.k.askAll(ctx, maintenanceRequest{Inspect: true})
}

func (p peers) Resign(ctx context.Context, writer wire.NodeID) (uint64, error) {
	var r Copy
	err := p.k.cfg.Quorum.Ask(ctx, writer, wire.CallStore, &maintenanceRequest{Resign: true}, &r)
	return r.Dismissed, err
}

func (p peers) AskToCompact(ctx context.Context, id wire.NodeID) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	_ = p.k.cfg.Quorum.Ask(ctx, id, wire.CallStore, &maintenanceRequest{Compact: true}, &Copy{}) // the caller repeats it
}
