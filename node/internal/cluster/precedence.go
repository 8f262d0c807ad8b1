package cluster

import (
	"cmp"
	"context"
	"time"

	"imroute/node/internal/base/clock"
	"imroute/node/internal/cluster/discover"
)

// Two clusters with one name and secret can arise where the nodes cannot know of each other, as with split DNS or an
// image that contains a data folder. When they meet, the one without precedence stops serving: see superseded.go.
//
// Only a node that holds a lease judges, and only against a node that holds one too. So the table of each is current,
// and a remnant without a majority stops nothing. The other node has proved that it has the secret and is alive.
//
// The invariant is that at most one of the two stops. precedes never holds in both directions for the same two
// summaries. A summary can change, as when the first client logs in, so a verdict must hold for settleTime: by then the
// other side has announced it if it has stopped.

const (
	judgeEvery = time.Second
	settleTime = 2 * time.Second // at least the time between two announcements of a member
	// ageError bounds, in seconds, how differently two nodes see the difference between their clusters' ages.
	ageError = 5
	// probeEvery is the time between two looks at the addresses to join, on a node without a secret.
	probeEvery = 10 * time.Second
)

// precedes tells whether the cluster of a goes on when it meets that of b. A cluster with data or clients precedes an
// idle one, and otherwise the older one precedes. If both are in use and their ages cannot be compared, neither does.
func precedes(a, b discover.Announcement) bool {
	x, y := a.Summary, b.Summary
	inUse := func(s discover.Summary) bool { return s.Stores || s.Clients > 0 }
	tie := cmp.Or(cmp.Compare(a.Cluster, b.Cluster), cmp.Compare(a.Mesh, b.Mesh))
	switch olderBy := x.Age - y.Age; {
	case a.Cluster == b.Cluster && x.Nodes+y.Nodes > 2: // a copy of the first node's folder meets the cluster that has grown
		return y.Nodes == 1
	case inUse(x) != inUse(y):
		return inUse(x)
	case x.Founded == 0 || y.Founded == 0 || isSet(x.Founded) != isSet(y.Founded):
		return !inUse(x) && tie < 0
	case olderBy > 2*ageError: // ages do not depend on the clocks of the two clusters agreeing
		return true
	default:
		return olderBy > -ageError && cmp.Or(cmp.Compare(x.Founded, y.Founded), tie) < 0
	}
}

// asAnnounced returns the fields of this node's announcement that precedes compares.
func (s *Self) asAnnounced() discover.Announcement {
	return discover.Announcement{Cluster: s.Identity().Cluster, Mesh: s.lan.addr, Summary: s.Summary()}
}

// rivals returns the serving nodes of other clusters, and of copies of this one.
func (m *Member) rivals() (found []discover.Sighting) {
	if m.self.lan.agent == nil {
		return nil
	}
	for _, s := range m.self.lan.agent.Sightings() {
		if s.Summary.Serving && (s.Cluster != m.self.Identity().Cluster || m.runsApart(s.Announcement)) {
			s.Summary.Age += int64(s.Ago / time.Second)
			found = append(found, s)
		}
	}
	return found
}

// runsApart tells whether a serving node with this cluster's id proves that the cluster exists twice. Only a node that
// is the only member can know that: no other can get a lease without it. After a recovery, the lineage decides.
func (m *Member) runsApart(a discover.Announcement) bool {
	recovered := m.Lineage.Generation() > 0
	return len(m.Table.Nodes()) == 1 && !m.Table.Removed(a.Node) && (a.Node == m.self.ID || !recovered)
}

// senior returns the latest sighting of a rival that precedes this cluster, or nil.
func (m *Member) senior() (latest *discover.Sighting) {
	for _, s := range m.rivals() {
		if precedes(s.Announcement, m.self.asAnnounced()) && (latest == nil || s.Ago < latest.Ago) {
			latest = &s
		}
	}
	return latest
}

// watchRivals stops this cluster when it meets one that precedes it. The discovery keeps announcing this node at the
// addresses to join, and looks their names up anew, so that happens as soon as either lists the other.
func (m *Member) watchRivals(ctx context.Context) {
	if m.self.lan.agent == nil {
		m.probeForRivals(ctx)
		return
	}
	var since time.Time // of the present verdict against this cluster
	for clock.Tick(ctx, judgeEvery) {
		if err := m.self.agreeOnFounded(); err != nil {
			m.log.Debug("the time of the founding was not recorded", "err", err)
		}
		senior := m.senior()
		switch {
		case senior == nil || !m.self.Summary().Serving:
			since = time.Time{}
		case since.IsZero():
			since = time.Now()
		case time.Since(since)-senior.Ago >= settleTime:
			m.supersede(rivalOf(senior.Announcement))
			m.tellSuperseded(ctx)
		}
	}
}

// probeForRivals is watchRivals for a node without a secret. Such a node can only authenticate its own cluster, so it
// finds out no more than that it is a copy from the time when that had one member.
func (m *Member) probeForRivals(ctx context.Context) {
	for len(m.self.cfg.Join) > 0 && clock.Tick(ctx, probeEvery) {
		if len(m.Table.Nodes()) != 1 || !m.self.leased.Load() {
			continue
		}
		for _, a := range m.self.probeAll(ctx, atAny(m.placesToLook(ctx)), 0) {
			other := discover.Announcement{Node: a.node, Name: a.node.String(), Cluster: m.self.Identity().Cluster, Mesh: a.addr}
			if q := a.standing.Quorum; q != nil && q.Works && m.runsApart(other) {
				m.supersede(rivalOf(other))
			}
		}
	}
}
