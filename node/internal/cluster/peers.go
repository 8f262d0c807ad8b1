package cluster

import (
	"cmp"
	"maps"
	"slices"
	"sync"

	"imroute/mesh/wire"
	"imroute/node/datadir"
	"imroute/raftfsm"
)

// Peers knows who is a member and where each member's mesh listens. The table decides. Until Raft
// has replayed the log, the list in the data folder stands in for it. An address at which a member
// has answered counts more than either, until the table has a new one.
type Peers struct {
	self  wire.NodeID
	dir   *datadir.Dir
	table *raftfsm.FSM

	mu       sync.Mutex
	kept     map[wire.NodeID]datadir.Member // as the data folder has it
	found    map[wire.NodeID]string         // addresses at which members have answered
	reported map[wire.NodeID]string         // addresses at which other members reach them
	current  wire.Boot                      // the start at which kept was last known to have only members
	final    bool                           // this node is no longer a member, and the list stays as it is
}

func newPeers(dir *datadir.Dir, table *raftfsm.FSM) (*Peers, error) {
	members, err := dir.Members()
	if err != nil {
		return nil, err
	}
	p := &Peers{
		self: dir.ID(), dir: dir, table: table, current: dir.LastBoot(),
		kept: map[wire.NodeID]datadir.Member{}, found: map[wire.NodeID]string{}, reported: map[wire.NodeID]string{},
	}
	for _, m := range members {
		p.kept[m.ID] = m
	}
	return p, nil
}

// Addr returns where a member's mesh listens. It returns false for a node that is no member.
func (p *Peers) Addr(id wire.NodeID) (addr string, member bool) {
	p.mu.Lock()
	found, kept := p.found[id], p.kept[id]
	p.mu.Unlock()
	if node, ok := p.table.Node(id); ok {
		addr, member = node.Addrs.Mesh, true
	} else if kept.ID != 0 && !p.table.Removed(id) {
		addr, member = kept.Mesh, true
	}
	if found != "" {
		addr = found
	}
	return addr, member
}

// keys returns the public side of a member's secrets, or zero for a node that is no member or has
// not told its keys yet.
func (p *Peers) keys(id wire.NodeID) wire.NodeKeys {
	if node, ok := p.table.Node(id); ok && node.Keys != (wire.NodeKeys{}) {
		return node.Keys
	}
	if p.table.Removed(id) {
		return wire.NodeKeys{}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.kept[id].Keys
}

// Boot returns the latest start of a member that this node has heard of.
func (p *Peers) Boot(id wire.NodeID) wire.Boot {
	node, _ := p.table.Node(id)
	p.mu.Lock()
	defer p.mu.Unlock()
	return max(node.Boot, p.kept[id].Boot)
}

// Found records where a member answered. An unknown node does not become a member by answering,
// whoever signed its certificate. Only a node that has lost its list of members believes the first
// one. See Member.connectFound for a node that stays without a leader.
func (p *Peers) Found(id wire.NodeID, addr string) {
	if _, member := p.Addr(id); member {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.found[id] = addr
	} else if len(p.Others()) == 0 {
		p.learn(datadir.Member{ID: id, Mesh: addr})
	}
}

// learn adds a member that another member knows.
func (p *Peers) learn(m datadir.Member) {
	if m.ID == p.self || p.table.Removed(m.ID) {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.found[m.ID] = m.Mesh
	if _, ok := p.kept[m.ID]; !ok {
		p.kept[m.ID] = m
	}
}

// Others lists every member but this node.
func (p *Peers) Others() []wire.NodeID {
	p.mu.Lock()
	defer p.mu.Unlock()
	ids := slices.Collect(maps.Keys(p.kept))
	return slices.DeleteFunc(ids, func(id wire.NodeID) bool { return id == p.self })
}

// known returns every other member that has an address.
func (p *Peers) known() (out []datadir.Member) {
	for _, id := range p.Others() {
		if addr, ok := p.Addr(id); ok && addr != "" {
			out = append(out, datadir.Member{ID: id, Mesh: addr, Keys: p.keys(id)})
		}
	}
	return out
}

// update writes the table's members down, and forgets those that were removed.
//
// The table forgets automatic removals after a while. But once it has a new start of this node, it has all that was
// agreed before, so a node that it lacks is no member.
func (p *Peers) update() error {
	nodes := p.table.Nodes()
	if len(nodes) == 0 {
		return nil // nothing was applied yet: the old list is better
	}
	now := map[wire.NodeID]datadir.Member{}
	for _, node := range nodes {
		now[node.ID] = datadir.Member{ID: node.ID, Name: node.Name, Mesh: node.Addrs.Mesh, Keys: p.keys(node.ID), Boot: node.Boot}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.final {
		return nil
	}
	boot := now[p.self].Boot
	caughtUp := boot > p.current
	p.current = max(p.current, boot)
	for id, m := range p.kept {
		if fresh, ok := now[id]; ok {
			fresh.Seen = m.Seen
			now[id] = fresh
		} else if !caughtUp && !p.table.Removed(id) {
			now[id] = m // this table has not applied its joining yet
		}
	}
	isGone := func(id wire.NodeID, _ string) bool { return now[id].ID == 0 }
	maps.DeleteFunc(p.found, isGone)
	maps.DeleteFunc(p.reported, isGone)
	if maps.Equal(now, p.kept) {
		return nil
	}
	for id, m := range now {
		if m.Mesh != p.kept[id].Mesh {
			delete(p.found, id) // the table has caught up
		}
	}
	p.kept = now
	return p.storeLocked()
}

// leave takes this node off the list for good. The next start sees that and ends at once, instead
// of looking for a cluster that does not answer.
func (p *Peers) leave() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.final = true
	delete(p.kept, p.self)
	return p.storeLocked()
}

func (p *Peers) storeLocked() error {
	return p.dir.SetMembers(slices.SortedFunc(maps.Values(p.kept), func(a, b datadir.Member) int { return cmp.Compare(a.ID, b.ID) }))
}
