package cluster

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/allnodes"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/nostore"
	"imroute/node/internal/store"
	"imroute/node/internal/store/coordinator"
	"imroute/raftfsm"
)

// This file collects the facts from which spare.go decides.

const (
	catchUpWait = time.Second           // a voter may take this long to receive what was committed, and still count
	surveyWait  = 2 * time.Second       // for the answers of other nodes
	poll        = 50 * time.Millisecond // between two checks of a change that takes effect elsewhere
)

// Loads is the leader's last report about every node.
type Loads struct {
	ByNode map[wire.NodeID]wire.NodeLoad
	At     time.Duration // by clock.Now
}

// Loads returns an empty report until the first one has arrived. The caller must not change it.
func (m *Member) Loads() *Loads { return m.loads.Load() }

// SetLoads keeps the leader's report.
func (m *Member) SetLoads(loads []wire.NodeLoad) {
	r := &Loads{make(map[wire.NodeID]wire.NodeLoad, len(loads)), clock.Now()}
	for _, v := range loads {
		r.ByNode[v.Node] = v
	}
	m.loads.Store(r)
}

// voters are those of the latest Raft configuration that this node has.
func (m *Member) voters() []wire.NodeID {
	voters, _ := m.Store.Voters() // none after an error
	return voters
}

func (m *Member) upNodes() []raftfsm.Node {
	return slices.DeleteFunc(m.Table.Nodes(), func(n raftfsm.Node) bool { return n.State == raftfsm.Down })
}

// backlog is the result of raftgroup.Store.Backlog.
type backlog = map[wire.NodeID]uint64

// replication is a node's answer to wire.CallReplication.
type replication struct {
	Table    backlog       `cbor:"1,keyasint,omitempty"` // only from the leader
	Store    backlog       `cbor:"2,keyasint,omitempty"` // only from the writer
	Indirect []wire.NodeID `cbor:"3,keyasint,omitempty"` // peers without a working direct connection to the node
	Starting bool          `cbor:"4,keyasint,omitempty"` // see rollout
	Disk     string        `cbor:"5,keyasint,omitempty"` // see Member.DiskFault
	Damage   string        `cbor:"6,keyasint,omitempty"` // see Member.Damage
	Changing bool          `cbor:"7,keyasint,omitempty"` // the members in Store may not be committed

	Spares backlog `cbor:"150,keyasint,omitempty"` // like Store, for the copies without a vote
}

func (m *Member) replication(ctx context.Context, _ wire.NodeID, _ *struct{}) (*replication, error) {
	ctx, cancel := context.WithTimeout(ctx, catchUpWait)
	defer cancel()
	r := &replication{}
	var wg sync.WaitGroup
	wg.Go(func() { r.Store = m.Coordinator.Backlog(ctx) })
	wg.Go(func() {
		ctx, cancel := context.WithTimeout(ctx, catchUpWait/2) // a voter that stops waits for several surveys
		defer cancel()
		r.Spares = m.Coordinator.SpareBacklog(ctx)
	})
	r.Table = m.Store.Backlog(ctx)
	wg.Wait()
	r.Changing = r.Store != nil && m.Coordinator.Status().Changing
	r.Indirect = slices.DeleteFunc(m.voters(), func(id wire.NodeID) bool { return id == m.self.ID || m.Mesh.DirectAddr(id) != "" })
	r.Indirect = append(r.Indirect, m.Mesh.Stuck(m.self.Shared.Timings.Lease)...)
	r.Starting = m.rollout.obstacle() != ""
	r.Disk, r.Damage = m.DiskFault(), m.Damage()
	return r, nil
}

// Survey is what the nodes report at about one moment.
type Survey struct {
	voters  []wire.NodeID
	up      []raftfsm.Node // the nodes that are not down
	name    func(wire.NodeID) string
	loads   map[wire.NodeID]wire.NodeLoad
	able    []wire.NodeID // the voters that were built with the store
	answers map[wire.NodeID]replication
	table   backlog // nil: unknown
	store   backlog // likewise
	spares  backlog // of the copies without a vote
	copies  []coordinator.Copy
	onNodes bool // the store exists, and is no database

	founders []wire.NodeID // of the store
	changing bool          // see replication.Changing
}

// newSurvey returns what this node knows without asking.
func (m *Member) newSurvey() *Survey {
	s := &Survey{voters: m.voters(), up: m.upNodes(), name: m.Table.NameOf, answers: map[wire.NodeID]replication{}}
	s.able, s.loads = nostore.Able(m.Table, s.voters), m.Loads().ByNode
	s.founders = m.Table.Settings().History
	return s
}

// Survey asks the nodes, which may take two seconds.
func (m *Member) Survey(ctx context.Context) *Survey {
	s := m.newSurvey()
	asked := slices.DeleteFunc(slices.Clone(s.up), func(n raftfsm.Node) bool { return n.ID != m.self.ID && !m.Mesh.Connected(n.ID) })
	var wg sync.WaitGroup
	wg.Go(func() { s.copies = m.Coordinator.Nodes(ctx) })
	asking, cancel := context.WithTimeout(ctx, surveyWait)
	defer cancel()
	replies, errs := allnodes.Call[replication](asking, m.Quorum.Ask, asked, wire.CallReplication, struct{}{})
	wg.Wait()
	s.onNodes = len(s.copies) > 0 && len(s.founders) > 0
	for i, r := range replies {
		if errs[i] == nil {
			s.answers[asked[i].ID] = r
		}
		if r.Table != nil {
			s.table = r.Table
		}
		if r.Store != nil {
			s.store, s.spares, s.changing = r.Store, r.Spares, r.Changing
		}
	}
	return s
}

