package cluster

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/cluster/discover"
	"imroute/raftfsm"
)

// A cluster gives way in three steps: its table records an offer, which stops durable changes; the other cluster
// accepts the offer; and a last comparison finds that nothing would be lost. If a step fails, the offer is withdrawn,
// and the cluster has never stopped serving its clients. See raftfsm.Offer.

const (
	judgeEvery = time.Second
	offerTime  = 10 * time.Second // limits all three steps
	// epochMargin covers the logins between an offer and the end of its cluster.
	epochMargin = 1 << 24
)

var errNoRival = errors.New("no other cluster that serves has accepted this one's nodes")

// watchRivals makes and accepts offers. The discovery keeps announcing this node at the addresses to join, and looks
// their names up anew, so two clusters meet as soon as either lists the other.
func (m *Member) watchRivals(ctx context.Context) {
	var retryAt time.Duration
	for clock.Tick(ctx, judgeEvery) {
		var err error
		switch offer := m.Table.Offer(); {
		case m.self.Superseded() || !m.self.leased.Load():
		case offer.Final: // the node that made the offer has not reached this one
			m.supersede(decision{Joins: true})
		case offer.Node == m.self.ID && offer.ID != m.operatorOffer.Load(): // its attempt has failed
			err = m.withdrawOffer(ctx, offer.ID)
		case offer.ID == 0:
			err = m.acceptOffer(ctx)
			if clock.Now() >= retryAt && slices.ContainsFunc(m.self.rivals(), m.givesWayTo) {
				err = errors.Join(err, m.giveWay(ctx))
				retryAt = clock.Now() + rand.N(offerTime) // both clusters may have made an offer
			}
		}
		if err != nil && ctx.Err() == nil {
			m.log.Info("two clusters have not become one yet", "err", err)
		}
	}
}

func (m *Member) givesWayTo(other discover.Announcement) bool {
	return givesWay(m.self.asAnnounced(), other)
}

// acceptOffer accepts one offer of another cluster, if there is any. The sender repeats it until it has the answer.
func (m *Member) acceptOffer(ctx context.Context) error {
	offers := slices.DeleteFunc(m.self.Foreign(), func(a discover.Announcement) bool {
		return a.Summary.Offer == 0 || a.Summary.Offer == m.self.lan.accepted.Load()
	})
	if len(offers) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, offerTime)
	defer cancel()
	theirs := offers[rand.N(len(offers))].Summary
	above := theirs.Epoch + epochMargin
	if err := m.agree(ctx, &raftfsm.Command{Kind: raftfsm.KindAcceptOffer, Generation: above.Generation(), Seq: above.Counter()}); err != nil {
		return err
	}
	m.self.lan.accepted.Store(theirs.Offer)
	m.self.lan.agent.AnnounceSoon()
	return nil
}

// giveWay stops this cluster, if it turns out to have nothing to lose.
func (m *Member) giveWay(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, offerTime)
	defer cancel()
	// This node's copy of the store may lag behind, and an offer in vain would refuse changes for a moment.
	if _, err := m.findSuccessor(ctx, m.self.rivals()); err != nil {
		return err
	}
	id := wire.NewID()
	if err := m.recordOffer(ctx, id); err != nil {
		return err
	}
	if err := m.Everywhere(ctx, m.Table.Applied()); err != nil {
		return err
	}
	acceptors, err := m.awaitAcceptance(ctx, id, m.givesWayTo)
	if err != nil {
		return err
	}
	successor, err := m.findSuccessor(ctx, acceptors)
	if err != nil {
		return err
	}
	if err := m.agree(ctx, &raftfsm.Command{Kind: raftfsm.KindGiveWay, Seq: id}); err != nil {
		return err
	}
	m.decideForAll(ctx, decision{rival: rivalOf(successor), Joins: true})
	return nil
}

func (m *Member) recordOffer(ctx context.Context, id uint64) error {
	incarnation, _ := m.Table.Incarnation(m.self.ID)
	return m.agree(ctx, &raftfsm.Command{Kind: raftfsm.KindOffer, Seq: id, Node: m.self.ID, Incarnation: incarnation})
}

func (m *Member) withdrawOffer(ctx context.Context, id uint64) error {
	return m.agree(ctx, &raftfsm.Command{Kind: raftfsm.KindOffer, Seq: id, Cancel: true})
}

// findSuccessor returns a candidate that has everything which this cluster has acknowledged so far.
func (m *Member) findSuccessor(ctx context.Context, candidates []discover.Announcement) (_ discover.Announcement, err error) {
	own := m.self.asAnnounced()
	if own.Summary.Store, err = m.Coordinator.CurrentVersions(ctx); err != nil {
		return own, err
	}
	if i := slices.IndexFunc(candidates, func(a discover.Announcement) bool { return covers(a, own) }); i >= 0 {
		return candidates[i], nil
	}
	return own, errors.New("this cluster has changes that the other one lacks")
}

// awaitAcceptance announces an offer, and returns the wanted rivals that have accepted it. A rival without
// Summary.Compares, such as one that a probe has found, counts at once, because it cannot give way.
func (m *Member) awaitAcceptance(ctx context.Context, id uint64, wanted func(discover.Announcement) bool) ([]discover.Announcement, error) {
	if !m.self.lan.offer.CompareAndSwap(0, id) {
		return nil, errors.New("this node is already asking another cluster to accept its nodes")
	}
	defer m.self.lan.offer.Store(0)
	if agent := m.self.lan.agent; agent != nil {
		agent.AnnounceSoon()
	}
	for {
		rivals := slices.DeleteFunc(m.self.rivals(), func(a discover.Announcement) bool { return !wanted(a) })
		if len(rivals) == 0 {
			return nil, errNoRival
		}
		rivals = slices.DeleteFunc(rivals, func(a discover.Announcement) bool { return a.Summary.Compares && a.Summary.Accepted != id })
		if len(rivals) > 0 {
			return rivals, nil
		}
		if !clock.Sleep(ctx, poll) {
			return nil, errNoRival
		}
	}
}
