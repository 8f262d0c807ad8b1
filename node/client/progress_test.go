package client

import (
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
)

// stall is how long TCP may stay silent after a line was down for 20 s.
const stall = 42 * time.Second

// withOneSession runs a story, in which the client must keep its first connection.
func withOneSession(t *testing.T, story func(*testing.T, *Client, *fakeConn)) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, "a:1", "b:1")
		cfg := n.config("a:1", "b:1")
		cfg.Timeout = wire.MaxTimeout
		var fc *fakeConn
		c := open(t, cfg, func() { fc = n.nodes["a:1"].welcome(1) })
		story(t, c, fc)
		if got := n.dialed(); len(got) != 1 {
			t.Errorf("dialed %v", got)
		}
		shut(t, c)
	})
}

// The client awaits a result meanwhile, and would leave a silent node on a fast line after 3 s.
func TestSlowDownloadOutlastsAStall(t *testing.T) {
	withOneSession(t, func(t *testing.T, c *Client, fc *fakeConn) {
		results := asyncResults(t, c, wire.AckOwner, 1)
		id := fc.want(wire.TypeSend).ID
		frame := wire.AppendFrame(nil, &wire.Frame{
			Type: wire.TypeDeliver, From: "ann", Instance: 7, ID: 1, Epoch: 1, Payload: make([]byte, 500_000),
		})
		for at := 0; at < len(frame); at += 4000 {
			if time.Sleep(125 * time.Millisecond); at == 100_000 {
				time.Sleep(stall)
			}
			if _, err := fc.conn.Write(frame[at:min(at+4000, len(frame))]); err != nil {
				t.Fatalf("after %d bytes: %v", at, err)
			}
		}
		fc.result(id, wire.Delivered)
		if m, r := receive(t, c), <-results; len(m.Payload) != 500_000 || r.Code != wire.Delivered {
			t.Errorf("a message of %d bytes, and the result %v", len(m.Payload), r)
		}
	})
}

// The network has accepted the whole message at once, and the node shows how it arrives.
func TestSlowUploadOutlastsAStall(t *testing.T) {
	withOneSession(t, func(t *testing.T, c *Client, fc *fakeConn) {
		results := make(chan Result, 1)
		if _, err := c.SendAsync("bob", make([]byte, 500_000), wire.AckOwner, 5*time.Minute, func(r Result) { results <- r }); err != nil {
			t.Fatal(err)
		}
		id := fc.want(wire.TypeSend).ID
		for i := range 125 {
			if time.Sleep(500 * time.Millisecond); i == 40 {
				time.Sleep(stall)
			}
			fc.send(wire.Frame{Type: wire.TypePong})
		}
		fc.result(id, wire.Delivered)
		if r := <-results; r.Code != wire.Delivered {
			t.Errorf("result %v", r)
		}
	})
}

// Later pings must not restart the wait for the first one.
func TestSilentNodeIsLeftAfterALargeMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, "a:1", "b:1")
		c := open(t, n.config("a:1", "b:1"), func() { n.nodes["a:1"].welcome(1) })
		start := time.Now()
		if _, err := c.SendAsync("bob", make([]byte, 500_000), wire.AckNone, 0, nil); err != nil {
			t.Fatal(err)
		}
		n.nodes["b:1"].welcome(2)
		if took := time.Since(start); took > 46*time.Second {
			t.Errorf("went elsewhere after %s", took)
		}
		shut(t, c)
	})
}
