// Package restart decides whether a process may take the place of a node's former one: see MayReplace. It also
// spreads the proof that the former process is gone, so that nobody waits for its lease or for an election
// time-out. The proof comes from the next process, or from a process that stops itself. DESIGN.md of package ownership
// has the rules.
//
// A notice only saves time. If it is lost, the incarnation ends with its lease or with the node's next one.
package restart

import (
	"context"
	"maps"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/allnodes"
	"imroute/node/internal/base/work"
	"imroute/raftfsm"
)

// MayReplace reports whether a process at the mesh address addr may end the incarnation in its node's row, and
// begin the next one. members is the size of the cluster, and sameLock is datadir.Dir.SameLock.
//
// A live incarnation may still deliver. So a process ends it only with proof that the former process is gone: it
// holds the same lock, and has the same address. A clone of the disk lacks the first, and a clone of a running
// machine the second. Any other process waits until the leader has ended the incarnation with its lease. Only
// the single node of a cluster never waits, because a clone of it is a cluster of its own.
func MayReplace(row raftfsm.Node, members int, addr string, sameLock bool) bool {
	return row.State == raftfsm.Down || members == 1 || sameLock && addr == row.Addrs.Mesh
}

const (
	// peerWait bounds the wait for members that do not confirm a notice.
	peerWait = time.Second
	// announceWait leaves a member the time to wait for the others.
	announceWait = peerWait + 500*time.Millisecond
	// remembered bounds the notices that are kept of each node.
	remembered = 64
)

// notice says that the processes of a node up to a boot take no further part in the cluster.
type notice struct {
	Node wire.NodeID `cbor:"1,keyasint"`
	Boot wire.Boot   `cbor:"2,keyasint"`
	// Successor is the mesh's number of the next process. 0: the notice is from the process that stops.
	Successor uint64 `cbor:"3,keyasint,omitempty"`
	// Expire asks the leader to end the incarnation. All of its holders are fenced.
	Expire bool `cbor:"4,keyasint,omitempty"`
}

// Mesh connects the members. *mesh.Mesh implements it, and describes the methods.
type Mesh interface {
	Process() uint64
	Announce(ctx context.Context, to wire.NodeID, notice []byte) error
	DropFormer(id wire.NodeID, successor uint64)
	Connected(wire.NodeID) bool
	Call(ctx context.Context, to wire.NodeID, kind wire.CallKind, req []byte) ([]byte, error)
}

// Peers knows the members, also before the table is loaded. *cluster.Peers implements it.
type Peers interface {
	Others() []wire.NodeID
	// Boot returns the latest boot of a member that this node knows of.
	Boot(wire.NodeID) wire.Boot
}

// Config is what Notices work with. Every field is required.
type Config struct {
	Self  wire.NodeID
	Mesh  Mesh
	Peers Peers
	// Elections has raftgroup.Store.ReplaceLeader of each Raft group.
	Elections []func(ctx context.Context, gone wire.NodeID)
	// Expire is leader.Leader.Gone.
	Expire func(wire.NodeID, wire.Boot)
}

// Notices sends the notices of one node and acts on those of others. Its methods are safe for concurrent use.
type Notices struct {
	cfg   Config
	ctx   context.Context
	group work.Group

	mu     sync.Mutex
	latest map[wire.NodeID][]*handling
}

// handling is a notice that this node acts on.
type handling struct {
	notice
	once sync.Once
	done chan struct{}
}

// New returns Notices whose goroutines end with ctx.
func New(ctx context.Context, cfg Config) *Notices {
	return &Notices{cfg: cfg, ctx: ctx, latest: map[wire.NodeID][]*handling{}}
}

// Wait returns when every goroutine has ended. The context given to New must have ended.
func (s *Notices) Wait() { s.group.Wait() }

// Announce reports in the background that this node's processes up to boot are gone. fenced says that they
// have left no guests. The channel is closed once a member has answered, or none will.
func (s *Notices) Announce(boot wire.Boot, fenced bool) <-chan struct{} {
	answered := make(chan struct{})
	finish := sync.OnceFunc(func() { close(answered) })
	announce := func() {
		defer finish()
		ctx, cancel := context.WithTimeout(s.ctx, announceWait)
		defer cancel()
		n := notice{Node: s.cfg.Self, Boot: boot, Successor: s.cfg.Mesh.Process(), Expire: fenced}
		s.toOthers(n, func(to wire.NodeID, encoded []byte) {
			if s.cfg.Mesh.Announce(ctx, to, encoded) == nil {
				finish()
			}
		})
	}
	if boot == 0 || !s.group.Go(announce) {
		finish()
	}
	return answered
}

