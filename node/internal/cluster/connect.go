package cluster

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"imroute/mesh"
	"imroute/mesh/wire"
	"imroute/node/datadir"
	"imroute/node/internal/base/allnodes"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/cluster/discover"
	"imroute/raftfsm"
)

// connectPeers keeps the mesh in step with the table: it connects to new members and cuts off
// removed ones.
func (m *Member) connectPeers(ctx context.Context) {
	changes := m.Table.Subscribe(1024, raftfsm.NodeChanged, raftfsm.NodeRemoved)
	defer changes.Close()
	for {
		if err := m.self.Peers.update(); err != nil {
			m.stop(fmt.Errorf("keeping the list of members: %w", err))
			return
		}
		// A table that catches up may gain and lose a member between two rounds, so only the mesh knows all that it has contacted.
		for _, peer := range m.Mesh.Peers() {
			if _, member := m.self.Peers.Addr(peer.ID); !member {
				m.Mesh.Drop(peer.ID)
			}
		}
		for _, id := range m.self.Peers.Others() {
			m.Mesh.Connect(id)
		}
		if _, err := changes.Next(ctx); err != nil {
			return // ctx ended
		}
	}
}

const probeTimeout = 2 * time.Second

// disownedRounds is how many times in a row a majority must refuse this node before the node
// believes that it was removed. Members that have just started may be behind.
const disownedRounds = 3

// lookForPeers finds members again whose addresses have changed, or their successors. While no leader is known, it
// tries the --join addresses and those that are announced on the LAN. It also ends a node that was removed while
// it was away.
func (m *Member) lookForPeers(ctx context.Context) {
	alone, disowned := 0, 0 // rounds in a row
	for clock.Sleep(ctx, max(2*m.self.Shared.Timings.Election, 200*time.Millisecond)) {
		if _, ok := m.Store.Leader(); ok {
			alone, disowned = 0, 0
			m.outdated.Store(false)
			m.stranger.Store(nil)
			continue
		}
		alone++
		places := m.self.probeAll(ctx, atAny(m.placesToLook(ctx)), 0)
		m.connectFound(places, alone > disownedRounds)
		m.askWhere(ctx)
		if alone <= disownedRounds {
			continue
		}
		refused, known := m.isDisowned(ctx)
		proof, pending := m.inquire(ctx, slices.Concat(known, places))
		if disowned++; !refused || pending || proof != nil {
			disowned = 0
		}
		switch {
		case proof != nil && proof.Removed:
			m.endMembership(removalOf(proof.MayReturn))
			return
		case disowned >= disownedRounds:
			m.endMembership(removedSomehow)
			return
		}
	}
}

// connectFound connects to the members that have answered. With successors, that includes nodes that this one does
// not know. They have certificates of its CA, count it as a member, and are where its operator said to look.
func (m *Member) connectFound(answers []answer, successors bool) {
	for _, a := range answers {
		switch _, known := m.self.Peers.Addr(a.node); {
		case m.Lineage.Count() != 0 && a.standing.Lineage > m.Lineage.Count():
			m.self.laterLineage.Store(&stranger{addr: a.addr, at: clock.Now()})
			continue
		case a.err != nil:
			m.log.Debug("no member of this cluster answers", "addr", a.addr, "err", a.err)
			if a.refuses() {
				m.stranger.Store(&stranger{addr: a.addr, at: clock.Now(), refuses: true})
			}
			continue
		case !known && successors:
			m.self.Peers.learn(datadir.Member{ID: a.node, Mesh: a.addr})
		default:
			m.self.Peers.Found(a.node, a.addr)
		}
		m.Mesh.Connect(a.node)
	}
}

// answer is the result of a probe.
type answer struct {
	addr     string
	node     wire.NodeID
	standing mesh.Standing
	err      error
}

// refuses tells whether a node of this cluster does not count this one as a member.
func (a *answer) refuses() bool { return errors.Is(a.err, mesh.ErrNotMember) }

func (a *answer) hasOtherCA() bool {
	_, unknown := errors.AsType[x509.UnknownAuthorityError](a.err)
	return unknown
}

// atAny returns targets for probeAll at which any node may answer.
func atAny(addrs []string) (targets []datadir.Member) {
	for _, addr := range addrs {
		targets = append(targets, datadir.Member{Mesh: addr})
	}
	return targets
}

// probeAll probes members side by side, because those that are gone never answer. lineage is as in mesh.ProbeStanding.
func (s *Self) probeAll(ctx context.Context, targets []datadir.Member, lineage uint32) []answer {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	answers := make([]answer, len(targets))
	allnodes.Each(targets, func(i int, to datadir.Member) {
		a := &answers[i]
		a.addr = to.Mesh
		a.node, a.standing, a.err = mesh.ProbeStanding(ctx, s.cfg.ListenPacket, to.Mesh, to.ID, s.Identity(), lineage)
	})
	return answers
}

func (m *Member) placesToLook(ctx context.Context) []string {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	addrs, err := discover.Expand(ctx, net.DefaultResolver, m.self.cfg.Join)
	if err != nil {
		m.log.Debug("--join names", "err", err)
	}
	if agent := m.self.lan.agent; agent != nil {
		for _, p := range agent.Members() {
			if !m.Mesh.Connected(p.Node) {
				addrs = append(addrs, p.Mesh)
			}
		}
	}
	own := m.self.addr // --join may name all nodes
	return slices.DeleteFunc(addrs, func(addr string) bool { return addr == own })
}

// whereRequest tells where the asking node is.
type whereRequest struct {
	Mesh   string `cbor:"1,keyasint"`
	Direct bool   `cbor:"2,keyasint,omitempty"` // asks only for whereReply.Direct
}

type whereReply struct {
	Members []datadir.Member       `cbor:"2,keyasint"`           // that this node knows
	Direct  map[wire.NodeID]string `cbor:"3,keyasint,omitempty"` // see directAddrs
}

func (m *Member) handleWhere(_ context.Context, from wire.NodeID, q *whereRequest) (*whereReply, error) {
	if q.Direct {
		return &whereReply{Direct: m.directAddrs()}, nil
	}
	m.self.Peers.Found(from, q.Mesh)
	return &whereReply{Members: m.self.Peers.known()}, nil
}

// askWhere exchanges addresses with the connected members. When several members have moved at once,
// no two of them may know of each other.
func (m *Member) askWhere(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	for _, id := range m.self.Peers.Others() {
		if !m.Mesh.Connected(id) {
			continue
		}
		var reply whereReply
		if err := m.Quorum.Ask(ctx, id, wire.CallWhere, whereRequest{Mesh: m.self.addr}, &reply); err != nil {
			m.log.Debug("a member did not report where the others are", "peer", id, "err", err)
			continue
		}
		for _, other := range reply.Members {
			if !m.Mesh.Connected(other.ID) {
				m.self.Peers.learn(other)
				m.Mesh.Connect(other.ID)
			}
		}
	}
}
