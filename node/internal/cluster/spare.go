package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/nostore"
	"imroute/node/internal/routing/leader"
	"imroute/node/internal/store/coordinator"
	"imroute/raftfsm"
)

// This file decides whether the cluster can do without a node. All callers that need to know ask here: health,
// readiness, the operator's commands, both planners of membership, a node that leaves, and a node that gives up its
// replica.
//
// A cluster has several needs, such as a majority of healthy replicas. The margin of a need is the number of its
// healthy members minus the number that it requires. The cluster can do without a node if no margin is negative after
// that node is gone. The smallest margin is the number of nodes that may fail.
//
// For example, if one of three replicas is damaged, the margin is 0. If a healthy replica then fails, the margin is -1.
// It is also -1 if that node leaves the cluster instead, because a majority of two replicas requires both.

// loss is what the cluster would lose of a node.
type loss int

const (
	stops      loss = iota // everything, until the node starts again
	leaves                 // everything, permanently
	losesVote              // its vote in the routing table
	losesCopy              // its vote in the store
	closesCopy             // its copy, until that has caught up or is replaced
)

// need is something that a majority of its members must provide, or with anyOne a single member.
type need struct {
	what    string
	members []wire.NodeID
	anyOne  bool
	fault   func(wire.NodeID) string // why a member that runs does not provide it, or ""
}

// needs returns those that a loss affects.
func (s *Survey) needs(l loss) (all []need) {
	if l != losesCopy {
		all = append(all, need{what: "majority of the voters", members: s.voters, fault: s.tableLag})
	}
	if l != losesVote && s.onNodes {
		all = append(all, s.soundCopies(l))
	}
	if l == losesVote || l == losesCopy {
		return all
	}
	if !s.onNodes && len(s.copies) > 0 {
		all = append(all, need{what: "voter that can use the database", members: s.voters, anyOne: true, fault: s.storeFault})
	}
	return append(all,
		need{what: "majority of voters that can start again", members: s.voters, fault: s.startFault},
		need{what: "voter with the key of the CA", members: s.voters, anyOne: true, fault: s.keyFault})
}

func (s *Survey) soundCopies(l loss) need {
	fault := func(id wire.NodeID) string { return s.copyFault(id, l) }
	return need{what: "majority of healthy replicas of the store", members: s.holders(), fault: fault}
}

// margin returns that of a need without the lost nodes. faults explains each other
// member that is up and does not count.
func (s *Survey) margin(n need, l loss, lost ...wire.NodeID) (margin int, faults []string) {
	var sound []wire.NodeID
	for _, id := range n.members {
		if slices.Contains(lost, id) || !s.isUp(id) {
			continue
		}
		if why := cmp.Or(s.nodeFault(id, sound), n.fault(id)); why != "" {
			faults = append(faults, fmt.Sprintf("node %s could not take over: %s", s.name(id), why))
		} else {
			sound = append(sound, id)
		}
	}
	switch {
	case n.anyOne:
		return len(sound) - 1, faults
	case l == stops, l == closesCopy:
		return len(sound) - (len(n.members)/2 + 1), faults
	}
	return len(sound) - ((len(n.members)-1)/2 + 1), faults
}

// mayFail returns how many nodes may fail at once, whichever they are.
func (s *Survey) mayFail() uint32 {
	if s.lacksWriter() {
		return 0
	}
	least := len(s.voters)
	for _, n := range s.needs(stops) {
		margin, _ := s.margin(n, stops)
		least = min(least, margin)
	}
	return uint32(max(least, 0))
}

// survives tells whether the cluster goes on without all of these nodes at once.
func (s *Survey) survives(lost []wire.NodeID) bool {
	return !s.lacksWriter() && !slices.ContainsFunc(s.needs(stops), func(n need) bool {
		margin, _ := s.margin(n, stops, lost...)
		return margin < 0
	})
}

// needed returns why the cluster cannot do without a node, or "". faults is as in margin.
func (s *Survey) needed(id wire.NodeID, l loss) (why string, faults []string) {
	if l != losesVote && s.lacksWriter() && (slices.Contains(s.holders(), id) || !s.isUp(id)) {
		return "no node writes to the stored conversations, so it may have the only complete replica", nil
	}
	if !s.isUp(id) {
		if l == losesCopy && !s.commitsWithout(id) {
			return "the other replicas of the store lack a majority", nil
		}
		return "", nil
	}
	if own := cmp.Or(s.answers[id].Disk, s.answers[id].Damage); l == stops && own != "" {
		return own, nil
	}
	for _, n := range s.needs(l) {
		switch {
		case !slices.Contains(n.members, id), n.anyOne && n.fault(id) != "": // it contributes nothing
			continue
		case len(n.members) == 1 && l != stops: // the last member goes only after it has a successor
			continue
		}
		if margin, faults := s.margin(n, l, id); margin < 0 {
			return strings.Join(slices.Concat([]string{"without it, there is no " + n.what}, faults, s.down(n)), "; "), faults
		}
	}
	return "", nil
}

