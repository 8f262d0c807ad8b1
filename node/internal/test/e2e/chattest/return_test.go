package chattest

import (
	"context"
	"net"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/wait"
)

// network is a client's way to the nodes. When it fails, the node does not notice.
type network struct {
	t *testing.T

	mu   sync.Mutex
	node string // where connections lead; empty: nowhere
	conn net.Conn
}

// halfOpen is a connection whose end does not reach the node.
type halfOpen struct{ net.Conn }

func (c halfOpen) Close() error { return c.SetDeadline(time.Unix(1, 0)) }

// SetReadDeadline keeps the SDK from lifting the deadline of Close.
func (halfOpen) SetReadDeadline(time.Time) error { return nil }

func (n *network) dial(ctx context.Context, _, _ string) (net.Conn, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.node == "" {
		return nil, net.ErrClosed
	}
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", n.node)
	if err != nil {
		return nil, err
	}
	n.t.Cleanup(func() { _ = conn.Close() })
	n.conn = halfOpen{conn}
	return n.conn, nil
}

// change breaks the connection, and leads the next ones to a node.
func (n *network) change(node string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.node = node
	_ = n.conn.Close() // it may be broken already
}

func TestReturnIfFree(t *testing.T) {
	w := &world{Cluster: testcluster.Start(t, 2), t: t}
	here, there := w.Nodes[0].Addrs().ClientTCP, w.Nodes[1].Addrs().ClientTCP
	dial := func(id string, evicts bool) (*client.Client, *network) {
		way := &network{t: t, node: here}
		c, err := client.Dial(w.ctx(), client.Config{
			Addrs: []string{here}, Client: id, EvictOnReturn: evicts, DialContext: way.dial, BackoffMax: 50 * time.Millisecond,
		})
		w.check(err)
		t.Cleanup(func() {
			way.change("") // so that Close does not wait for the node
			_ = c.Close(context.Background())
		})
		return c, way
	}
	returns := func(c *client.Client, way *network, node string) {
		t.Helper()
		before := c.State().Epoch
		way.change(node)
		wait.Until(t, "the next session", func() bool { return c.State().Kind == client.Connected && c.State().Epoch > before })
	}
	ends := func(c *client.Client, want wire.Code) {
		t.Helper()
		wait.Until(t, "the end of a client", func() bool { return c.Err() != nil })
		w.refused("its end", c.Err(), want)
	}

	first, _ := dial("ann", false)
	older, way := dial("ann", false)
	ends(first, wire.Replaced) // the first login takes the id over
	returns(older, way, here)  // the node still has the former session
	returns(older, way, there)

	way.change("")
	newer, _ := dial("ann", false)
	way.change(there)
	ends(older, wire.AlreadyOnline)
	_, err := newer.Conversations(w.ctx(), client.ListPage{})
	w.check(err)

	_, way = dial("bob", true)
	way.change("")
	newer, _ = dial("bob", false)
	way.change(there)
	ends(newer, wire.Replaced)
}
