package node

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/history"
	"imroute/node/internal/history/lastseen"
	"imroute/node/internal/seam"
	"imroute/raftfsm"
)

func (n *Node) newLastSeen() *lastseen.Book {
	if !n.cfg.LastSeen {
		return nil
	}
	ready := func() bool { return n.fsm.FeatureLevel() >= raftfsm.ChatFeatureLevel }
	return lastseen.New(laterKeeper{n}, ready, n.log.With("part", "history"))
}

// presenceTable tells presence who is online, and when the others were.
type presenceTable struct {
	*raftfsm.FSM
	*lastseen.Book
}

var _ seam.Sightings = presenceTable{}

// laterKeeper stands for the keeper, which is made after presence.
type laterKeeper struct{ n *Node }

func (k laterKeeper) Do(op history.Op, timeout time.Duration, answer func(history.Answer, *wire.Error)) {
	k.n.keep.Do(op, timeout, answer)
}

func (k laterKeeper) Read(ctx context.Context, q history.Question) (history.Reply, error) {
	return k.n.keep.Read(ctx, q)
}
