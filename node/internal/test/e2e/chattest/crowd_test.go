package chattest

import (
	"fmt"
	"net"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/pgrig"
)

// crowd is devices that have missed one message each.
type crowd struct {
	t        testing.TB
	devices  []*crowdDevice
	position uint64
}

type crowdDevice struct {
	conn   net.Conn
	frames *wire.FrameReader
}

// ask sends a frame, and reads up to the first one of a type.
func (d *crowdDevice) ask(f wire.Frame, want wire.Type) (answer wire.Frame, err error) {
	if err = d.conn.SetDeadline(time.Now().Add(2 * time.Minute)); err == nil {
		_, err = d.conn.Write(wire.AppendFrame(nil, &f))
	}
	for err == nil && answer.Type != want {
		err = d.frames.Next(&answer)
	}
	return answer, err
}

func newCrowd(t testing.TB, store string, size int) *crowd {
	cluster := testcluster.Start(t, 1, func(cfg *node.Config) { cfg.Store, cfg.Idle = store, 20*time.Minute })
	c := &crowd{t: t, devices: make([]*crowdDevice, size+1)}
	c.each(20, func(i int) error {
		conn, err := net.Dial("tcp", cluster.Nodes[0].Addrs().ClientTCP)
		if err != nil {
			return err
		}
		t.Cleanup(func() { _ = conn.Close() })
		c.devices[i] = &crowdDevice{conn, wire.NewFrameReader(conn, 0)}
		login := wire.Frame{Type: wire.TypeLogin, Version: wire.ProtocolVersion, Client: fmt.Sprint("user", i), Instance: 1, Attempt: 1, Keep: 1}
		_, err = c.devices[i].ask(login, wire.TypeWelcome)
		return err
	})
	greet := func(from, to int) (at uint64, _ error) {
		send := wire.Frame{Type: wire.TypeSend, ID: 1, To: fmt.Sprint("user", to), Keep: 1, TimeoutMS: 50_000, Payload: []byte("hello")}
		result, err := c.devices[from].ask(send, wire.TypeResult)
		if err == nil && result.Code != wire.Stored {
			err = fmt.Errorf("%v: %s", result.Code, result.Text)
		}
		return result.At, err
	}
	var err error
	if c.position, err = greet(size, size); err != nil {
		t.Fatal(err)
	}
	c.devices = c.devices[:size]
	c.each(50, func(i int) error {
		_, err := greet(i, (i+1)%size)
		return err
	})
	return c
}

func (c *crowd) each(atOnce int, do func(device int) error) {
	var all errgroup.Group
	all.SetLimit(atOnce)
	for i := range c.devices {
		all.Go(func() error { return do(i) })
	}
	if err := all.Wait(); err != nil {
		c.t.Fatal(err)
	}
}

// sync returns the syncs per second, once each device has its message.
func (c *crowd) sync(atOnce int) float64 {
	began := time.Now()
	c.each(atOnce, func(i int) error {
		_, err := c.devices[i].ask(wire.Frame{Type: wire.TypeSync, ID: 2, At: c.position, Revision: wire.ChatRevision}, wire.TypeDeliver)
		return err
	})
	return float64(len(c.devices)) / time.Since(began).Seconds()
}

// TestCrowdOfSyncsIsServed: more of them come than a node admits at once.
func TestCrowdOfSyncsIsServed(t *testing.T) {
	const devices = 150
	newCrowd(t, "", devices).sync(devices)
}

// BenchmarkSyncCrowd compares the pace of 3,000 syncs at once with that of groups of 20.
func BenchmarkSyncCrowd(b *testing.B) {
	const devices = 3000
	network := pgrig.Start(b).Network()
	all := newCrowd(b, network.URL("imroute")+"?pool_max_conns=4", devices+600)
	few := *all
	few.devices, all.devices = all.devices[devices:], all.devices[:devices]
	network.SetRoundTrip(20 * time.Millisecond)
	var inGroups, atOnce float64
	for b.Loop() {
		inGroups, atOnce = few.sync(20), all.sync(devices)
	}
	b.ReportMetric(inGroups, "in-groups/s")
	b.ReportMetric(atOnce, "at-once/s")
	b.ReportMetric(100*atOnce/inGroups, "%")
}
