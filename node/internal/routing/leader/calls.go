package leader

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/routing/quorum"
	"imroute/node/internal/routing/restart"
	"imroute/raftfsm"
	"imroute/raftfsm/raftgroup"
)

// This file answers the calls that other nodes make to the leader: lease renewals, linearizable reads and proposals. A
// leader may have been replaced without knowing it. So before it grants a lease or answers a read, it proves that a
// majority still had its term after the call began.

// HandleRenew extends a node's lease, or refuses. The leader proves its term in a round that starts after the renewal
// has arrived, so no newer leader can have ended the node's incarnation before that arrival.
func (l *Leader) HandleRenew(ctx context.Context, from wire.NodeID, q *wire.RenewRequest) (*wire.RenewReply, error) {
	received := clock.Now()
	receivedAwake := l.awake.read(received)
	term, ok := l.Term()
	if !ok {
		return &wire.RenewReply{Code: l.notLeader(), Leader: l.leader()}, nil
	}
	// A proof that is late or fails is no sign that the asking node is dead. Noting the request first can
	// only delay the end of its incarnation.
	l.renew(term, receivedAwake, from, q.Incarnation)
	if code := l.prove(ctx, term); code != wire.OK {
		return &wire.RenewReply{Code: code, Leader: l.leader()}, nil
	}
	code := l.renew(term, receivedAwake, from, q.Incarnation)
	switch code {
	case wire.NotLeader:
		return &wire.RenewReply{Code: code, Leader: l.leader()}, nil
	case wire.NotMember:
		return &wire.RenewReply{Code: code}, nil
	}
	if code != wire.OK {
		l.stats.RefusedGrants.Add(1)
	}
	return &wire.RenewReply{
		Code: code, LeaseMS: uint32(l.cfg.Lease / time.Millisecond), Applied: l.cfg.Table.Applied(),
		Nodes: l.exchange(load{wire.NodeLoad{
			Node: from, Clients: q.Clients, Applied: q.Applied, Version: q.Version, Incarnation: q.Incarnation,
			Features: q.Features, Closed: q.Closed || code != wire.OK, Stuck: q.Stuck, Keyless: q.Keyless,
		}, received}),
	}, nil
}

// renew enters a renewal in the grants of a term.
func (l *Leader) renew(term uint64, received time.Duration, from wire.NodeID, incarnation wire.Incarnation) wire.Code {
	t := l.present.Load()
	if t == nil || t.term != term {
		return wire.NotLeader
	}
	node, member := l.cfg.Table.Node(from)
	if !member {
		return wire.NotMember
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.grants.Renew(received, node, incarnation)
}

// exchange keeps one node's report and returns the reports of all nodes.
func (l *Leader) exchange(said load) (all []wire.NodeLoad) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.loads[said.Node] = said
	for id, v := range l.loads {
		if _, member := l.cfg.Table.Node(id); !member {
			delete(l.loads, id)
			continue
		}
		v.AgeMS = uint32(max(clock.Now()-v.at, 0) / time.Millisecond)
		all = append(all, v.NodeLoad)
	}
	return all
}

// heard returns the last report of a node.
func (l *Leader) heard(node wire.NodeID) (load, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	v, ok := l.loads[node]
	return v, ok
}

// prove returns wire.OK once a round that began after the call has proved that this node leads the
// term.
func (l *Leader) prove(ctx context.Context, term uint64) wire.Code {
	switch err := l.confirm.Confirm(ctx, term); {
	case err == nil:
		return wire.OK
	case errors.Is(err, quorum.ErrNotLeader):
		return wire.NotLeader
	}
	return wire.Unavailable
}