// Copies returns each node's part in the store. It is empty if no message was ever stored.
func (s *Survey) Copies() []coordinator.Copy { return s.copies }

func (s *Survey) copyOf(id wire.NodeID) coordinator.Copy {
	if i := slices.IndexFunc(s.copies, func(c coordinator.Copy) bool { return c.Node.ID == id }); i >= 0 {
		return s.copies[i]
	}
	return coordinator.Copy{}
}

func (s *Survey) lacksWriter() bool {
	return s.onNodes && !slices.ContainsFunc(s.copies, func(c coordinator.Copy) bool { return c.Writes })
}

func (s *Survey) isUp(id wire.NodeID) bool {
	return slices.ContainsFunc(s.up, func(n raftfsm.Node) bool { return n.ID == id })
}

// holders returns the nodes that vote in the store, or will once their copies are filled.
func (s *Survey) holders() []wire.NodeID {
	all := slices.AppendSeq(slices.Clone(s.able), maps.Keys(s.store))
	for _, c := range s.copies {
		if c.Votes && s.store == nil {
			all = append(all, c.Node.ID)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// nodeFault returns why a node cannot work together with others, or "". A detour does not count as a
// connection, because its relay may be the next to fail.
func (s *Survey) nodeFault(id wire.NodeID, others []wire.NodeID) string {
	answer, answered := s.answers[id]
	if !answered {
		return "it does not answer"
	}
	for _, other := range others {
		if slices.Contains(answer.Indirect, other) || slices.Contains(s.answers[other].Indirect, id) {
			return "it has no working direct connection to node " + s.name(other)
		}
	}
	return answer.Disk
}

func (s *Survey) tableLag(id wire.NodeID) string {
	if s.table[id] > 0 {
		return fmt.Sprintf("its routing table lags behind (log entries: %d)", s.table[id])
	}
	return ""
}

func (s *Survey) storeLag(id wire.NodeID) string {
	switch c := s.copyOf(id); {
	case s.store[id] > 0:
		return fmt.Sprintf("its replica of the store lags behind (log entries: %d)", s.store[id])
	case c.Behind > lagging, s.store == nil && c.Behind > catchUpWait && !s.lacksWriter(): // the writer has not reported its backlog
		return fmt.Sprintf("its replica of the store lags behind (changes: %d)", c.Lag)
	}
	return ""
}

func (s *Survey) startFault(id wire.NodeID) string { return s.answers[id].Damage }

func (s *Survey) keyFault(id wire.NodeID) string {
	if s.loads[id].Keyless {
		return "it lacks the key of the CA"
	}
	return ""
}

// storeFault returns why a node cannot use the database or its copy, or "".
func (s *Survey) storeFault(id wire.NodeID) string {
	switch c := s.copyOf(id); {
	case c.Err != nil:
		return "it does not answer"
	case c.Problem != "": // first, because a copy that is closed for its disk is also Damaged
		return c.Problem
	case c.Damaged:
		return "its replica of the store is damaged"
	case !c.Copy:
		return "it has not opened the store"
	}
	return ""
}

// copyFault returns why a node's copy does not count, or "". One that is being filled counts for a node that
// leaves, because that node keeps its own copy until then. A full copy has a Problem if the others store
// without it. Otherwise it counts: nothing is stored anyway, and restarts with a higher limit must be possible.
func (s *Survey) copyFault(id wire.NodeID, l loss) string {
	c := s.copyOf(id)
	_, listed := s.store[id]
	switch why := s.storeFault(id); {
	case why != "":
		return why
	case c.Transfer.ShortBy > 0:
		return "it lacks the disk space for a replica of the store"
	case c.Votes && l == closesCopy: // one that lags catches up before the next commit
		return ""
	case c.Votes && (listed || s.store == nil):
		return s.storeLag(id)
	case l == leaves:
		return ""
	}
	return "its replica of the store is being filled"
}

// isSpare tells whether a node has a copy without a vote in either group, or is meant to have one.
func (s *Survey) isSpare(c coordinator.Copy) bool {
	_, votes := s.store[c.Node.ID]
	return s.onNodes && (c.Node.Spare || c.Copy) && !slices.Contains(s.voters, c.Node.ID) && !votes && (s.store != nil || !c.Votes)
}

// spareFault returns why the copy of a node without a vote could not take over at once, or "".
func (s *Survey) spareFault(id wire.NodeID) string {
	c := s.copyOf(id)
	lacks, listed := s.spares[id]
	switch why := cmp.Or(s.nodeFault(id, nil), s.storeFault(id)); {
	case why != "":
		return why
	case c.Transfer != store.Transfer{}:
		return "it " + describeTransfer(transferTo(c, s.copies))
	case !listed:
		return "no writer has reported on its replica"
	case lacks > 0:
		return fmt.Sprintf("its replica lags behind (log entries: %d)", lacks)
	}
	return ""
}
