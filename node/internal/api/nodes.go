package api

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"time"

	"imroute/mesh"
	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/cluster"
	"imroute/raftfsm"
	"imroute/raftfsm/raftgroup"
)

// poll is the time between two checks of a change that takes effect elsewhere.
const poll = 50 * time.Millisecond

func (s *Service) Ready() admin.Readiness {
	return heldUp(s.canServe(), s.Member.StartObstacle)
}

// ReadyForRollout is like Ready, but a voter that has just started waits as long as no other node may stop. A spare
// waits for its copy, and a new node until any one machine may be replaced.
func (s *Service) ReadyForRollout() admin.Readiness {
	return heldUp(s.Ready(), s.Member.RolloutObstacle)
}

// heldUp withdraws readiness if there is an obstacle.
func heldUp(ready admin.Readiness, obstacle func() string) admin.Readiness {
	if !ready.Ready {
		return ready
	}
	if why := obstacle(); why != "" {
		return admin.Readiness{Reasons: []string{"starting: no other node may stop yet: " + why}}
	}
	return ready
}

// canServe is the readiness of this node by itself.
func (s *Service) canServe() admin.Readiness {
	why := []string{}
	if err := s.gone(); err != nil {
		why = append(why, err.Error())
	}
	if _, ok := s.Store.Leader(); !ok && s.electing() {
		why = append(why, "electing: no leader is known at the moment")
	} else if !ok {
		why = append(why, "no quorum: no leader is known")
	}
	switch obstacle := s.levelObstacle(); {
	case obstacle != nil:
		why = append(why, "upgrading: "+obstacle.Text+": "+obstacle.Hint)
	case s.Owner.Current() == nil:
		why = append(why, "not caught up: this node has not come up in the cluster yet")
	case s.leaseLeft() <= 0:
		why = append(why, "no lease: this node may not deliver at the moment")
	}
	if s.FirstRestore.Pending() {
		why = append(why, "restoring: clients wait until the backup of --restore-from is restored")
	}
	if superseded := s.Member.Superseded(); superseded != "" {
		why = append(why, superseded)
	}
	if obstacle := s.Protections.Obstacle(); obstacle != "" {
		why = append(why, obstacle)
	}
	if s.Member.Draining() {
		why = append(why, "draining")
	}
	if s.Coordinator.Filling() {
		why = append(why, "conversations: this node does not have all of them yet; no other node should be replaced meanwhile")
	}
	if obstacle := s.DiskObstacle(); obstacle != "" {
		why = append(why, obstacle)
	}
	return admin.Readiness{Ready: len(why) == 0, Reasons: why}
}

// DiskObstacle returns why the disk of the data folder keeps this node from being ready, or "".
func (s *Service) DiskObstacle() string {
	switch free, err := s.Host.FreeDisk(); {
	case err != nil:
		return "disk: " + err.Error()
	case free < s.MinFreeDisk:
		return fmt.Sprintf("disk nearly full: %d MiB free, want %d. Free disk space there", free>>20, s.MinFreeDisk>>20)
	}
	return ""
}

// Version does not block.
func (s *Service) Version() admin.VersionInfo {
	v := s.Build
	v.Node = s.Name
	return v
}

// Nodes lists the members by name. It needs no quorum.
func (s *Service) Nodes(context.Context) ([]admin.Node, error) {
	if err := s.caughtUp(); err != nil {
		return nil, err
	}
	voters := s.voters()
	leader, _ := s.Store.Leader()
	out := []admin.Node{}
	for _, node := range s.Table.Nodes() {
		out = append(out, s.describe(node, slices.Contains(voters, node.ID), leader))
	}
	return out, nil
}

// voters are the voters of the latest Raft configuration that this node has.
func (s *Service) voters() []wire.NodeID {
	voters, _ := s.Store.Voters()
	return voters
}

func (s *Service) describe(node raftfsm.Node, voter bool, leader wire.NodeID) admin.Node {
	d := admin.Node{
		Name: node.Name, ID: node.ID, Role: admin.RoleNonVoter, State: s.state(node),
		Incarnation: node.Incarnation, Voter: voter, Leader: node.ID == leader,
		Version: node.Version, Addrs: node.Addrs, Zone: node.Zone,
	}
	switch {
	case d.Leader:
		d.Role = admin.RoleLeader
	case voter:
		d.Role = admin.RoleVoter
	}
	if node.ID == s.Self {
		d.Clients, d.AppliedIndex = uint32(s.Gateway.Count()), s.Table.Applied()
	} else if loads := s.Member.Loads().ByNode; node.State != raftfsm.Down {
		d.Clients, d.AppliedIndex = uint32(loads[node.ID].Clients), loads[node.ID].Applied
	}
	return d
}