// proveRead is prove for a read, whose sender has stated its own term.
//
// A read is current if each voter of a majority still had this term at some moment after the read began. Terms
// never fall, so no newer leader was elected before the read began. The sender noted its term after its last
// caller had arrived, and this node checks its own here. If the two are a majority, no round is needed. That proof
// serves only this request, because the callers of another one may have arrived later.
func (l *Leader) proveRead(ctx context.Context, term uint64, sender wire.NodeID, sendersTerm uint64) wire.Code {
	if sendersTerm == term {
		if voters, err := l.cfg.Store.Voters(); err == nil && pairIsMajority(l.cfg.Self, sender, voters) && l.leads(term) {
			return wire.OK
		}
	}
	return l.prove(ctx, term)
}

// pairIsMajority tells whether a and b are two different voters, and a majority.
func pairIsMajority(a, b wire.NodeID, voters []wire.NodeID) bool {
	return a != b && slices.Contains(voters, a) && slices.Contains(voters, b) && quorum.IsMajority(2, len(voters))
}

// HandleRead answers who owns some ids. The answer includes every change acknowledged before the
// call.
//
// For that, the commit index is read in the term that is proved afterwards. A node that lost the
// leadership and regained it in between may have read too low an index.
func (l *Leader) HandleRead(ctx context.Context, from wire.NodeID, q *wire.ReadRequest) (*wire.ReadReply, error) {
	if len(q.Clients) > wire.MaxRead {
		return nil, wire.Errorf(wire.BadRequest, "%d clients in one read: at most %d", len(q.Clients), wire.MaxRead)
	}
	term, ok := l.Term()
	if !ok {
		return &wire.ReadReply{Code: l.notLeader(), Leader: l.leader()}, nil
	}
	index := l.cfg.Store.CommitIndex()
	if code := l.proveRead(ctx, term, from, q.Term); code != wire.OK {
		return &wire.ReadReply{Code: code, Leader: l.leader()}, nil
	}
	table := l.cfg.Table
	if err := table.WaitApplied(ctx, index); err != nil {
		return &wire.ReadReply{Code: wire.Unavailable}, nil
	}
	reply := &wire.ReadReply{
		Code: wire.OK, Index: index, Term: term, Owners: make([]wire.Owner, len(q.Clients)), Removed: table.Removed(from),
	}
	for i, c := range q.Clients {
		if r, ok := table.Lookup(c); ok {
			reply.Owners[i] = wire.Owner{Node: r.Node, Incarnation: r.Incarnation, Epoch: r.Epoch, Session: r.Session}
		} else if strings.IndexByte(c.ID, '/') < 0 && c.ID != "" {
			// The id itself may have registered since the look-up, and is no device of its own.
			devices := slices.DeleteFunc(table.Devices(c, nil), func(d raftfsm.Device) bool { return d.Client == c })
			reply.Owners[i].Devices = uint32(len(devices))
		}
	}
	return reply, nil
}

