package mesh

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"github.com/quic-go/quic-go"

	"imroute/mesh/wire"
)

// Layer names the streams of one protocol between members.
type Layer int

const (
	RoutingRaft Layer = iota // Raft of the routing table
	HistoryRaft              // Raft of stored conversations
	HistoryFeed              // stored messages on their way to and from the node that writes them
	layers
)

// streams says how the streams of each layer are recognised.
var streams = [layers]struct {
	on    connKind
	first byte
}{{kindRaft, streamRaft}, {kindHistory, streamRaft}, {kindHistory, streamFeed}}

// raftLayer is a raft.StreamLayer over the connections of the mesh.
type raftLayer struct {
	m        *Mesh
	layer    Layer
	incoming chan *streamConn
	open     context.Context // ends with Close
	close    context.CancelFunc
	taken    atomic.Bool // Layer has returned it
}

func newRaftLayer(m *Mesh, l Layer) *raftLayer {
	r := &raftLayer{m: m, layer: l, incoming: make(chan *streamConn)}
	r.open, r.close = context.WithCancel(m.ctx)
	return r
}

// Layer returns a stream layer for raft.NetworkTransport. Its addresses are node ids, so a node may
// change its network address. Closing a layer leaves the mesh open, and Layer then returns a new
// one.
func (m *Mesh) Layer(l Layer) raft.StreamLayer {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.layers[l].open.Err() != nil && m.ctx.Err() == nil {
		m.layers[l] = newRaftLayer(m, l)
	}
	m.layers[l].taken.Store(true)
	return m.layers[l]
}

// layerOf returns the layer of a peer's stream, or nil.
func (m *Mesh) layerOf(on connKind, first byte) *raftLayer {
	m.mu.Lock()
	defer m.mu.Unlock()
	for l, s := range streams {
		if s.on == on && s.first == first {
			return m.layers[l]
		}
	}
	return nil
}

// acceptWait is how long a new stream waits for Accept, for example while Raft starts.
const acceptWait = 5 * time.Second

// deliver hands a peer's stream to Accept.
func (r *raftLayer) deliver(c *streamConn) {
	select {
	case r.incoming <- c:
	case <-r.open.Done():
		_ = c.Close()
	case <-time.After(acceptWait):
		if r.taken.Load() { // otherwise the layer's user has not started, and reports the cause itself
			r.m.log.Warn("a peer's stream was refused: nobody accepts", "peer", c.remote, "layer", int(r.layer))
		}
		_ = c.Close()
	}
}

// Accept returns the next stream of a peer.
func (r *raftLayer) Accept() (net.Conn, error) {
	select {
	case c := <-r.incoming:
		return c, nil
	case <-r.open.Done():
		return nil, net.ErrClosed
	}
}

// Close ends Accept and Dial. Streams that Accept and Dial returned stay open.
func (r *raftLayer) Close() error {
	r.close()
	return nil
}

// Addr is this node's id.
func (r *raftLayer) Addr() net.Addr { return nodeAddr(r.m.self) }

// Dial opens a stream to a node. The address is the node's id.
func (r *raftLayer) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	id, err := wire.ParseNodeID(string(address))
	if err != nil {
		return nil, fmt.Errorf("address: %w", err)
	}
	if r.open.Err() != nil {
		return nil, net.ErrClosed
	}
	ctx, cancel := context.WithTimeout(r.open, cmp.Or(timeout, r.m.limits.callTimeout))
	defer cancel()
	p, err := r.m.memberOrErr(id)
	if err != nil {
		return nil, fmt.Errorf("open a stream: %w", err)
	}
	_, st, err := p.openStream(ctx, streams[r.layer].on)
	if err != nil {
		return nil, r.m.callFailed(ctx, id, false, err)
	}
	deadline, _ := ctx.Deadline()
	_ = st.SetWriteDeadline(deadline)
	if _, err := st.Write([]byte{streams[r.layer].first}); err != nil {
		resetStream(st)
		return nil, r.m.callFailed(ctx, id, false, err)
	}
	_ = st.SetWriteDeadline(time.Time{})
	return newStreamConn(st, r.m.self, id), nil
}

// nodeAddr is a node id as a net.Addr.
type nodeAddr wire.NodeID

func (nodeAddr) Network() string  { return "imroute" }
func (a nodeAddr) String() string { return wire.NodeID(a).String() }

// streamConn is a stream as a net.Conn between two nodes.
type streamConn struct {
	bothWays
	local, remote nodeAddr
}

func newStreamConn(st *quic.Stream, local, remote wire.NodeID) *streamConn {
	return &streamConn{bothWays{Stream: st}, nodeAddr(local), nodeAddr(remote)}
}

func (c *streamConn) LocalAddr() net.Addr  { return c.local }
func (c *streamConn) RemoteAddr() net.Addr { return c.remote }
