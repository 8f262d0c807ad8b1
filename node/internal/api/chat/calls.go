// Package chat answers the calls of the HTTP API that raftfsm.ChatFeatureLevel has brought. Package ops
// has the older calls.
package chat

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/access"
	"imroute/node/internal/history"
	"imroute/node/internal/history/lastseen"
	"imroute/node/keep"
	"imroute/node/quorum"
	"imroute/raftfsm"
)

// Calls implements a part of adminseam.Backend. Every field is required unless its comment says otherwise.
type Calls struct {
	Keeper *keep.Keeper
	Table  *raftfsm.FSM
	Quorum *quorum.Client
	Access *access.Guard
	Seen   *lastseen.Book // may be nil
}

// storeWait is how long a change waits for a node that writes stored conversations.
const storeWait = 5 * time.Second

// needLevel returns an error unless the cluster has raftfsm.ChatFeatureLevel. This node's table may lag
// behind, so it says no only after a linearizable read.
func (a *Calls) needLevel(ctx context.Context) error {
	if a.Table.FeatureLevel() >= raftfsm.ChatFeatureLevel {
		return nil
	}
	if err := a.Quorum.Refresh(ctx); err != nil {
		return wire.Errorf(wire.Unavailable, "the feature level of the cluster cannot be read: %v", err)
	}
	if a.Table.FeatureLevel() < raftfsm.ChatFeatureLevel {
		return admin.Errorf(admin.StatusConflict, "this call needs feature level %d", raftfsm.ChatFeatureLevel).
			WithHint("once all nodes run this version, run `imctl cluster upgrade`")
	}
	return nil
}

// do carries out an op, and returns the store's answer.
func (a *Calls) do(ctx context.Context, op history.Op) (history.Answer, error) {
	if err := a.needLevel(ctx); err != nil {
		return history.Answer{}, err
	}
	answers, err := a.Keeper.DoAll(ctx, storeWait, op)
	if err != nil {
		return history.Answer{}, err
	}
	return answers[0], fullError(answers[0])
}

// fullError returns nil unless an op has found no room.
func fullError(answer history.Answer) error {
	if answer.Code != wire.Full {
		return nil
	}
	return wire.Errorf(wire.Full, "%s: see `imctl cluster health` and `imctl store quota`", history.LimitOf(answer))
}