// Resign reports that this process, whose last incarnation began with boot, stops. With expire, all of its
// holders must be fenced. Resign needs no disk and no leader, and works after the context of New has ended.
func (s *Notices) Resign(ctx context.Context, boot wire.Boot, expire bool) {
	s.broadcast(ctx, notice{Node: s.cfg.Self, Boot: boot, Expire: expire})
}

// Succeeded is mesh.Config.Succeeded. It returns once the other members have the notice too.
func (s *Notices) Succeeded(ctx context.Context, from wire.NodeID, encoded []byte) {
	var n notice
	if wire.Unmarshal(encoded, &n) != nil || n.Node != from || !s.current(n) {
		return
	}
	select {
	case <-s.take(n):
	case <-ctx.Done():
	}
}

// Handle answers a wire.CallGone. After the answer, this node reads nothing more from a replaced process.
func (s *Notices) Handle(_ context.Context, _ wire.NodeID, encoded []byte) ([]byte, error) {
	var n notice
	if err := wire.Unmarshal(encoded, &n); err != nil {
		return nil, wire.Errorf(wire.BadRequest, "request: %v", err)
	}
	if s.current(n) {
		s.take(n)
	}
	return nil, nil
}

// current is false for a late notice, and for one from an older copy of a data folder.
func (s *Notices) current(n notice) bool {
	known := s.cfg.Peers.Boot(n.Node)
	return n.Node != s.cfg.Self && known != 0 && n.Boot >= known
}

// take acts on a notice once. The channel is closed when the incarnation may end.
func (s *Notices) take(n notice) <-chan struct{} {
	h := s.handlingOf(n)
	h.once.Do(func() { s.act(n, h.done) })
	return h.done
}

// handlingOf remembers several notices of a node, because those of quick restarts cross on their way. Each
// would otherwise count as new again, and circle between the members.
func (s *Notices) handlingOf(n notice) *handling {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.latest, func(id wire.NodeID, _ []*handling) bool { return s.cfg.Peers.Boot(id) == 0 }) // no longer a member
	known := s.latest[n.Node]
	for _, h := range known {
		if h.notice == n {
			return h
		}
	}
	h := &handling{notice: n, done: make(chan struct{})}
	s.latest[n.Node] = append(known[max(len(known)+1-remembered, 0):], h)
	return h
}

func (s *Notices) act(n notice, done chan<- struct{}) {
	if n.Successor != 0 {
		s.cfg.Mesh.DropFormer(n.Node, n.Successor)
	}
	for _, elect := range s.cfg.Elections {
		s.group.Go(func() { elect(s.ctx, n.Node) })
	}
	s.group.Go(func() {
		defer close(done)
		// The last packets of the process may still be on their way to some member. That one must drop
		// the connection before the clients can return and send newer messages.
		s.broadcast(s.ctx, n)
		if n.Expire {
			s.cfg.Expire(n.Node, n.Boot)
		}
	})
}

// broadcast returns when the connected members have confirmed a notice, or after peerWait.
func (s *Notices) broadcast(ctx context.Context, n notice) {
	ctx, cancel := context.WithTimeout(ctx, peerWait)
	defer cancel()
	s.toOthers(n, func(to wire.NodeID, encoded []byte) {
		if s.cfg.Mesh.Connected(to) {
			_, _ = s.cfg.Mesh.Call(ctx, to, wire.CallGone, encoded) // it only saves time
		}
	})
}

// toOthers runs send concurrently for each member that a notice is not about, and waits for all.
func (s *Notices) toOthers(n notice, send func(to wire.NodeID, encoded []byte)) {
	encoded, _ := wire.Marshal(n) // numbers always encode
	allnodes.Each(s.cfg.Peers.Others(), func(_ int, id wire.NodeID) {
		if id != n.Node {
			send(id, encoded)
		}
	})
}
