package ownership

import (
	"context"
	"sync/atomic"

	"imroute/mesh/wire"
	"imroute/node/internal/base/allnodes"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/routing/quorum"
)

// survey finds out for a node without a lease whether the other nodes are any better off. If they are
// not, closing its sessions would only add a crowd of logins to the cluster's trouble. The result has
// no bearing on the lease.
type survey struct {
	stop         context.CancelFunc
	leaderlessAt atomic.Int64 // when a majority of the voters last had no working leader; 0: never
}

func (l *Incarnation) startSurvey() *survey {
	o := l.o
	ctx, stop := context.WithCancel(l.ctx)
	s := &survey{stop: stop}
	l.wg.Go(func() {
		for clock.Sleep(ctx, o.cfg.Quiet/10) {
			if voters, err := o.voters(); err == nil && o.leaderless(ctx, voters) {
				s.leaderlessAt.Store(int64(clock.Now()))
			}
		}
	})
	return s
}

// leaderless reports whether a majority of the voters answer that they have no leader, or that they
// lead and cannot prove it. No node gets a lease then. The request is a read of no ids.
func (o *Owner) leaderless(ctx context.Context, voters []wire.NodeID) bool {
	ctx, cancel := context.WithTimeout(ctx, o.cfg.Quiet/3)
	defer cancel()
	var without atomic.Int32
	allnodes.Each(voters, func(_ int, voter wire.NodeID) {
		var reply wire.ReadReply
		err := o.cfg.Quorum.Ask(ctx, voter, wire.CallRead, wire.ReadRequest{}, &reply)
		if err == nil && reply.Code != wire.OK && (reply.Leader == 0 || reply.Leader == voter) {
			without.Add(1)
		}
	})
	return quorum.IsMajority(int(without.Load()), len(voters))
}