// MayNotStop returns why the cluster cannot do without a node until it starts again, or "".
func (s *Survey) MayNotStop(id wire.NodeID) string {
	why, _ := s.needed(id, stops)
	return why
}

// commitsWithout tells whether the store's other voters could commit the demotion of a node. Raft counts only them
// from the moment it is proposed, so without their majority even the node's return would not help. That there is a
// writer proves nothing: it steps down only a while after it has lost its majority.
//
// A damaged copy counts while it is open, because it can be replaced only after the group has shrunk.
func (s *Survey) commitsWithout(id wire.NodeID) bool {
	others, open := 0, 0
	for voter := range s.store {
		if voter == id {
			continue
		}
		others++
		if c := s.copyOf(voter); c.Err == nil && c.Copy && c.Transfer.ShortBy == 0 && s.answers[voter].Disk == "" {
			open++
		}
	}
	return open > others/2
}

// down names the members of a need that are down.
func (s *Survey) down(n need) (all []string) {
	for _, id := range n.members {
		if !s.isUp(id) {
			all = append(all, "node "+s.name(id)+" is down")
		}
	}
	return all
}

// NeededAsVoter tells whether a node must keep its vote in the routing table. It asks the nodes, which may take
// two seconds.
func (m *Member) NeededAsVoter(ctx context.Context, id wire.NodeID) bool {
	why, _ := m.Survey(ctx).needed(id, losesVote)
	return why != ""
}

// NeededAsCopy is NeededAsVoter for the node's vote in the store.
func (m *Member) NeededAsCopy(ctx context.Context, id wire.NodeID) bool {
	why, _ := m.Survey(ctx).needed(id, losesCopy)
	return why != ""
}

// SoundVoters returns the voters that are up and could take over, also with the store once there is one. It asks
// the nodes.
func (m *Member) SoundVoters(ctx context.Context) (sound []wire.NodeID) {
	s := m.Survey(ctx)
	if s.lacksWriter() {
		return nil
	}
	for _, id := range s.voters {
		why := cmp.Or(s.nodeFault(id, sound), s.tableLag(id), s.startFault(id))
		if s.onNodes {
			why = cmp.Or(why, s.copyFault(id, stops))
		} else if len(s.copies) > 0 {
			why = cmp.Or(why, s.storeFault(id))
		}
		if s.isUp(id) && why == "" {
			sound = append(sound, id)
		}
	}
	return sound
}

// SoundSpares returns the non-voters whose copies of the store could take over at once. It asks the nodes.
func (m *Member) SoundSpares(ctx context.Context) (sound []wire.NodeID) {
	s := m.Survey(ctx)
	for _, n := range s.up {
		if s.isSpare(s.copyOf(n.ID)) && s.spareFault(n.ID) == "" {
			sound = append(sound, n.ID)
		}
	}
	return sound
}

// Removable tells whether the cluster can permanently do without a non-voter that is down. It asks the nodes.
func (m *Member) Removable(ctx context.Context, id wire.NodeID) bool {
	s := m.Survey(ctx)
	why, _ := s.needed(id, leaves)
	return why == "" && !slices.Contains(s.holders(), id)
}

// keepsVote returns why this node, which stops, waits in vain to lose its vote, or "". The last voters also wait for
// the nodes that leave beside them, and for the store to follow, because both need their majority.
func (m *Member) keepsVote(ctx context.Context) string {
	if m.Lease.Left(clock.Now()) <= 0 {
		return "it has no contact with a majority of the voters"
	}
	voters, settings := m.voters(), m.Table.Settings()
	if !slices.Contains(voters, m.self.ID) || len(voters) > leader.MinVoters {
		return ""
	}
	possible := len(voters)
	for _, n := range m.upNodes() {
		switch {
		case slices.Contains(voters, n.ID):
		case n.Stopping:
			return ""
		case n.Role == raftfsm.RoleAuto && !nostore.Unfit(n, settings) && settings.Voters >= leader.MinVoters:
			possible++
		}
	}
	if possible > leader.MinVoters || len(m.Survey(ctx).holders()) > len(voters) {
		return ""
	}
	return fmt.Sprintf("the cluster has only %d voter(s) and too few nodes to take over, and nothing automatic goes below %d", len(voters), leader.MinVoters)
}