// state returns the API's name for the state of a node. Without a leader nobody declares nodes
// down, so the table may call a dead node up. This node then says which nodes it cannot reach.
func (s *Service) state(node raftfsm.Node) string {
	_, led := s.Store.Leader()
	switch {
	case node.State != raftfsm.Down && !led && node.ID != s.Self && !s.Mesh.Connected(node.ID):
		return admin.StateUnreachable
	case node.State != raftfsm.Down && node.Role == raftfsm.RoleRemoved:
		return admin.StateRemoving
	}
	return node.State.String()
}

// again describes a node after a change.
func (s *Service) again(node raftfsm.Node) admin.Node {
	leader, _ := s.Store.Leader()
	if fresh, ok := s.Table.Node(node.ID); ok {
		node = fresh
	}
	return s.describe(node, slices.Contains(s.voters(), node.ID), leader)
}

// DrainNode returns once the cluster has agreed. The clients move afterwards. The call may be repeated.
func (s *Service) DrainNode(ctx context.Context, ref string, q admin.DrainRequest) (admin.Node, error) {
	node, err := s.find(ref)
	if err != nil {
		return admin.Node{}, err
	}
	if q.WithinMS > 0 && !q.Cancel { // a node that misses this call drains at its own pace
		_ = s.ask(ctx, node.ID, wire.CallDrainTime, drainTimeCall{q.WithinMS}, &nothing{})
	}
	_, err = s.propose(ctx, &raftfsm.Command{Kind: raftfsm.KindNodeDrain, Node: node.ID, Cancel: q.Cancel})
	return s.again(node), err
}

type drainTimeCall struct {
	WithinMS uint32 `cbor:"1,keyasint"`
}

func (s *Service) drainTimeHere(_ context.Context, _ wire.NodeID, q *drainTimeCall) (*nothing, error) {
	s.Member.SetDrainTime(time.Duration(q.WithinMS) * time.Millisecond)
	return &nothing{}, nil
}

// LeaveNode returns once the node has begun to leave. The call may be repeated until the node is gone. The last
// node cannot leave.
func (s *Service) LeaveNode(ctx context.Context, ref string, force bool) (admin.Node, error) {
	node, err := s.find(ref)
	if err != nil {
		return admin.Node{}, err
	}
	if !slices.ContainsFunc(s.upNodes(), func(v raftfsm.Node) bool { return v.ID != node.ID }) {
		return admin.Node{}, admin.Errorf(admin.StatusConflict, "%s is the last node that is up: there is no cluster left to leave", node.Name).
			WithHint("stop its process instead. Keep its data folder, which may hold the last replica of the data")
	}
	// Without a quorum the node would keep the request, and leave long after the operator was told
	// "no".
	if _, err := s.Quorum.Prove(ctx); err != nil {
		return admin.Node{}, err
	}
	q := stopCall{Insist: force}
	switch {
	case force: // a node that can be spared hands its copy over as usual
		q.Force = s.Member.AwaitSpare(ctx, node, s.Timings.LongestElection()) != nil
	case node.State != raftfsm.Down && node.Role != raftfsm.RoleNonVoter: // a repeated call may find it without a vote
		if refusal := s.Member.AwaitSpare(ctx, node, cluster.SpareWait); refusal != nil {
			return admin.Node{}, refusal
		}
	}
	if err := s.ask(ctx, node.ID, wire.CallLeave, q, &nothing{}); err != nil {
		if node.State == raftfsm.Down {
			return admin.Node{}, admin.Errorf(admin.StatusConflict, "%s is down and cannot leave by itself", node.Name).
				WithHint("`imctl node remove %s` removes a dead node", node.Name)
		}
		return admin.Node{}, err
	}
	return s.again(node), nil
}

func (s *Service) leaveHere(_ context.Context, from wire.NodeID, q *stopCall) (*nothing, error) {
	if q.Force || q.Insist {
		return &nothing{}, s.Member.ForceLeave(from)
	}
	return &nothing{}, s.Member.Leave(from)
}

// RestartNode returns once the node has begun to move its clients. Then its process ends. The call may be repeated
// until that.
func (s *Service) RestartNode(ctx context.Context, ref string, force bool) (admin.Node, error) {
	node, err := s.find(ref)
	if err != nil {
		return admin.Node{}, err
	}
	err = s.ask(ctx, node.ID, wire.CallRestart, stopCall{Force: force}, &nothing{})
	return s.again(node), err
}

