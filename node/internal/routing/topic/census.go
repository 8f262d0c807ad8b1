package topic

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/work"
	"imroute/raftfsm"
)

// This file tells every node how many members a share or a service has on each of the others.
//
// The routing table says only which nodes have any, so that most joins need no agreement. Senders give
// those nodes turns in proportion to these counts. A count that is late or missing makes the parts less
// equal for a moment, and loses nothing. So counts go straight from node to node.

// censusReport is a wire.CallCensus. It has the topics with more than one member.
type censusReport struct {
	Incarnation wire.Incarnation `cbor:"1,keyasint"`
	Version     uint64           `cbor:"2,keyasint"`
	Topics      []count          `cbor:"3,keyasint,omitempty"` // in the order of their hashes
}

type count struct {
	Hash    uint64 `cbor:"1,keyasint"`
	Members uint32 `cbor:"2,keyasint"`
}

func byHash(c count, hash uint64) int { return cmp.Compare(c.Hash, hash) }

// maxTopics bounds a report. Further topics count as having one member.
const maxTopics = 50_000

// Counts has what the nodes have reported. Its methods are safe for concurrent use.
type Counts struct {
	// Peers lets each report delete those of nodes that have left. Handle and a Reporter require it.
	Peers Peers

	mu     sync.Mutex // for changes
	latest atomic.Pointer[map[wire.NodeID]*censusReport]
}

// Peers knows the members of the cluster; *cluster.Peers implements it.
type Peers interface {
	Addr(wire.NodeID) (addr string, member bool)
}

// Members returns how many members a topic has on a node that holds it: at least one.
func (c *Counts) Members(t wire.Topic, node wire.NodeID, inc wire.Incarnation) int {
	if all := c.latest.Load(); all != nil {
		if r := (*all)[node]; r != nil && r.Incarnation == inc && len(r.Topics) > 0 {
			if i, found := slices.BinarySearchFunc(r.Topics, t.HashID(), byHash); found {
				return max(int(r.Topics[i].Members), 1)
			}
		}
	}
	return 1
}

// Handle answers a wire.CallCensus.
func (c *Counts) Handle(_ context.Context, from wire.NodeID, request []byte) ([]byte, error) {
	r := &censusReport{}
	if err := wire.UnmarshalLong(request, r); err != nil {
		return nil, wire.Errorf(wire.BadRequest, "request: %v", err)
	}
	c.note(from, r)
	return wire.Marshal(struct{}{})
}

func (c *Counts) note(from wire.NodeID, r *censusReport) {
	c.mu.Lock()
	defer c.mu.Unlock()
	next := map[wire.NodeID]*censusReport{}
	if all := c.latest.Load(); all != nil {
		maps.Copy(next, *all)
	}
	if old := next[from]; old != nil && old.Incarnation == r.Incarnation && old.Version > r.Version {
		return
	}
	maps.DeleteFunc(next, func(id wire.NodeID, _ *censusReport) bool {
		_, member := c.Peers.Addr(id)
		return !member
	})
	next[from] = r
	c.latest.Store(&next)
}

// ReporterConfig is what a Reporter works with. Every field is required.
type ReporterConfig struct {
	Self        wire.NodeID
	Incarnation wire.Incarnation
	Counts      *Counts // of this node
	Table       Table
	Quorum      Quorum
}

// Reporter counts the members of one incarnation. Its methods are safe for concurrent use.
type Reporter struct {
	cfg  ReporterConfig
	wake chan struct{}

	mu      sync.Mutex
	members map[uint64]uint32
	version uint64 // 0: no topic has had two members
	peers   map[raftfsm.Holder]*censusPeer
}

// censusPeer is an incarnation of another node.
type censusPeer struct {
	has  uint64 // the version
	busy bool   // a call is on its way
}

// NewReporter returns a Reporter whose Run must run, too.
func NewReporter(cfg ReporterConfig) *Reporter {
	return &Reporter{cfg: cfg, wake: make(chan struct{}, 1), members: map[uint64]uint32{}}
}

// Count notes that a topic has gained or lost a member. It does not block.
func (r *Reporter) Count(t wire.Topic, change int) {
	if t.Kind != wire.TopicShare && t.Kind != wire.TopicService {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	id := t.HashID()
	before := int(r.members[id])
	if r.members[id] = uint32(before + change); before+change == 0 {
		delete(r.members, id)
	}
	if max(before, before+change) > 1 {
		r.version++
		work.Wake(r.wake)
	}
}

const (
	// lookAgain is how soon a new node gets the report, and one that has not answered.
	lookAgain = time.Second
	// A pause follows each round, so that many changes share the next one. It grows with the report.
	leastPause    = 2 * time.Millisecond
	pausePerCount = 5 * time.Microsecond
)

// Run keeps all nodes informed until ctx ends.
func (r *Reporter) Run(ctx context.Context) {
	var calls sync.WaitGroup
	defer calls.Wait()
	var latest *censusReport
	var again <-chan time.Time // a node without any report needs no timer
	for {
		select {
		case <-r.wake:
		case <-again:
		case <-ctx.Done():
			return
		}
		latest = r.renew(latest)
		sent, behind := latest, r.behind(latest.Version)
		for node, p := range behind {
			calls.Go(func() { r.send(ctx, node, p, sent) })
		}
		clock.Sleep(ctx, leastPause+time.Duration((1+len(behind))*len(latest.Topics))*pausePerCount)
		again = time.After(lookAgain)
	}
}

// renew returns the present report, which may be the old one.
func (r *Reporter) renew(old *censusReport) *censusReport {
	r.mu.Lock()
	defer r.mu.Unlock()
	if old != nil && old.Version == r.version {
		return old
	}
	fresh := &censusReport{Incarnation: r.cfg.Incarnation, Version: r.version}
	for id, n := range r.members {
		if n > 1 && len(fresh.Topics) < maxTopics {
			fresh.Topics = append(fresh.Topics, count{id, n})
		}
	}
	slices.SortFunc(fresh.Topics, func(x, y count) int { return byHash(x, y.Hash) })
	r.cfg.Counts.note(r.cfg.Self, fresh)
	return fresh
}

// behind returns the idle peers that lack a version, and marks them as busy.
func (r *Reporter) behind(version uint64) map[wire.NodeID]*censusPeer {
	nodes := r.cfg.Table.Nodes()
	r.mu.Lock()
	defer r.mu.Unlock()
	up, behind := map[raftfsm.Holder]*censusPeer{}, map[wire.NodeID]*censusPeer{}
	for _, node := range nodes {
		if node.ID == r.cfg.Self || node.State == raftfsm.Down {
			continue
		}
		h := raftfsm.Holder{Node: node.ID, Incarnation: node.Incarnation}
		p := r.peers[h]
		if p == nil {
			p = &censusPeer{}
		}
		if up[h] = p; !p.busy && p.has < version {
			p.busy, behind[node.ID] = true, p
		}
	}
	r.peers = up
	return behind
}

// callWait bounds the time in which a silent node gets no newer report.
const callWait = 2 * time.Second

func (r *Reporter) send(ctx context.Context, to wire.NodeID, p *censusPeer, sent *censusReport) {
	ctx, cancel := context.WithTimeout(ctx, callWait)
	defer cancel()
	err := r.cfg.Quorum.Ask(ctx, to, wire.CallCensus, sent, &struct{}{})
	r.mu.Lock()
	defer r.mu.Unlock()
	if p.busy = false; err != nil {
		return
	}
	if p.has = sent.Version; p.has < r.version {
		work.Wake(r.wake)
	}
}
