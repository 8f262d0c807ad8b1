package api

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/nostore"
	"imroute/node/internal/store"
	"imroute/node/internal/store/coordinator"
	"imroute/raftfsm"
)

// This file collects the facts from which spare.go decides.

// catchUpWait is how long a voter may take to receive what was committed, and still count.
const catchUpWait = time.Second

// backlog is the result of store.Store.Backlog.
type backlog = map[wire.NodeID]uint64

// replication is a node's answer to wire.CallReplication.
type replication struct {
	Table    backlog       `cbor:"1,keyasint,omitempty"` // only from the leader
	Store    backlog       `cbor:"2,keyasint,omitempty"` // only from the writer
	Indirect []wire.NodeID `cbor:"3,keyasint,omitempty"` // peers without a working direct connection to the node
	Starting bool          `cbor:"4,keyasint,omitempty"` // see rollout
	Disk     string        `cbor:"5,keyasint,omitempty"` // see cluster.Member.DiskFault
	Damage   string        `cbor:"6,keyasint,omitempty"` // see cluster.Member.Damage
	Changing bool          `cbor:"7,keyasint,omitempty"` // the members in Store may not be committed

	Spares backlog `cbor:"150,keyasint,omitempty"` // like Store, for the copies without a vote
}

func (o *Ops) replication(ctx context.Context, _ wire.NodeID, _ *nothing) (*replication, error) {
	ctx, cancel := context.WithTimeout(ctx, catchUpWait)
	defer cancel()
	r := &replication{}
	var wg sync.WaitGroup
	wg.Go(func() { r.Store = o.Coordinator.Backlog(ctx) })
	wg.Go(func() {
		ctx, cancel := context.WithTimeout(ctx, catchUpWait/2) // a voter that stops waits for several surveys
		defer cancel()
		r.Spares = o.Coordinator.SpareBacklog(ctx)
	})
	r.Table = o.Store.Backlog(ctx)
	wg.Wait()
	r.Changing = r.Store != nil && o.Coordinator.Status().Changing
	r.Indirect = slices.DeleteFunc(o.voters(), func(id wire.NodeID) bool { return id == o.Self || o.Mesh.DirectAddr(id) != "" })
	r.Indirect = append(r.Indirect, o.Mesh.Stuck(o.Timings.Lease)...)
	r.Starting = o.rollout.obstacle() != ""
	r.Disk, r.Damage = o.Member.DiskFault(), o.Member.Damage()
	return r, nil
}

