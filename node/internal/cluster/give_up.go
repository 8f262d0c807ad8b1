package cluster

import (
	"cmp"
	"context"

	"imroute/mesh/wire"
	"imroute/node/internal/cluster/discover"
	"imroute/raftfsm"
)

// An operator gives a cluster up in the steps of give_way.go, with a backup in place of the comparison. A cluster that
// does not serve needs no offer in its table: it acknowledges nothing, and no other cluster gives way to it.

func nothingChanged(why error) error {
	return wire.Errorf(wire.Refused, "nothing was changed, because %v. Start the cluster that you keep. "+
		"If that has stopped serving or storing, first run `imctl cluster give-up --cancel` there", why)
}

// PrepareGiveUp stops durable changes, so that a later backup has all that were acknowledged. It returns the offer for
// GiveUp, which is 0 in a superseded cluster. A backup may take any time, so the offer has no deadline.
func (m *Member) PrepareGiveUp(ctx context.Context) (offer uint64, err error) {
	if m.self.Superseded() {
		return 0, nil
	}
	ctx, cancel := context.WithTimeout(ctx, offerTime)
	defer cancel()
	if offer, err = m.offerForOperator(ctx); err != nil {
		return 0, err
	}
	if err = m.Everywhere(ctx, m.Table.Applied()); err == nil {
		_, err = m.Coordinator.CurrentVersions(ctx) // waits for the ops that the writer has begun
	}
	if err != nil {
		m.abandonOffer(ctx, offer)
		return 0, err
	}
	return offer, nil
}

// offerForOperator records an offer, or returns the one that an interrupted command has left.
func (m *Member) offerForOperator(ctx context.Context) (uint64, error) {
	switch standing := m.Table.Offer(); {
	case len(m.self.rivals()) == 0:
		return 0, nothingChanged(errNoRival)
	case !m.self.isCurrent():
		return 0, wire.Errorf(wire.Unavailable, "this node has no quorum. If that lasts, stop it, "+
			"run `imctl cluster backup FILE --data DIR`, start it, and give the cluster up with --no-backup")
	case standing.ID != 0:
		return standing.ID, nil
	}
	id := wire.NewID()
	m.operatorOffer.Store(id)
	if err := m.recordOffer(ctx, id); err != nil {
		m.operatorOffer.CompareAndSwap(id, 0) // the entry may still be applied
		return 0, err
	}
	return id, nil
}

// abandonOffer withdraws an operator's offer after a failure, even if the operator's request has ended.
func (m *Member) abandonOffer(ctx context.Context, id uint64) {
	m.operatorOffer.CompareAndSwap(id, 0)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), probeTimeout)
	defer cancel()
	_ = m.withdrawOffer(ctx, id) // watchRivals retries for this node's offer, and health reports that of another
}

// GiveUp makes this cluster give way whatever it has, because an operator has chosen the other one. offer is 0 or the
// result of PrepareGiveUp; without one, no quorum is needed. It returns the names of the members that it could not tell.
func (m *Member) GiveUp(ctx context.Context, offer uint64) (missed []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, offerTime)
	defer cancel()
	if offer == 0 && m.self.Summary().Serving {
		if offer, err = m.offerForOperator(ctx); err != nil {
			return nil, err
		}
	}
	acceptors, err := m.awaitAcceptance(ctx, cmp.Or(offer, wire.NewID()), func(discover.Announcement) bool { return true })
	if err != nil {
		err = nothingChanged(err)
	} else if offer != 0 {
		err = m.agree(ctx, &raftfsm.Command{Kind: raftfsm.KindGiveWay, Seq: offer})
	}
	if err != nil {
		if offer != 0 {
			m.abandonOffer(ctx, offer)
		}
		return nil, err
	}
	return m.decideForAll(ctx, decision{rival: rivalOf(acceptors[0]), Joins: true}), nil
}

// Resume withdraws an offer, or lets a cluster serve again that has stopped without giving way. It returns like GiveUp.
func (m *Member) Resume(ctx context.Context) (missed []string, _ error) {
	switch s, offer := m.self.superseded.Load(), m.Table.Offer(); {
	case s == nil && offer.ID != 0:
		return nil, m.withdrawOffer(ctx, offer.ID)
	case s == nil:
		return nil, wire.Errorf(wire.Refused, "this node has not stopped serving")
	case s.Joins:
		return nil, wire.Errorf(wire.Refused, "this cluster has given way, and its nodes join the other one")
	}
	return m.decideForAll(ctx, decision{Resumes: true}), nil
}
