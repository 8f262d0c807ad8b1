package ops

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/keep"
	"imroute/raftfsm"
)

// This file finds out which voters could really take over, in the Raft groups of the table and of the store.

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
}

func (o *Ops) replication(ctx context.Context, _ wire.NodeID, _ *nothing) (*replication, error) {
	ctx, cancel := context.WithTimeout(ctx, catchUpWait)
	defer cancel()
	r := &replication{}
	var wg sync.WaitGroup
	wg.Go(func() { r.Store = o.Keeper.Backlog(ctx) })
	r.Table = o.Store.Backlog(ctx)
	wg.Wait()
	r.Indirect = slices.DeleteFunc(o.voters(), func(id wire.NodeID) bool { return id == o.Self || o.Mesh.DirectAddr(id) != "" })
	r.Indirect = append(r.Indirect, o.Mesh.Stuck(o.Timings.Lease)...)
	r.Starting = o.rollout.obstacle() != ""
	return r, nil
}

// survey is what the voters report at about one moment.
type survey struct {
	voters  []wire.NodeID
	up      []raftfsm.Node              // the voters that are not down
	answers map[wire.NodeID]replication // empty for a node of an earlier release
	table   backlog                     // nil: unknown
	store   backlog                     // likewise
	copies  []keep.Copy
	onNodes bool // the store exists, and is no database
}

func (o *Ops) survey(ctx context.Context) *survey {
	s := &survey{voters: o.voters(), answers: map[wire.NodeID]replication{}}
	s.up = slices.DeleteFunc(o.upNodes(), func(n raftfsm.Node) bool { return !slices.Contains(s.voters, n.ID) })
	asked := slices.DeleteFunc(slices.Clone(s.up), func(n raftfsm.Node) bool { return n.ID != o.Self && !o.Mesh.Connected(n.ID) })
	var wg sync.WaitGroup
	wg.Go(func() { s.copies = o.Keeper.Nodes(ctx) })
	replies, errs := askAll[replication](ctx, o, asked, wire.CallReplication, nothing{})
	wg.Wait()
	s.onNodes = len(s.copies) > 0 && len(o.Table.Settings().History) > 0
	for i, r := range replies {
		if errs[i] == nil || wire.ErrorOf(errs[i], wire.Unavailable).Code == wire.Refused {
			s.answers[asked[i].ID] = r
		}
		if r.Table != nil {
			s.table = r.Table
		}
		if r.Store != nil {
			s.store = r.Store
		}
	}
	return s
}

func (s *survey) copyOf(id wire.NodeID) keep.Copy {
	if i := slices.IndexFunc(s.copies, func(c keep.Copy) bool { return c.Node.ID == id }); i >= 0 {
		return s.copies[i]
	}
	return keep.Copy{}
}

func (s *survey) lacksWriter() bool {
	return s.onNodes && !slices.ContainsFunc(s.copies, func(c keep.Copy) bool { return c.Writes })
}

// lag describes what a voter lacks, or is empty.
func (s *survey) lag(id wire.NodeID) string {
	switch {
	case s.table[id] > 0:
		return fmt.Sprintf("its routing table lags behind (log entries: %d)", s.table[id])
	case s.store[id] > 0:
		return fmt.Sprintf("its copy of the store lags behind (log entries: %d)", s.store[id])
	}
	return ""
}

// standbys returns the voters that answer, have caught up and reach each other directly. It explains why each
// other voter that is up is not among them. A detour does not count, because its relay may be the next to fail.
func (s *survey) standbys() (fit []raftfsm.Node, problems []string) {
	for _, node := range s.up {
		answer, answered := s.answers[node.ID]
		apart := slices.IndexFunc(fit, func(other raftfsm.Node) bool {
			return slices.Contains(answer.Indirect, other.ID) || slices.Contains(s.answers[other.ID].Indirect, node.ID)
		})
		why := s.lag(node.ID)
		switch {
		case !answered:
			why = "it does not answer"
		case apart >= 0:
			why = "it has no working direct connection to node " + fit[apart].Name
		case why == "":
			fit = append(fit, node)
			continue
		}
		problems = append(problems, fmt.Sprintf("node %s could not take over: %s", node.Name, why))
	}
	return fit, problems
}

// mayFail returns how many of the standbys both groups can lose.
func (s *survey) mayFail(standbys []raftfsm.Node) uint32 {
	spare := func(fit, voters int) uint32 { return uint32(max(fit-(voters/2+1), 0)) }
	inTable := spare(len(standbys), len(s.voters))
	switch {
	case !s.onNodes:
		return inTable
	case s.lacksWriter():
		return 0
	}
	voters := s.voters // the store's voters follow those of the table
	if s.store != nil {
		voters = slices.Collect(maps.Keys(s.store))
	}
	sound := 0
	for _, node := range standbys {
		c := s.copyOf(node.ID)
		if slices.Contains(voters, node.ID) && c.Votes && !c.Damaged && c.Problem == "" && c.Behind <= lagging {
			sound++
		}
	}
	return min(inTable, spare(sound, len(voters)))
}

// checkRedundancy lowers st.MayFail to what the survey supports.
func checkRedundancy(f *findings, st *admin.ClusterStatus, s *survey) {
	standbys, problems := s.standbys()
	st.MayFail = min(st.MayFail, s.mayFail(standbys))
	for _, problem := range problems {
		problem += ". If this continues, check its network and its disk"
		// A silent node is usually down once its lease ends. Scripts wait for "degraded" to learn of that.
		if len(s.answers) < len(s.up) {
			st.Hints = append(st.Hints, problem)
		} else {
			f.add(admin.HealthDegraded, "%s", problem)
		}
	}
}
