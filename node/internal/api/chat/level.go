package chat

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/api/refusal"
	"imroute/node/quorum"
	"imroute/raftfsm"
)

// Levels tells calls of the HTTP API which feature level the cluster has.
type Levels struct {
	Table  *raftfsm.FSM
	Quorum *quorum.Client
}

// Has reports whether the cluster has agreed on a level. This node's table may lag behind, so it says no
// only after a linearizable read.
func (l Levels) Has(ctx context.Context, level uint32) (bool, error) {
	if l.Table.FeatureLevel() >= level {
		return true, nil
	}
	if err := l.Quorum.Refresh(ctx); err != nil {
		return false, err
	}
	return l.Table.FeatureLevel() >= level, nil
}

// Need refuses a call below its level. lack says what the cluster cannot do yet.
func (l Levels) Need(ctx context.Context, level uint32, lack string) error {
	switch has, err := l.Has(ctx, level); {
	case err != nil:
		return &admin.Error{
			Code: wire.Unavailable, Status: admin.StatusUnavailable, Err: err,
			Text: "without a quorum nobody can say which feature level the cluster has",
			Hint: "`imctl cluster health` says what is missing",
		}
	case !has:
		return admin.Errorf(admin.StatusConflict, "%s", lack).WithHint(refusal.UpgradeHint)
	}
	return nil
}
