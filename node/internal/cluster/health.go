package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/nostore"
	"imroute/node/internal/store"
	"imroute/node/internal/store/coordinator"
	"imroute/raftfsm"
)

// This file describes a survey for operators.

// problems degrade the cluster's health.
type problems []string

func (f *problems) add(format string, args ...any) { *f = append(*f, fmt.Sprintf(format, args...)) }

// Check returns the problems of the copies and the voters, and adds hints to st. With a quorum, it also sets what
// may fail.
func (s *Survey) Check(st *admin.ClusterStatus, nodes []raftfsm.Node, quorum bool) []string {
	var f problems
	checkStore(&f, s)
	noteDamage(st, s.copies)
	checkSpares(&f, st, s)
	if quorum {
		checkRedundancy(&f, st, s)
		checkZones(st, s, nodes)
	}
	return f
}

// StoreStatus describes each node's part in the store.
func (s *Survey) StoreStatus() (out admin.StoreStatus) {
	for _, c := range s.copies {
		n := admin.StoreNode{
			Name: c.Node.Name, Copy: c.Copy, Changes: c.Changes, Lag: c.Lag, BehindMS: uint32(c.Behind.Milliseconds()),
			Bytes: c.Bytes, FsyncP99US: uint32(c.Fsync.Microseconds()), Waiting: uint32(c.Waiting), Full: c.Full, Error: c.Problem,
			Transfer: transferTo(c, s.copies), Spare: s.isSpare(c),
		}
		if c.Version != 0 {
			n.Content = fmt.Sprintf("%016x", c.Version)
		}
		if c.Err != nil {
			n.Error = c.Err.Error()
		} else if n.Lag == 0 { // the node knows nothing of MQTT's rows, or of changes that have not reached it
			n.Lag = max(s.store[c.Node.ID], s.spares[c.Node.ID])
		}
		if c.Writes {
			out.Writer = n.Name
		}
		out.Nodes = append(out.Nodes, n)
	}
	return out
}

// lagging is how long a copy may lag behind before the health check reports it.
const lagging = 15 * time.Second

// checkStore names what is wrong with the copies of stored conversations. Each voter that is up
// should have one.
func checkStore(f *problems, s *Survey) {
	copies, voters := s.copies, s.voters
	if len(copies) == 0 {
		return // no message was ever stored
	}
	if !slices.ContainsFunc(copies, func(c coordinator.Copy) bool { return c.Writes || c.Problem != "" && !c.Damaged }) {
		f.add("no message can be stored: no majority of the replicas of stored conversations is up. An election takes some seconds. " +
			"If this continues, start the nodes that are down; `imctl store status` shows the replicas. " +
			"If they are permanently lost, see `imctl raft recover --help`. After a recovery, start every node of its peers file")
	}
	if slices.ContainsFunc(copies, func(c coordinator.Copy) bool { return c.Lost }) {
		f.add("the database has lost stored messages: a standby that lagged behind was promoted, or a backup was restored. " +
			"Make the standby synchronous, and clear this report with `imctl store acknowledge-loss`")
	}
	for _, c := range copies {
		if c.Node.Spare && s.isSpare(c) && !c.Damaged {
			continue // see checkSpares
		}
		transfer := transferTo(c, copies)
		if transfer != nil && (slices.Contains(voters, c.Node.ID) || c.Behind > lagging) {
			f.add("node %s %s", c.Node.Name, describeTransfer(transfer))
		}
		switch {
		case c.Err != nil: // the check of the nodes reports it
		case c.Damaged:
			f.add("stored conversations on node %s: %s", c.Node.Name, c.Problem)
		case c.Problem != "":
			f.add("node %s cannot store messages: %s", c.Node.Name, c.Problem)
		case c.Full:
			f.add("no message can be stored: node %s has no free space for stored conversations. "+
				"Free disk space there, raise its --store-max, or delete messages with `imctl store keep` or `imctl history forget`", c.Node.Name)
		case nostore.Is(c.Node) && slices.Contains(voters, c.Node.ID):
			f.add("node %s votes, but was built without the store, so the store survives fewer failures. "+
				"Add a node that has the store: it takes over that vote", c.Node.Name)
		case !c.Copy && c.Node.State != raftfsm.Down && slices.Contains(voters, c.Node.ID):
			f.add("node %s has no replica of the stored conversations yet. It gets one by itself; if this continues, its log shows why", c.Node.Name)
		case c.Behind > lagging && transfer == nil:
			f.add("the replica of stored conversations on node %s has lacked %d changes for %v: check its disk and its network; "+
				"if both work, restart the node", c.Node.Name, c.Lag, c.Behind.Round(time.Second))
		}
	}
}

// checkSpares names the spare copies that could not take over. One that is being filled needs no operator, so that is a hint.
func checkSpares(f *problems, st *admin.ClusterStatus, s *Survey) {
	for _, c := range s.copies {
		if !c.Node.Spare || !s.isSpare(c) || c.Err != nil || c.Damaged || !s.isUp(c.Node.ID) { // other checks report it
			continue
		}
		switch why := s.spareFault(c.Node.ID); {
		case c.Problem != "" || c.Transfer.ShortBy > 0:
			f.add("the standby replica of the store on node %s could not take over: %s", c.Node.Name, why)
		case why != "":
			st.Hints = append(st.Hints, fmt.Sprintf("the standby replica of the store on node %s could not take over yet: %s", c.Node.Name, why))
		}
	}
}

// transferTo returns the progress of the whole copy that a node receives, or nil.
func transferTo(c coordinator.Copy, all []coordinator.Copy) *admin.StoreTransfer {
	if c.Transfer == (store.Transfer{}) {
		return nil
	}
	t := &admin.StoreTransfer{ReceivedBytes: c.Transfer.Received, TotalBytes: c.Transfer.Size, MissingDiskBytes: c.Transfer.ShortBy}
	if i := slices.IndexFunc(all, func(c coordinator.Copy) bool { return c.Writes }); t.TotalBytes == 0 && i >= 0 {
		t.TotalBytes = all[i].Bytes
	}
	t.TotalBytes = max(t.TotalBytes, t.ReceivedBytes, 1)
	return t
}

func describeTransfer(t *admin.StoreTransfer) string {
	if t.MissingDiskBytes > 0 {
		return fmt.Sprintf("needs a full replica of the stored conversations, and lacks %d MiB of disk space for it: free some there, or delete messages",
			t.MissingDiskBytes>>20+1)
	}
	return fmt.Sprintf("is receiving a full replica of the stored conversations: %d%%, %d of %d MiB",
		100*t.ReceivedBytes/t.TotalBytes, t.ReceivedBytes>>20, t.TotalBytes>>20)
}

// noteDamage names the disks that had damage lately.
func noteDamage(st *admin.ClusterStatus, copies []coordinator.Copy) {
	for _, c := range copies {
		if c.Replaced && !c.Damaged {
			st.Hints = append(st.Hints, fmt.Sprintf("node %s has replaced a damaged replica of the stored conversations: check its disk", c.Node.Name))
		}
	}
}

// checkRedundancy sets st.MayFail, and names the voters that could not take over. checkStore has the
// other faults of copies.
func checkRedundancy(f *problems, st *admin.ClusterStatus, s *Survey) {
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
			f.add("%s", problem)
		}
	}
}