// restartHere first reads what the next start needs, because the last check may be hours old.
func (s *Service) restartHere(ctx context.Context, from wire.NodeID, q *stopCall) (*nothing, error) {
	if !q.Force {
		if damage := s.Member.CheckFolder(ctx); damage != "" {
			return nil, wire.Errorf(wire.Refused, "%s", damage)
		}
		if err := cmp.Or(ctx.Err(), s.Files.Err()); err != nil {
			return nil, wire.Errorf(wire.Refused, "it may not start again: %v", err)
		}
	}
	return &nothing{}, s.Member.Restart(from)
}

// PromoteNode waits until the node is a voter. The call may be repeated.
func (s *Service) PromoteNode(ctx context.Context, ref string) (admin.Node, error) {
	return s.setRole(ctx, ref, raftfsm.RoleVoter, false)
}

// DemoteNode waits until the node is no voter. The call may be repeated. The last voter cannot be demoted.
func (s *Service) DemoteNode(ctx context.Context, ref string, force bool) (admin.Node, error) {
	return s.setRole(ctx, ref, raftfsm.RoleNonVoter, force)
}

// setRole records the wanted role. The leader then changes the Raft configuration.
func (s *Service) setRole(ctx context.Context, ref string, role raftfsm.Role, force bool) (admin.Node, error) {
	node, err := s.find(ref)
	if err != nil {
		return admin.Node{}, err
	}
	if role == raftfsm.RoleVoter && node.State == raftfsm.Down {
		return admin.Node{}, admin.Errorf(admin.StatusConflict, "%s is down and cannot become a voter", node.Name).WithHint("start it first")
	}
	if role == raftfsm.RoleNonVoter && s.isLastVoter(node.ID) {
		return admin.Node{}, admin.Errorf(admin.StatusConflict, "%s is the last voter", node.Name).WithHint(promoteFirst)
	}
	if role == raftfsm.RoleNonVoter && !force && slices.Contains(s.voters(), node.ID) {
		if _, err := s.Quorum.Prove(ctx); err != nil {
			return admin.Node{}, err
		}
		if refusal := s.Member.AwaitSpare(ctx, node, cluster.SpareWait); refusal != nil {
			return admin.Node{}, refusal
		}
	}
	cmd := &raftfsm.Command{Kind: raftfsm.KindNodeRole, Node: node.ID, Role: role}
	if _, err := s.propose(ctx, cmd); err != nil {
		return admin.Node{}, err
	}
	for slices.Contains(s.voters(), node.ID) != (role == raftfsm.RoleVoter) {
		if !clock.Sleep(ctx, poll) {
			return admin.Node{}, admin.Errorf(admin.StatusTimeout, "%s was asked to change its role and has not changed yet", node.Name).
				WithHint("`imctl node list` shows when it has")
		}
	}
	return s.again(node), nil
}

const promoteFirst = "promote another node first: imctl node promote NAME"

func (s *Service) isLastVoter(id wire.NodeID) bool {
	return slices.Equal(s.voters(), []wire.NodeID{id})
}

// RemoveNode records the removal. The leader then no longer renews the node's lease, and removes
// the node after the end of that lease. This happens even if this call has ended.
// The id is never used again. Without force the node must be down. Of a node that has gone, it revokes the login
// tokens.
func (s *Service) RemoveNode(ctx context.Context, ref string, force bool) error {
	// The table must be up to date before it decides whether a node is down.
	if err := s.Quorum.Refresh(ctx); err != nil {
		return err
	}
	node, err := s.find(ref)
	if admin.IsNotFound(err) {
		return s.revokeFormer(ctx, ref, err)
	} else if err != nil {
		return err
	}
	if node.State != raftfsm.Down && !force {
		return admin.Errorf(admin.StatusConflict, "%s is %s", node.Name, node.State).
			WithHint("use `imctl node leave %s`; if the node hangs or cannot be reached, wait until it is down or use --force", node.Name)
	}
	if s.isLastVoter(node.ID) {
		return admin.Errorf(admin.StatusConflict, "%s is the last voter: without it the cluster has no quorum", node.Name).WithHint(promoteFirst)
	}
	if !force {
		if refusal := s.Member.AwaitSpare(ctx, node, s.Timings.LongestElection()); refusal != nil {
			return refusal.WithHint("start the nodes that are down. If the disk of %s is permanently lost, use --force; "+
				"`imctl raft recover --help` explains how to continue", node.Name)
		}
	}
	cmd := &raftfsm.Command{Kind: raftfsm.KindNodeRole, Node: node.ID, Role: raftfsm.RoleRemoved}
	if _, err := s.propose(ctx, cmd); err != nil {
		return err
	}
	for !s.isRemoved(ctx, node.ID) {
		if !clock.Sleep(ctx, poll) {
			return admin.Errorf(admin.StatusTimeout, "%s is being removed; it is gone once its lease has run out", node.Name).
				WithHint("`imctl node list` shows when it is")
		}
	}
	return nil
}

