package raftgroup

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"imroute/mesh/wire"
)

// transport is raft.NetworkTransport over the configured layer. Its addresses are node ids.
type transport struct {
	*raft.NetworkTransport
	local     raft.ServerAddress
	conns     *connTracker
	heartbeat time.Duration // Config.Heartbeat

	// Fixed before Raft starts.
	reach   func(peer raft.ServerAddress, term uint64)
	durable func(index uint64) bool
	configs *configTracker
	leader  *atomic.Pointer[published]

	sendSnapshot func(installCall, io.Reader) error        // fixed before Raft starts
	ownEntry     func(index, term uint64) (position, bool) // fixed before Raft starts

	mu        sync.Mutex
	followers map[raft.ServerAddress]progress      // guarded by mu
	resting   map[raft.ServerAddress]chan struct{} // guarded by mu: see beginRest
	logEnd    uint64                               // guarded by mu: see logGrows
}

// progress is what the leader has seen of a follower in one term.
type progress struct {
	term uint64
	has  uint64 // the last entry that it has confirmed
	held holdup

	lastLog  uint64 // where it says that its log ends
	answered time.Time
	settled  bool // it knows that all its entries are committed

	copying uint64   // the index of the snapshot whose copy is on its way, or 0
	offered position // where its last copy continues, if it has installed that
}

var (
	_ raft.Transport   = (*transport)(nil)
	_ raft.WithPreVote = (*transport)(nil)
	_ raft.WithClose   = (*transport)(nil)
)

func newTransport(cfg Config) *transport {
	conns := &connTracker{StreamLayer: cfg.Layer}
	conns.open, conns.end = context.WithCancel(context.Background())
	return &transport{
		NetworkTransport: raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
			Logger:  newRaftLog(cfg.Logger),
			Stream:  conns,
			MaxPool: 3,
			Timeout: cfg.RPCTimeout,
			// Issue 612: a failed append in the pipeline can end replication to a follower for
			// ever, while heartbeats go on. With one request in flight there is no pipeline. That
			// costs almost nothing, because entries are batches.
			MaxRPCsInFlight: 1,
		}),
		local:     raft.ServerAddress(cfg.Local.String()),
		conns:     conns,
		followers: map[raft.ServerAddress]progress{},
		resting:   map[raft.ServerAddress]chan struct{}{},
		heartbeat: cfg.Heartbeat,
	}
}

// SetHeartbeatHandler does nothing on purpose. Issue 695: the fast path handles a heartbeat in the
// transport's goroutine while the main loop may be appending as leader. Both change term and state,
// and committed logs have diverged. Without a handler, heartbeats go through the main loop.
func (t *transport) SetHeartbeatHandler(func(raft.RPC)) {}

// AppendEntries waits until the peer can be reached before it fails. After each failure Raft waits
// longer, up to 10 s, and nothing shortens that. A member that was away for a minute would get no
// entries for another ten seconds. A cluster that needs its vote would have no quorum for that
// time.
func (t *transport) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	// Such an entry was read after this member had lost its leadership.
	if len(args.Entries) > 0 && args.Entries[0].Type == inSnapshot {
		return ErrNotLeader
	}
	if isHeartbeat(args) {
		t.paceHeartbeat(target)
	} else if t.rest(target, args) {
		*resp = raft.AppendEntriesResponse{Term: args.Term, LastLog: args.PrevLogEntry, Success: true}
		return nil
	}
	t.reach(target, args.Term)
	for {
		part, rest := splitRequest(args)
		if err := t.appendMissing(id, target, part, resp); err != nil || !resp.Success || rest == nil {
			return err
		}
		args = rest
	}
}

