package cluster

import (
	"context"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
)

// A member that advertises a name may be at another IP address than DNS says, or DNS may be down. So nodes
// remember where they last saw such members, and tell each other.

// trackEvery is the time between two looks at the peers' addresses.
const trackEvery = 500 * time.Millisecond

// isName reports whether an address needs a name server.
func isName(addr string) bool {
	_, err := netip.ParseAddrPort(addr)
	return addr != "" && err != nil
}

// Alternatives returns where else than at Addr a member may be, the most likely place first.
func (p *Peers) Alternatives(id wire.NodeID) (addrs []string) {
	usual, _ := p.Addr(id)
	p.mu.Lock()
	defer p.mu.Unlock()
	kept := p.kept[id]
	if !isName(kept.Mesh) {
		return nil
	}
	for _, addr := range []string{p.reported[id], kept.Seen, kept.Mesh} {
		if addr != "" && addr != usual && !slices.Contains(addrs, addr) {
			addrs = append(addrs, addr)
		}
	}
	return addrs
}

// noteSeen stores the addresses of the connected members that advertise a name. It reports whether some such
// member is not connected.
func (p *Peers) noteSeen(direct map[wire.NodeID]string) (missing bool, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	changed := false
	for id, m := range p.kept {
		switch addr := direct[id]; {
		case id == p.self || !isName(m.Mesh):
		case addr == "":
			missing = true
		default:
			changed = changed || m.Seen != addr
			m.Seen = addr
			p.kept[id] = m
			delete(p.reported, id)
		}
	}
	if changed && !p.final {
		err = p.storeLocked()
	}
	return missing, err
}

// noteReported records where another member is connected to its peers.
func (p *Peers) noteReported(direct map[wire.NodeID]string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for id, addr := range direct {
		if isName(p.kept[id].Mesh) {
			p.reported[id] = addr
		}
	}
}

// directAddrs returns the addresses of the members to which this node has a direct connection.
func (m *Member) directAddrs() map[wire.NodeID]string {
	direct := map[wire.NodeID]string{}
	for _, id := range m.self.Peers.Others() {
		if addr := m.Mesh.DirectAddr(id); addr != "" {
			direct[id] = addr
		}
	}
	return direct
}

// trackAddresses remembers where the members are, and asks a connected one about those that are missing.
func (m *Member) trackAddresses(ctx context.Context) {
	for running := true; running; {
		running = clock.Tick(ctx, trackEvery) // the last look serves the next start
		missing, err := m.self.Peers.noteSeen(m.directAddrs())
		if err != nil {
			m.log.Warn("cannot store the addresses of the other nodes", "err", err)
		}
		if missing && running {
			m.askForAddresses(ctx)
		}
	}
}

func (m *Member) askForAddresses(ctx context.Context) {
	connected := slices.DeleteFunc(m.self.Peers.Others(), func(id wire.NodeID) bool { return !m.Mesh.Connected(id) })
	if len(connected) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	var reply whereReply
	q := whereRequest{Mesh: m.self.addr, Direct: true}
	if m.Quorum.Ask(ctx, connected[rand.IntN(len(connected))], wire.CallWhere, q, &reply) == nil {
		m.self.Peers.noteReported(reply.Direct)
	}
}
