package leader

import (
	"context"
	"maps"

	"imroute/mesh/wire"
	"imroute/node/internal/base/work"
)

// Gone notes the proof that all holders of a node's incarnations up to a boot are fenced. If this node leads,
// now or later, it ends such an incarnation without waiting for the lease.
func (l *Leader) Gone(node wire.NodeID, upto wire.Boot) {
	l.mu.Lock()
	maps.DeleteFunc(l.gone, func(id wire.NodeID, _ wire.Boot) bool {
		_, member := l.cfg.Table.Node(id)
		return !member
	})
	l.gone[node] = max(l.gone[node], upto)
	l.mu.Unlock()
	work.Wake(l.proven)
}

// goneUpto returns the highest boot of a node that Gone has noted, or 0.
func (l *Leader) goneUpto(node wire.NodeID) wire.Boot {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.gone[node]
}

// beginEnding is Config.Ending for one proposal at a time. After a restart, the leader's NodeExpire and the
// node's NodeUp race to end the same incarnation, and only the first may report its clients.
func (l *Leader) beginEnding(ctx context.Context, node wire.NodeID, ends wire.Incarnation) (func(ended bool), error) {
	select {
	case l.ending <- struct{}{}:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	report := l.cfg.Endings.Ending(l.cfg.Table, node, ends)
	return func(ended bool) {
		<-l.ending
		report(ended)
		if ended { // logins and messages wait until their nodes know
			l.spreadCommit()
		}
	}, nil
}
