package member

import (
	"context"
	"fmt"
	"net"
	"slices"
	"time"

	"imroute/mesh"
	"imroute/mesh/wire"
	"imroute/node/clock"
	"imroute/node/datadir"
	"imroute/node/discover"
	"imroute/raftfsm"
)

// connectPeers keeps the mesh in step with the table: it connects to new members and cuts off
// removed ones.
func (m *Member) connectPeers(ctx context.Context) {
	changes := m.Table.Subscribe(1024, raftfsm.NodeChanged, raftfsm.NodeRemoved)
	defer changes.Close()
	for {
		removed, err := m.self.Peers.update()
		if err != nil {
			m.Stop(fmt.Errorf("keeping the list of members: %w", err))
			return
		}
		for _, id := range removed {
			m.Mesh.Drop(id)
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

// lookForPeers finds members again whose addresses have changed. While no leader is known, it tries
// the --join addresses and those that are announced on the LAN.
func (m *Member) lookForPeers(ctx context.Context) {
	alone, disowned := 0, 0 // rounds in a row
	for clock.Sleep(ctx, max(2*m.self.Shared.Timings.Election, 200*time.Millisecond)) {
		if _, ok := m.Store.Leader(); ok {
			alone, disowned = 0, 0
			m.outdated.Store(false)
			continue
		}
		for _, addr := range m.placesToLook(ctx) {
			id, err := m.probe(ctx, addr, 0)
			if err != nil {
				m.log.Debug("no member of this cluster answers", "addr", addr, "err", err)
				continue
			}
			m.self.Peers.Found(id, addr)
			m.Mesh.Connect(id)
		}
		m.askWhere(ctx)
		if alone++; alone <= disownedRounds {
			continue
		}
		if disowned++; !m.isDisowned(ctx) {
			disowned = 0
		} else if disowned >= disownedRounds {
			m.Removed()
			return
		}
	}
}

func (m *Member) probe(ctx context.Context, addr string, want wire.NodeID) (wire.NodeID, error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	return mesh.Probe(ctx, m.self.cfg.ListenPacket, addr, want, m.self.Identity())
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
	own := m.Addrs().Mesh // --join may name all nodes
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
		if err := m.Quorum.Ask(ctx, id, wire.CallWhere, whereRequest{Mesh: m.Addrs().Mesh}, &reply); err != nil {
			m.log.Debug("a member does not say where the others are", "peer", id, "err", err)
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
