package node

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/history"
	"imroute/node/internal/history/lastseen"
	"imroute/raftfsm"
)

func (n *Node) newLastSeen() *lastseen.Book {
	if !n.cfg.LastSeen {
		return nil
	}
	ready := func() bool { return n.fsm.FeatureLevel() >= raftfsm.ChatFeatureLevel }
	return lastseen.New(laterKeeper{n}, ready, n.wall.Now, n.log.With("part", "history"))
}

// lastSeen returns the value for presence.Config.LastSeen.
func (n *Node) lastSeen() func(context.Context, []wire.ClientID) map[wire.ClientID]int64 {
	if n.seen == nil {
		return nil
	}
	return n.seen.LastSeen
}

// laterKeeper stands for the keeper, which is made after presence.
type laterKeeper struct{ n *Node }

func (k laterKeeper) Do(op history.Op, timeout time.Duration, answer func(history.Answer, *wire.Error)) {
	k.n.keep.Do(op, timeout, answer)
}

func (k laterKeeper) Read(ctx context.Context, q history.Question) (history.Reply, error) {
	return k.n.keep.Read(ctx, q)
}
