package discover

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"imroute/mesh/wire"
)

const (
	maxPeers    = 1024            // nodes remembered at a time; others are ignored
	memberEvery = 2 * time.Second // between two announcements of a member without seekers around
	memberTTL   = 3*memberEvery + memberEvery/2

	// expectNever is the Expect of a seeker that knows that the cluster exists. Seekers of all
	// releases follow the highest Expect that they hear, so none of them founds another.
	expectNever = math.MaxInt32
)

// book is the whole protocol, without clock, network or lock: what a node has heard, and what it
// should do. Times are durations since any fixed moment.
type book struct {
	// fixed
	self   Announcement // Node, Instance, Name, Dev, Expect, JoinOnly, Mesh
	wait   time.Duration
	seeker time.Duration // between two announcements of a seeker
	known  bool          // see Config.Known

	state   State
	cluster uint64 // only of a Member, like caHash and mesh
	caHash  [32]byte
	mesh    string
	seq     uint64
	peers   map[wire.NodeID]*peer
	changed time.Duration // start of the time with the same seekers, and without founders or members
	echo    time.Duration // when this node last heard itself
	echoed  bool
	alien   alien
	seenAt  string // where a member was once seen; then this node never founds
	probed  string // a listed mesh port that answered; it may be another cluster's, so a restart forgets it
	twin    string // address of another process with this node's id
	double  double // a process that may be a twin

	unanswered bool           // a listed node is silent, and it may have the cluster
	processes  map[Seen]*peer // see hearMember
}

type peer struct {
	Announcement
	from  string        // address of the sender
	since time.Duration // when it was first heard in its present state
	at    time.Duration // when it was last heard
	fresh time.Duration // when it last named this process; only if prove is set
	prove bool          // it has named this process, so it is alive
}

// alien is a node with this cluster's name whose announcements cannot be understood. Only the last
// one is remembered.
type alien struct {
	at    time.Duration
	any   bool
	state State
	from  string
	why   error
}

func newBook(self Announcement, wait, now time.Duration) *book {
	return &book{
		self: self, wait: wait, seeker: min(250*time.Millisecond, max(wait/12, 10*time.Millisecond)),
		state: Seeking, peers: map[wire.NodeID]*peer{}, processes: map[Seen]*peer{}, changed: now,
	}
}

func (b *book) me() Seen { return Seen{Node: b.self.Node, Instance: b.self.Instance} }

func (p *peer) seen() Seen { return Seen{Node: p.Node, Instance: p.Instance} }

// every is the time between two announcements while nothing happens.
func (b *book) every() time.Duration {
	if b.state == Member {
		return memberEvery
	}
	return b.seeker
}

func (b *book) ttl(s State) time.Duration {
	if s == Member {
		return max(b.wait, memberTTL)
	}
	return b.wait
}

// hear handles a checked announcement. If answer is true, its sender should soon hear this node's.
func (b *book) hear(a *Announcement, from string, now time.Duration) (answer bool) {
	b.expire(now)
	answer = b.hearMember(a, now)
	if a.Node == b.self.Node {
		if a.Instance == b.self.Instance {
			b.echo, b.echoed = now, true
		} else {
			b.hearDouble(a, from, now)
		}
		return answer
	}
	named := slices.Contains(a.View, b.me())
	p := b.peers[a.Node]
	switch {
	case p == nil:
		if len(b.peers) >= maxPeers {
			return false
		}
		p = &peer{since: now}
		b.peers[a.Node] = p
		b.changed = now
	case p.Instance == a.Instance:
		if a.Seq <= p.Seq {
			return false // a copy, from another interface or replayed
		}
		if p.State != a.State {
			p.since = now
			b.changed = now
		}
	case p.prove && !named:
		// This is another process of a node that was recently proven to be alive. Most likely the
		// announcement is old. If the node was restarted, it will name this process once it has
		// heard it.
		return answer || b.state == Member && a.State != Member
	default:
		*p = peer{since: now}
		b.changed = now
	}
	p.Announcement, p.from, p.at = *a, from, now
	if named {
		p.fresh, p.prove = now, true
	}
	return answer || b.state != Seeking && a.State != Member
}

// double is another process with this node's id. Late announcements of this node's former process
// do not count.
type double struct {
	Seen
	seq   uint64
	since time.Duration
}