// HandlePropose writes a command of another node into the log, if that node may propose it.
func (l *Leader) HandlePropose(ctx context.Context, from wire.NodeID, q *wire.ProposeRequest) (*wire.ProposeReply, error) {
	if _, ok := l.Term(); !ok {
		return &wire.ProposeReply{Code: l.notLeader(), Leader: l.leader()}, nil
	}
	cmd, err := l.allowed(from, q.Command)
	if err != nil {
		return &wire.ProposeReply{Code: wire.BadRequest, Text: err.Error()}, nil
	}
	switch cmd.Kind {
	case raftfsm.KindFeatureLevel:
		err = l.mayRaise(cmd.Level)
	case raftfsm.KindNodeJoin:
		err = l.reserveName(cmd.Name, cmd.Node)
	case raftfsm.KindNodeRemove:
		if cmd.Automatic {
			if err = l.checkLeaver(ctx, cmd.Node); ctx.Err() != nil {
				return nil, context.Cause(ctx) // no refusal, so the node asks again
			}
		}
	}
	if err != nil {
		return &wire.ProposeReply{Code: wire.Refused, Text: err.Error()}, nil
	}
	report, former := func(bool) {}, wire.Incarnation(0)
	if row, _ := l.cfg.Table.Node(from); cmd.Kind == raftfsm.KindNodeUp && row.State != raftfsm.Down {
		// The sender has checked its lock. But another process may have come up since.
		if !restart.MayReplace(row, len(l.cfg.Table.Nodes()), cmd.Addrs.Mesh, true) {
			return &wire.ProposeReply{Code: wire.NotReady, Leader: l.leader()}, nil
		}
		former = row.Incarnation // its sessions end with it
		if report, err = l.beginEnding(ctx, from, former); err != nil {
			return nil, err
		}
	}
	r, index, err := l.cfg.Store.Propose(ctx, q.Command)
	result, _ := r.(raftfsm.Result)
	report(err == nil && result.Incarnation > former) // false for a late copy of a NodeUp
	if cmd.Kind == raftfsm.KindNodeJoin && err == nil && result.Code != wire.OK {
		l.releaseName(cmd.Name, cmd.Node)
	}
	switch {
	case errors.Is(err, raftgroup.ErrNotLeader):
		return &wire.ProposeReply{Code: wire.NotLeader, Leader: l.leader()}, nil
	case errors.Is(err, raftgroup.ErrOverloaded):
		return &wire.ProposeReply{Code: wire.Overloaded}, nil
	case err != nil:
		return &wire.ProposeReply{Code: wire.Unknown, Text: err.Error()}, nil
	}
	l.nudge(cmd)
	b, err := result.Encode()
	if err != nil {
		return nil, err
	}
	return &wire.ProposeReply{Code: wire.OK, Index: index, Result: b}, nil
}

// joiner is a new node that has a name and may not have come up yet.
type joiner struct {
	node  wire.NodeID
	until time.Duration // the name is reserved until then
}

// joinerTime is how long a joiner may take to come up. After that, another node can have its name:
// the joiner may have lost its data folder.
const joinerTime = 30 * time.Second

// reserveName refuses a name that another node has just joined with. The table counts a joiner as
// down, and a new node replaces a node of its name that is down. Of two nodes that join at once,
// the first would be removed before it came up, and would never learn that.
func (l *Leader) reserveName(name string, node wire.NodeID) error {
	now, table := clock.Now(), l.cfg.Table
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.joiners, func(_ string, j joiner) bool {
		known, _ := table.Node(j.node)
		return now >= j.until || known.Incarnation > 0 || table.Removed(j.node)
	})
	if first, ok := l.joiners[name]; ok && first.node != node {
		return fmt.Errorf("the name %q belongs to node %s, which is joining: choose another name", name, first.node)
	}
	l.joiners[name] = joiner{node, now + joinerTime}
	return nil
}

// releaseName ends the reservation of a node that could not join.
func (l *Leader) releaseName(name string, node wire.NodeID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.joiners[name].node == node {
		delete(l.joiners, name)
	}
}

// allowed decodes a command and checks it.
func (l *Leader) allowed(from wire.NodeID, command []byte) (*raftfsm.Command, error) {
	cmd, err := l.cfg.Table.Decode(command)
	if err != nil {
		return nil, err
	}
	if err := l.cfg.Table.Check(cmd); err != nil {
		return nil, err
	}
	switch cmd.Kind {
	case raftfsm.KindBatch, raftfsm.KindNodeUp, raftfsm.KindNodeDown, raftfsm.KindNodeKeys, raftfsm.KindNodeStop, raftfsm.KindNodeSigns:
		if cmd.Node != from {
			return nil, errors.New(cmd.Kind.String() + " of another node")
		}
	case raftfsm.KindNodeExpire:
		return nil, errors.New("only a leader expires nodes, by its own timers")
	}
	return cmd, nil
}

// notLeader distinguishes a leader that has not passed its barrier from a node that does not lead.
func (l *Leader) notLeader() wire.Code {
	if l.cfg.Store.IsLeader() {
		return wire.NotReady
	}
	return wire.NotLeader
}

func (l *Leader) leader() wire.NodeID {
	id, _ := l.cfg.Store.Leader()
	return id
}
