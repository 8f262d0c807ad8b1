//go:build linux

package examplestest

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/coder/websocket/wsjson"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/auth"
	"imroute/node/internal/test/faults"
	"imroute/testdata/kit/wait"
)

// cluster is the nodes n1 to n3, which require tokens.
type cluster struct {
	t     *testing.T
	nodes map[string]*faults.Node
	admin *admin.Client // of n1
}

func startCluster(t *testing.T) *cluster {
	t.Helper()
	timings := faults.DefaultTimings()
	timings.Quiet = time.Minute
	started := faults.Start(t, faults.Options{Timings: timings, Args: []string{"--dev=false"}})
	c := &cluster{t: t, nodes: map[string]*faults.Node{}, admin: started.Nodes[0].Admin()}
	for _, n := range started.Nodes {
		c.nodes[n.Name] = n
	}
	return c
}

func (c *cluster) url(node string) string { return "ws://" + c.nodes[node].ClientWS + "/v1/ws" }

func (c *cluster) token(user string) (token string) {
	c.t.Helper()
	wait.For(c.t, "a login token", func() error {
		made, err := c.admin.ClientToken(c.t.Context(), wire.ClientID{ID: user}, time.Hour, auth.Lists{})
		token = made.Token
		return err
	})
	return token
}

func (c *cluster) drain(node string, cancel bool) {
	c.t.Helper()
	wait.For(c.t, "a change of the node's state", func() error {
		_, err := c.admin.Drain(c.t.Context(), node, cancel)
		return err
	})
}

type frame = map[string]any

// peer is the user ann at n1. It writes frames as they are given, so it can repeat a message and
// hold back an acknowledgement.
type peer struct {
	t    *testing.T
	conn *websocket.Conn
	ids  int
}

func (c *cluster) connectPeer() *peer {
	c.t.Helper()
	p := &peer{t: c.t}
	attempt := 0
	wait.For(c.t, "the login of ann", func() (err error) {
		p.conn, _, err = websocket.Dial(c.t.Context(), c.url("n1"), &websocket.DialOptions{Subprotocols: []string{"imroute.v1.json"}})
		if err != nil {
			return err
		}
		p.conn.SetReadLimit(1 << 20)
		attempt++
		p.write(frame{"type": "login", "version": 1, "client": "ann", "instance": "7", "attempt": fmt.Sprint(attempt), "token": c.token("ann")})
		if answer := p.read(); answer["type"] != "welcome" {
			_ = p.conn.CloseNow()
			return fmt.Errorf("%v", answer)
		}
		return nil
	})
	pinged := make(chan struct{})
	go p.ping(pinged)
	c.t.Cleanup(func() {
		<-pinged
		_ = p.conn.CloseNow()
	})
	return p
}

func (p *peer) ping(done chan<- struct{}) {
	defer close(done)
	for {
		select {
		case <-time.After(5 * time.Second):
			_ = wsjson.Write(p.t.Context(), p.conn, frame{"type": "ping"}) // read reports a failure
		case <-p.t.Context().Done():
			return
		}
	}
}

// write gives the frame an id if it needs one. Written again, the frame is a repeat.
func (p *peer) write(f frame) {
	p.t.Helper()
	if f["id"] == nil && f["type"] != "login" {
		p.ids++
		f["id"] = fmt.Sprint(p.ids)
	}
	if err := wsjson.Write(p.t.Context(), p.conn, f); err != nil {
		p.t.Fatal(err)
	}
}

// read returns the next frame that is not a pong.
func (p *peer) read() frame {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.t.Context(), patience)
	defer cancel()
	for {
		var f frame
		if err := wsjson.Read(ctx, p.conn, &f); err != nil {
			p.t.Fatal(err)
		}
		if f["type"] != "pong" {
			return f
		}
	}
}

// expect returns the next frame, which must have the given value in a field.
func (p *peer) expect(field, want string) frame {
	p.t.Helper()
	f := p.read()
	if f[field] != want {
		p.t.Fatalf("ann got %.200v, want %s %.200q", f, field, want)
	}
	return f
}

// send sends a message and checks the name of its result.
func (p *peer) send(message frame, result string) {
	p.t.Helper()
	message["type"], message["timeout_ms"] = "send", 60_000
	p.write(message)
	p.expect("reason", result)
}

func (p *peer) acknowledge(message frame) {
	p.t.Helper()
	p.write(frame{"type": "ack", "instance": message["instance"], "id": message["id"]})
}