// AtRisk describes what the cluster is left with if this node, which stops, never starts again. It is empty if the
// node has no vote in the routing table or the store.
func (m *Member) AtRisk(ctx context.Context) string { return m.Survey(ctx).atRisk(m.self.ID) }

func (s *Survey) atRisk(self wire.NodeID) string {
	if !slices.Contains(s.voters, self) && !(s.onNodes && s.votesInStore(self)) {
		return ""
	}
	others := func(n need) int {
		margin, _ := s.margin(n, stops, self)
		return margin + len(n.members)/2 + 1
	}
	risk := fmt.Sprintf("without it, %d of %d voters are left", others(need{members: s.voters, fault: s.tableLag}), len(s.voters))
	if s.onNodes {
		risk += fmt.Sprintf(", and the number of complete replicas of the stored messages is %d", others(s.soundCopies(stops)))
	}
	switch {
	case s.survives([]wire.NodeID{self}):
		return risk + ". The cluster survives fewer failures until another node has taken its place"
	case s.onNodes:
		return risk + ". The cluster may stop working, and stored messages may be lost with this disk"
	}
	return risk + ". The cluster may stop working until this node returns"
}

// CopiesSuffice tells whether the store continues with only these copies. The caller has asked the nodes, so that
// it can have them check their files first.
func (m *Member) CopiesSuffice(copies []coordinator.Copy) bool { return m.newSurvey().suffice(copies) }

func (s *Survey) suffice(copies []coordinator.Copy) bool {
	s.copies, s.up = copies, nil
	for _, c := range copies { // a copy counts even before its node has come up in the table
		s.up, s.answers[c.Node.ID] = append(s.up, c.Node), replication{}
	}
	margin, _ := s.margin(s.soundCopies(closesCopy), closesCopy)
	return margin >= 0 && len(s.able) > 0 // a node that closes knows no voters
}

// MustStay tells whether this node, which leaves, must still wait until the writer has taken its vote in the store.
// With force it waits only for a handover that the store depends on and that nothing obstructs, as from a sole voter
// to its successor.
func (m *Member) MustStay() bool {
	if !m.Coordinator.OnNodes() {
		return false
	}
	ctx := m.ctx // a caller's deadline would shorten the wait for a handover
	s := m.Survey(ctx)
	if votes := s.votesInStore(m.self.ID); !votes || !m.LeavesByForce() {
		return votes
	}
	if margin, _ := s.margin(s.soundCopies(stops), stops, m.self.ID); margin >= 0 {
		return false
	}
	wait := m.self.Shared.Timings.LongestElection()
	if len(s.store) == 1 { // the only copy outlasts a restart of its successor
		wait = SpareWait
	}
	refusal := m.AwaitSpare(ctx, raftfsm.Node{ID: m.self.ID, Name: m.self.Name}, wait)
	if refusal != nil && ctx.Err() == nil {
		m.log.Warn("leaving by force", "reason", refusal.Text, "hint", "keep the data folder, which may hold the last replica of the store")
	}
	return refusal == nil || ctx.Err() != nil
}

// votesInStore tells whether the store's majority may still count on a node. The writer knows that, whereas a copy
// that is closed or far behind never learns that it has lost its vote.
func (s *Survey) votesInStore(id wire.NodeID) bool {
	if _, listed := s.store[id]; s.store != nil {
		return listed || s.changing
	}
	c := s.copyOf(id)
	return c.Err != nil || c.Votes || c.Changing || c.Opening || !c.Copy && slices.Contains(s.founders, id)
}

// SpareWait is how long an operator's command waits until a node can be spared.
const SpareWait = 20 * time.Second

// AwaitSpare returns a refusal unless the cluster can permanently do without a node within a time. It leaves a
// third of the caller's time for the answer.
func (m *Member) AwaitSpare(ctx context.Context, node raftfsm.Node, wait time.Duration) *admin.Error {
	if deadline, ok := ctx.Deadline(); ok {
		wait = min(wait, time.Until(deadline)*2/3)
	}
	for end := clock.Now() + wait; ; {
		why, _ := m.Survey(ctx).needed(node.ID, leaves)
		if why == "" {
			return nil
		}
		if clock.Now() >= end || !clock.Sleep(ctx, 4*poll) {
			return admin.Errorf(admin.StatusConflict, "%s is needed by the cluster: %s", node.Name, why).
				WithHint("fix what `imctl cluster health` lists, or promote another node. --force skips this check, and may stop the store")
		}
	}
}
