package discover

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// This file has what a book knows of members: those that a seeker may join, and those that a member finds beside
// its own cluster.

// members returns the members that can be joined. If any are proven to be alive, only these decide which cluster it
// is. While that leaves two clusters, conflict names them.
func (b *book) members() (members []Announcement, conflict string) {
	var list []*peer
	for _, p := range b.peers {
		if p.State == Member && !p.Summary.Superseded {
			list = append(list, p)
		}
	}
	list = prefer(list, func(p *peer) bool { return p.prove })
	slices.SortFunc(list, func(x, y *peer) int { return cmp.Compare(x.Node, y.Node) })
	// A node that was down while its empty cluster joined another one must not keep new nodes out.
	inUse := prefer(list, func(p *peer) bool { return p.Summary.Serving || p.Summary.Stores })
	for _, p := range inUse {
		if p.prove && p.Cluster != inUse[0].Cluster {
			return nil, twoClusters(inUse[0].Announcement, p.Announcement)
		}
	}
	for _, p := range list {
		if !p.prove || p.Cluster == inUse[0].Cluster {
			members = append(members, p.Announcement)
		}
	}
	return members, ""
}

// prefer returns the peers that are better, or all if none is.
func prefer(peers []*peer, better func(*peer) bool) []*peer {
	if !slices.ContainsFunc(peers, better) {
		return peers
	}
	return slices.DeleteFunc(slices.Clone(peers), func(p *peer) bool { return !better(p) })
}

// memberSince is when the first member was heard.
func (b *book) memberSince() time.Duration {
	first := time.Duration(math.MaxInt64)
	for _, p := range b.peers {
		if p.State == Member {
			first = min(first, p.since)
		}
	}
	return first
}

// hearMember lets a member record other members by process, because all machines from one image have the same node
// id. If answer is true, the sender needs a proof that this node is alive.
func (b *book) hearMember(a *Announcement, now time.Duration) (answer bool) {
	process := Seen{Node: a.Node, Instance: a.Instance}
	if b.state != Member || a.State != Member || process == b.me() {
		return false
	}
	p, known := b.processes[process]
	switch {
	case known && a.Seq <= p.Seq, !known && len(b.processes) >= maxPeers:
		return false
	case !known:
		p = &peer{}
		b.processes[process] = p
	}
	wasStranger := known && b.isStranger(&p.Announcement)
	if !wasStranger {
		p.since = now
	}
	p.Announcement, p.at = *a, now
	if slices.Contains(a.View, b.me()) {
		p.fresh, p.prove = now, true
	}
	return !wasStranger && b.isStranger(a)
}

func (b *book) isStranger(a *Announcement) bool { return a.stranger || a.Cluster != b.cluster }

// apartAfter is how long a process with this cluster's id must announce itself as a stranger to count as part of a copy.
// A member that has just come up is a stranger until this node's table has it.
const apartAfter = 3 * time.Second

// foreign returns the latest announcements of strangers, sorted by node. Each of them has the secret, and has recently
// named this process, so its announcement is no replay from before this process began.
func (b *book) foreign(now time.Duration) (all []Announcement) {
	b.expire(now)
	for _, p := range b.processes {
		apart := p.Cluster != b.cluster || p.stranger && (p.Node == b.self.Node || p.at-p.since >= apartAfter)
		if apart && p.prove && now-p.fresh <= b.ttl(Member) {
			all = append(all, p.Announcement)
		}
	}
	slices.SortFunc(all, func(x, y Announcement) int {
		return cmp.Or(cmp.Compare(x.Node, y.Node), cmp.Compare(x.Instance, y.Instance))
	})
	return all
}