// isRemoved asks the other nodes whether this node itself was removed. They have disconnected a
// removed node, so its own table may never show the removal.
func (s *Service) isRemoved(ctx context.Context, id wire.NodeID) bool {
	return s.Table.Removed(id) || id == s.Self && (s.gone() != nil || s.Member.IsRemoved(ctx))
}

// upNodes are the members that are not down, by name.
func (s *Service) upNodes() []raftfsm.Node {
	return slices.DeleteFunc(s.Table.Nodes(), func(v raftfsm.Node) bool { return v.State == raftfsm.Down })
}

// Node asks the node itself. A node that does not answer in time is no error.
func (s *Service) Node(ctx context.Context, ref string) (admin.NodeDetail, error) {
	node, err := s.find(ref)
	if err != nil {
		return admin.NodeDetail{}, err
	}
	d := admin.NodeDetail{Node: s.again(node)}
	ctx, cancel := context.WithTimeout(ctx, answerWait)
	defer cancel()
	var inside admin.Detail
	if err := s.ask(ctx, node.ID, wire.CallDetail, nothing{}, &inside); err == nil {
		d.Reachable, d.Detail, d.Clients = true, &inside, inside.Clients
	}
	return d, nil
}

// RaftState returns the API's name for a state of Raft.
func RaftState(st raftgroup.Stats) string {
	if st.State == "Failed" {
		return "shutdown"
	}
	return strings.ToLower(st.State)
}

// detail returns the internal state of this node.
func (s *Service) detail(context.Context, wire.NodeID, *nothing) (*admin.Detail, error) {
	st, gw := s.Store.Stats(), s.Gateway.Stats()
	var mem runtime.MemStats
	runtime.ReadMemStats(&mem)
	free, _ := s.Host.FreeDisk()
	d := &admin.Detail{
		RaftState: RaftState(st), Term: st.Term,
		CommitIndex: st.CommitIndex, LastLogIndex: st.LastLog, SnapshotIndex: st.SnapshotIndex,
		LeaseLeftMS:   int32(max(s.leaseLeft().Milliseconds(), -1<<31)),
		UptimeSeconds: uint32(time.Since(s.born).Seconds()), ClockMS: uint64(time.Now().UnixMilli()),
		StoreBytes: uint64(st.StoreBytes), FsyncP99US: uint32(st.Fsync.Quantile(.99).Microseconds()), FreeDiskBytes: free,
		Routes: uint32(s.Table.Stats().Routes), Clients: uint32(s.Gateway.Count()), Logins: gw.Logins[wire.OK].Load(), Sends: gw.MessagesIn.Load(),
		Goroutines: uint32(runtime.NumGoroutine()), HeapBytes: mem.HeapAlloc, Problems: s.ownProblems(),
	}
	d.UnsetFlags, d.Dev, d.ClientURLs = s.UnsetFlags, s.Dev, s.ownClientURLs()
	d.LastBackup, d.Hints, d.Webhooks = s.Backups.Status().Newest, s.Host.Hints(), s.Host.Webhooks()
	d.Slots, d.Holders = s.holders()
	links := map[wire.NodeID]mesh.PeerInfo{}
	for _, p := range s.Mesh.Peers() {
		links[p.ID] = p
	}
	for _, node := range s.Table.Nodes() {
		switch l := links[node.ID]; {
		case node.ID == s.Self:
			d.Boot = uint64(node.Boot)
		case s.Mesh.Connected(node.ID):
			d.PeersUp = append(d.PeersUp, node.Name)
			d.Links = append(d.Links, admin.Link{To: node.Name, RTTUS: uint32(l.RTT.Microseconds()), Sent: l.Sent, Lost: l.Lost})
		default:
			d.PeersDown = append(d.PeersDown, node.Name)
		}
	}
	return d, nil
}