func (b *book) hearDouble(a *Announcement, from string, now time.Duration) {
	d := &b.double
	switch {
	case d.Instance != a.Instance:
		*d = double{Seen{Node: a.Node, Instance: a.Instance}, a.Seq, now}
	case a.Seq > d.seq:
		d.seq = a.Seq
		if now-d.since >= b.wait/2 {
			b.twin = from
		}
	}
}

// hearAlien records a node with this cluster's name that cannot be understood.
func (b *book) hearAlien(state State, from string, why error, now time.Duration) {
	if b.alien.any && b.alien.state == Member && state != Member && now-b.alien.at <= b.wait {
		return // a member is more important
	}
	b.alien = alien{at: now, any: true, state: state, from: from, why: why}
}

// expire forgets nodes that were not heard for long.
func (b *book) expire(now time.Duration) {
	for id, p := range b.peers {
		if now-p.at > b.ttl(p.State) {
			delete(b.peers, id)
			b.changed = now
		}
	}
	maps.DeleteFunc(b.processes, func(_ Seen, p *peer) bool { return now-p.at > b.ttl(Member) })
}

// view returns the seekers heard, including this node: the maxView lowest ids, sorted. Every view
// has the lowest id of all. Higher ones never found a cluster, so the nodes need not agree on them.
func (b *book) view() []Seen {
	list := []Seen{b.me()}
	for _, p := range b.peers {
		if p.State == Seeking && !p.JoinOnly {
			list = append(list, p.seen())
		}
	}
	return lowest(list)
}

func lowest(list []Seen) []Seen {
	slices.SortFunc(list, func(x, y Seen) int {
		return cmp.Or(cmp.Compare(x.Node, y.Node), cmp.Compare(x.Instance, y.Instance))
	})
	return list[:min(len(list), maxView)]
}

// compose returns the next announcement.
func (b *book) compose(now time.Duration) *Announcement {
	b.expire(now)
	b.seq++
	a := b.self
	a.State, a.Seq = b.state, b.seq
	if b.state == Seeking {
		a.View = b.view()
		if b.seenAt != "" || b.probed != "" {
			a.Expect = expectNever
		}
		if b.known && len(a.View) <= maxView-introductionViews {
			a.Introduces = b.introduce()
		}
		return &a
	}
	a.Cluster, a.CAHash, a.Mesh = b.cluster, b.caHash, b.mesh
	for _, p := range b.peers { // nodes that wait for a sign that this is not a replay
		if p.State != Member {
			a.View = append(a.View, p.seen())
		}
	}
	for process, p := range b.processes {
		if b.isStranger(&p.Announcement) {
			a.View = append(a.View, process)
		}
	}
	a.View = lowest(a.View)
	return &a
}

// introductionViews is how many entries of a view need the space of the longest address.
const introductionViews = 7

// introduce returns the address of another seeker, a different one in each announcement. Seekers that all list only
// the first node would otherwise never hear each other, and a bootstrap needs them to have the same view.
func (b *book) introduce() string {
	var seekers []string
	for _, p := range b.peers {
		if p.State == Seeking && p.prove && len(p.from) <= maxAddr {
			seekers = append(seekers, p.from)
		}
	}
	if len(seekers) < 2 {
		return ""
	}
	slices.Sort(seekers)
	return seekers[b.seq%uint64(len(seekers))]
}

// decision is the next step of a seeker. If found, members and err are empty, the seeker waits,
// and why gives the reason.
type decision struct {
	found   bool
	members []Announcement
	err     error
	why     string
}