// survey is what the nodes report at about one moment.
type survey struct {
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
func (o *Ops) newSurvey() *survey {
	s := &survey{voters: o.voters(), up: o.upNodes(), name: o.Table.NameOf, answers: map[wire.NodeID]replication{}}
	s.able, s.loads = nostore.Able(o.Table, s.voters), o.heard.Load().loads
	s.founders = o.Table.Settings().History
	return s
}

func (o *Ops) survey(ctx context.Context) *survey {
	s := o.newSurvey()
	asked := slices.DeleteFunc(slices.Clone(s.up), func(n raftfsm.Node) bool { return n.ID != o.Self && !o.Mesh.Connected(n.ID) })
	var wg sync.WaitGroup
	wg.Go(func() { s.copies = o.Coordinator.Nodes(ctx) })
	replies, errs := askAll[replication](ctx, o, asked, wire.CallReplication, nothing{})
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

func (s *survey) copyOf(id wire.NodeID) coordinator.Copy {
	if i := slices.IndexFunc(s.copies, func(c coordinator.Copy) bool { return c.Node.ID == id }); i >= 0 {
		return s.copies[i]
	}
	return coordinator.Copy{}
}

func (s *survey) lacksWriter() bool {
	return s.onNodes && !slices.ContainsFunc(s.copies, func(c coordinator.Copy) bool { return c.Writes })
}

func (s *survey) isUp(id wire.NodeID) bool {
	return slices.ContainsFunc(s.up, func(n raftfsm.Node) bool { return n.ID == id })
}

// holders returns the nodes that vote in the store, or will once their copies are filled.
func (s *survey) holders() []wire.NodeID {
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
func (s *survey) nodeFault(id wire.NodeID, others []wire.NodeID) string {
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

func (s *survey) tableLag(id wire.NodeID) string {
	if s.table[id] > 0 {
		return fmt.Sprintf("its routing table lags behind (log entries: %d)", s.table[id])
	}
	return ""
}

func (s *survey) storeLag(id wire.NodeID) string {
	switch c := s.copyOf(id); {
	case s.store[id] > 0:
		return fmt.Sprintf("its copy of the store lags behind (log entries: %d)", s.store[id])
	case c.Behind > lagging, s.store == nil && c.Behind > catchUpWait && !s.lacksWriter(): // the writer has not reported its backlog
		return fmt.Sprintf("its copy of the store lags behind (changes: %d)", c.Lag)
	}
	return ""
}

func (s *survey) startFault(id wire.NodeID) string { return s.answers[id].Damage }

func (s *survey) keyFault(id wire.NodeID) string {
	if s.loads[id].Keyless {
		return "it lacks the key of the CA"
	}
	return ""
}

// storeFault returns why a node cannot use the database or its copy, or "".
func (s *survey) storeFault(id wire.NodeID) string {
	switch c := s.copyOf(id); {
	case c.Err != nil:
		return "it does not answer"
	case c.Problem != "": // first, because a copy that is closed for its disk is also Damaged
		return c.Problem
	case c.Damaged:
		return "its copy of the store is damaged"
	case !c.Copy:
		return "it has not opened the store"
	}
	return ""
}

// copyFault returns why a node's copy does not count, or "". One that is being filled counts for a node that
// leaves, because that node keeps its own copy until then. A full copy has a Problem if the others store
// without it. Otherwise it counts: nothing is stored anyway, and restarts with a higher limit must be possible.
func (s *survey) copyFault(id wire.NodeID, l loss) string {
	c := s.copyOf(id)
	_, listed := s.store[id]
	switch why := s.storeFault(id); {
	case why != "":
		return why
	case c.Transfer.ShortBy > 0:
		return "it lacks the disk space for a copy of the store"
	case c.Votes && l == closesCopy: // one that lags catches up before the next commit
		return ""
	case c.Votes && (listed || s.store == nil):
		return s.storeLag(id)
	case l == leaves:
		return ""
	}
	return "its copy of the store is being filled"
}

// isSpare tells whether a node has a copy without a vote in either group, or is meant to have one.
func (s *survey) isSpare(c coordinator.Copy) bool {
	_, votes := s.store[c.Node.ID]
	return s.onNodes && (c.Node.Spare || c.Copy) && !slices.Contains(s.voters, c.Node.ID) && !votes && (s.store != nil || !c.Votes)
}

// spareFault returns why the copy of a node without a vote could not take over at once, or "".
func (s *survey) spareFault(id wire.NodeID) string {
	c := s.copyOf(id)
	lacks, listed := s.spares[id]
	switch why := cmp.Or(s.nodeFault(id, nil), s.storeFault(id)); {
	case why != "":
		return why
	case c.Transfer != store.Transfer{}:
		return "it " + describeTransfer(transferTo(c, s.copies))
	case !listed:
		return "no writer has reported on its copy"
	case lacks > 0:
		return fmt.Sprintf("its copy lags behind (log entries: %d)", lacks)
	}
	return ""
}

// checkRedundancy sets st.MayFail, and names the voters that could not take over. checkStore has the
// other faults of copies.
func checkRedundancy(f *findings, st *admin.ClusterStatus, s *survey) {
	st.MayFail = s.mayFail()
	lag := func(id wire.NodeID) string {
		if s.store[id] == 0 {
			return s.tableLag(id)
		}
		return cmp.Or(s.tableLag(id), s.storeLag(id))
	}
	_, problems := s.margin(need{members: s.voters, fault: lag}, stops)
	silent := slices.ContainsFunc(s.voters, func(id wire.NodeID) bool {
		_, answered := s.answers[id]
		return s.isUp(id) && !answered
	})
	for _, problem := range problems {
		problem += ". If this continues, check its network and its disk"
		// A silent node is usually down once its lease ends. Scripts wait for "degraded" to learn of that.
		if silent {
			st.Hints = append(st.Hints, problem)
		} else {
			f.add(admin.HealthDegraded, "%s", problem)
		}
	}
}
