package mesh

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"

	"imroute/mesh/lane"
	"imroute/mesh/wire"
)

// peer is another member.
type peer struct {
	// Fixed after construction.
	m      *Mesh
	id     wire.NodeID
	ctx    context.Context // ends with Drop or Close
	cancel context.CancelCauseFunc
	slots  [kinds]*slot
	calls  chan struct{} // calls of this peer that run here
	leases chan struct{} // the same for the calls that leases depend on, which no others may crowd out

	lanes     [MaxLanes]atomic.Pointer[lane.Session] // set under mu
	laneGroup lane.Group

	onDemand [kindsOnDemand]onDemand
	ownBytes onDemand // a second one of kindBytes: see Mesh.OpenOwnStream

	traffic traffic

	mu sync.Mutex
}

func newPeer(m *Mesh, id wire.NodeID) *peer {
	p := &peer{m: m, id: id, calls: make(chan struct{}, m.limits.maxCalls), traffic: traffic{live: make(map[*link]struct{})}}
	p.leases = make(chan struct{}, m.limits.maxCalls)
	p.ctx, p.cancel = context.WithCancelCause(m.ctx)
	for k := range kinds {
		p.slots[k] = &slot{p: p, kind: k, kick: make(chan struct{}, 1), changed: make(chan struct{})}
	}
	for k := range p.onDemand {
		p.onDemand[k].lock = make(chan struct{}, 1)
	}
	p.ownBytes.lock = make(chan struct{}, 1)
	return p
}

// end closes connections and lanes for good. It does not wait for the peer's goroutines, because
// the caller may be one of them.
func (p *peer) end(code quic.ApplicationErrorCode, reason string) {
	cause := ErrClosed
	if code == closeNotMember {
		cause = ErrNotMember
	}
	p.mu.Lock()
	p.cancel(cause) // lane makes no more lanes
	p.mu.Unlock()
	for _, s := range p.slots {
		s.end(code, reason)
	}
	for k := range p.lanes {
		if l := p.lanes[k].Load(); l != nil {
			_ = l.Close()
		}
	}
}

// lane returns a lane, and makes it if necessary. It returns nil after end.
func (p *peer) lane(k int) *lane.Session {
	if l := p.lanes[k].Load(); l != nil {
		return l
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if l := p.lanes[k].Load(); l != nil || p.ctx.Err() != nil {
		return l
	}
	cfg := p.m.laneConfig(p.id, k)
	cfg.Group = &p.laneGroup
	l, err := lane.New(cfg)
	if err != nil { // Open checked the settings
		p.m.log.Error("cannot make a lane", "peer", p.id, "lane", k, "err", err)
		return nil
	}
	p.lanes[k].Store(l)
	return l
}

func (m *Mesh) laneConfig(id wire.NodeID, k int) lane.Config {
	return lane.Config{Peer: id, Lane: k, Handler: m.lanes, MaxPayload: m.cfg.MaxPayload, Logger: m.log}
}

// PeerInfo describes a peer.
type PeerInfo struct {
	ID      wire.NodeID
	DataUp  bool         // there is a data connection
	Lanes   []lane.Stats // of all lanes so far, by lane number
	Traffic Traffic      // of all connections so far

	// Of the data connection. Lost packets may arrive late, so Lost may fall.
	RTT        time.Duration
	Sent, Lost uint64
}

// Peers lists the known peers by id.
func (m *Mesh) Peers() []PeerInfo {
	var infos []PeerInfo
	for id, p := range *m.peers.Load() {
		info := PeerInfo{ID: id, Traffic: p.traffic.now()}
		if l := p.slots[kindData].current(); l != nil {
			s := l.conn.ConnectionStats()
			info.DataUp, info.RTT, info.Sent, info.Lost = true, s.SmoothedRTT, s.PacketsSent, s.PacketsLost
		}
		for k := range p.lanes {
			if l := p.lanes[k].Load(); l != nil {
				info.Lanes = append(info.Lanes, l.Stats())
			}
		}
		infos = append(infos, info)
	}
	slices.SortFunc(infos, func(a, b PeerInfo) int { return cmp.Compare(a.ID, b.ID) })
	return infos
}

// Stuck lists the peers that have not taken the next message of some lane for longer than limit.
// The time counts from the first call that found the message. It also lists those that are reached
// only by a detour.
func (m *Mesh) Stuck(limit time.Duration) (ids []wire.NodeID) {
	for id, p := range *m.peers.Load() {
		if p.relay() != 0 {
			ids = append(ids, id)
		}
		for k := range p.lanes {
			if l := p.lanes[k].Load(); l != nil && l.Waiting() > limit {
				ids = append(ids, id)
			}
		}
	}
	return slices.Compact(ids)
}

// Connected reports whether both connections to a peer are up.
func (m *Mesh) Connected(id wire.NodeID) bool {
	p := m.peer(id)
	return p != nil && p.slots[kindRaft].current() != nil && p.slots[kindData].current() != nil
}

// Lanes is the number of lanes to each peer.
func (m *Mesh) Lanes() int { return m.cfg.Lanes }

// Lane returns lane number k to a member, 0 ≤ k < Lanes(). The lane survives its connections and
// ends with the membership. Lane returns nil for other nodes, for this node, and for a mesh that is
// not open.
func (m *Mesh) Lane(to wire.NodeID, k int) *lane.Session {
	if k < 0 || k >= m.cfg.Lanes {
		panic(fmt.Sprintf("mesh: lane %d of %d", k, m.cfg.Lanes))
	}
	p := m.member(to)
	if p == nil {
		return nil
	}
	return p.lane(k)
}

// Traffic counts the bytes of QUIC packets, repetitions included. UDP and IP headers do not count.
type Traffic struct {
	Sent, Received uint64
	packets        uint64 // received
}

func (t *Traffic) add(l *link) {
	s := l.conn.ConnectionStats()
	t.Sent += s.BytesSent
	t.Received += s.BytesReceived
	t.packets += s.PacketsReceived
}

// traffic adds up all connections with one peer.
type traffic struct {
	mu    sync.Mutex
	ended Traffic // of connections that have ended
	live  map[*link]struct{}
}

func (t *traffic) begin(l *link) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.live[l] = struct{}{}
}

func (t *traffic) end(l *link) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.live, l)
	t.ended.add(l)
}

func (t *traffic) now() Traffic {
	t.mu.Lock()
	defer t.mu.Unlock()
	sum := t.ended
	for l := range t.live {
		sum.add(l)
	}
	return sum
}

// packetsProcessed counts the packets that the connections with members have processed. The sum
// falls when a peer is dropped.
func (m *Mesh) packetsProcessed() (sum uint64) {
	for _, p := range *m.peers.Load() {
		sum += p.traffic.now().packets
	}
	return sum
}