// decide is called repeatedly while seeking. Once it has answered found, the node is Founding.
//
// No two nodes x < y that hear each other at least once in each wait can both found. Suppose that x
// founds at time t.
//
// If y was seeking in the wait before t, x heard y, and y's view was the same as x's. So y's view
// had x in it. Since then x has announced itself as seeking, founding or member. So y hears x in
// each wait. Its view never has y as the lowest id, and is never free of founders and members for a
// whole wait.
//
// If y was not seeking before t, y has to wait after t, and then hears x as founding or member.
//
// The other way round, y cannot found first, because x is in y's view and lower.
func (b *book) decide(now time.Duration) decision {
	b.expire(now)
	if b.twin != "" {
		return decision{err: fmt.Errorf("another process announces this node's id %s, from %s: was the data folder copied? "+
			"Give each node a folder of its own", b.self.Node, b.twin)}
	}
	switch members, conflict := b.members(); {
	case conflict != "":
		return decision{why: conflict}
	case len(members) == 0:
	case now-b.memberSince() < min(b.wait/6, 500*time.Millisecond):
		return decision{why: "a member was found; listening whether there is only one cluster"}
	default:
		return decision{members: members}
	}
	for _, p := range b.peers {
		if p.State == Founding {
			return decision{why: fmt.Sprintf("node %s (%s) is bootstrapping the cluster", p.Name, p.from)}
		}
	}
	view := b.view()
	expect, seekers := b.self.Expect, 1
	var witness wire.NodeID
	for _, p := range b.peers {
		if p.Expect == expectNever {
			witness = p.Node
		}
		if !p.JoinOnly {
			expect, seekers = max(expect, p.Expect), seekers+1
		}
	}
	alien := b.alien.any && now-b.alien.at <= b.wait
	left := b.changed + b.wait - now
	switch {
	case left > 0:
		return decision{why: fmt.Sprintf("listening; %d node(s) seek the cluster, this one included", seekers)}
	case alien && seekers == 1 && b.alien.state == Member:
		return decision{err: alienError(b.alien)}
	case alien && (seekers == 1 || b.known && b.alien.state == Member):
		return decision{why: alienError(b.alien).Error() + "; no node bootstraps the cluster until this is resolved"}
	case b.seenAt != "":
		return decision{why: fmt.Sprintf("this node has seen a member at %s, so it waits for that cluster and bootstraps no other", b.seenAt)}
	case b.probed != "":
		return decision{why: fmt.Sprintf("a node has answered at %s, so this one bootstraps no cluster. "+
			"If that node belongs to another cluster, stop it and restart this one", b.probed)}
	case witness != 0:
		return decision{why: fmt.Sprintf("node %s has seen the cluster, so no node bootstraps another: see its log", b.describe(witness))}
	case b.self.JoinOnly:
		return decision{why: "no member was found, and this node only joins (--founders)"}
	case b.unanswered:
		return decision{why: "not all nodes of --join have answered, and a silent one may have the cluster. To bootstrap it without them, give --bootstrap-expect"}
	case seekers < int(expect):
		return decision{why: fmt.Sprintf("%d of %d nodes are present; the cluster is bootstrapped when all are (--bootstrap-expect)", seekers, expect)}
	case !b.echoed || now-b.echo > b.wait:
		return decision{why: "this node does not receive its own announcements: does a firewall block UDP or multicast, or is the interface down?"}
	case view[0] != b.me():
		return decision{why: fmt.Sprintf("node %s has the lowest id and bootstraps the cluster", b.describe(view[0].Node))}
	}
	for _, p := range b.peers {
		if slices.Contains(view, p.seen()) && !slices.Equal(p.View, view) {
			return decision{why: fmt.Sprintf("node %s does not see the same nodes as this one; if this lasts, some nodes cannot reach each other: "+
				"bootstrap the cluster with --bootstrap and join it with --join", b.describe(p.Node))}
		}
	}
	b.state = Founding
	return decision{found: true}
}

// sighting returns the address of a node that shows that the cluster exists, or "".
func (b *book) sighting() string {
	for _, p := range b.peers {
		if p.State == Member && p.Dev == b.self.Dev {
			return p.Mesh
		}
	}
	if b.known && b.alien.state == Member {
		return b.alien.from
	}
	return ""
}

func (b *book) describe(id wire.NodeID) string {
	if p := b.peers[id]; p != nil {
		return fmt.Sprintf("%s (%s)", p.Name, p.from)
	}
	return id.String()
}

func alienError(a alien) error {
	if errors.Is(a.why, errVersion) {
		return fmt.Errorf("%s announces this cluster in another version of the protocol: install the same version everywhere", a.from)
	}
	return fmt.Errorf("%s announces a cluster of this name with another secret: check --secret, which must be the same on every node "+
		"(or choose another --cluster name for another cluster)", a.from)
}

func (b *book) become(cluster uint64, caHash [32]byte, mesh string) {
	b.state, b.cluster, b.caHash, b.mesh = Member, cluster, caHash, mesh
}