// appendPart sends one request, and notes the follower's progress.
func (t *transport) appendPart(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	began := time.Now()
	err := t.NetworkTransport.AppendEntries(id, target, args, resp)
	took, last := time.Since(began), args.PrevLogEntry+uint64(len(args.Entries))
	if err != nil || isHeartbeat(args) {
		t.noteContact(target, args.Term, resp, err)
		return err
	}
	if len(args.Entries) > 0 && !t.durable(last) { // see overlap.go
		return ErrClosed
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.followers[target]
	if p.term != args.Term {
		p = progress{term: args.Term}
	}
	p.lastLog, p.answered = resp.LastLog, time.Now()
	p.settled = resp.Success && args.LeaderCommitIndex == last
	if resp.Success {
		p.has = last
	}
	if len(args.Entries) > 0 {
		p.held.note(took, time.Since(began))
	}
	t.followers[target] = p
	return nil
}

// InstallSnapshot leaves it to the store what the follower gets.
func (t *transport) InstallSnapshot(
	id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader,
) error {
	return t.sendSnapshot(installCall{id, target, args, resp}, data)
}

func (t *transport) progress(id wire.NodeID, term uint64) progress {
	t.mu.Lock()
	defer t.mu.Unlock()
	if p := t.followers[raft.ServerAddress(id.String())]; p.term == term {
		return p
	}
	return progress{}
}

// LocalAddr returns the node's id. The Raft configuration has ids as addresses, whatever the
// network address is.
func (t *transport) LocalAddr() raft.ServerAddress { return t.local }

// Close closes the layer and every stream, and waits until no handler of an incoming stream is
// left. raft.NetworkTransport alone would leave pooled and accepted streams open, with one
// goroutine reading from each accepted stream.
func (t *transport) Close() error {
	err := t.NetworkTransport.Close()
	t.CloseStreams()
	return errors.Join(err, t.conns.closeAll())
}

// connTracker closes all streams of a layer when the layer closes.
type connTracker struct {
	raft.StreamLayer
	open context.Context // ends with closeAll
	end  context.CancelFunc

	serveSide atomic.Pointer[func(request byte, conn net.Conn)] // set before Raft starts

	mu       sync.Mutex     // held while open ends
	handlers sync.WaitGroup // of incoming streams; Add is called under mu while open lasts
}

func (c *connTracker) Accept() (net.Conn, error) {
	conn, err := c.StreamLayer.Accept()
	if err != nil {
		return nil, err
	}
	return c.track(&acceptedConn{Conn: conn, serve: func(request byte, conn net.Conn) {
		if serve := c.serveSide.Load(); serve != nil {
			(*serve)(request, conn)
		}
	}}, true)
}

func (c *connTracker) Dial(addr raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	if c.open.Err() != nil {
		return nil, ErrClosed
	}
	conn, err := c.StreamLayer.Dial(addr, timeout)
	if err != nil {
		return nil, err
	}
	return c.track(&progressConn{Conn: conn}, false)
}

func (c *connTracker) track(conn net.Conn, incoming bool) (net.Conn, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.open.Err() != nil {
		return nil, errors.Join(ErrClosed, conn.Close())
	}
	if incoming {
		c.handlers.Add(1)
	}
	forget := context.AfterFunc(c.open, func() { _ = conn.Close() }) // an error would not matter any more
	return &trackedConn{conn, sync.OnceFunc(func() {
		forget()
		if incoming { // Add(0) after the end would count as a new use
			c.handlers.Done()
		}
	})}, nil
}

// closeAll closes all streams and waits a while for the handlers.
func (c *connTracker) closeAll() error {
	c.mu.Lock()
	c.end()
	c.mu.Unlock()
	ended := make(chan struct{})
	go func() {
		c.handlers.Wait()
		close(ended)
	}()
	select {
	case <-ended:
		return nil
	case <-time.After(5 * time.Second):
		return errors.New("some incoming Raft streams did not end")
	}
}

// trackedConn is an open stream. The handler of an accepted stream closes it last.
type trackedConn struct {
	net.Conn
	ended func()
}

func (t *trackedConn) Close() error {
	t.ended()
	return t.Conn.Close()
}
