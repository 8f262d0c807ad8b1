package gateway

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coder/websocket"

	"imroute/mesh/wire"
	"imroute/node/internal/transport"
)

// These tests put a client behind a slow line, in virtual time and with the default settings.

// slowLine is a client's end of a pipe. It moves 8 kB a second in each direction.
type slowLine struct {
	net.Conn
	stalled atomic.Int64 // until this Unix time in nanoseconds
	got     atomic.Int64 // bytes
}

const lineStep = 800 // bytes in a tenth of a second

func (l *slowLine) stall(d time.Duration) { l.stalled.Store(time.Now().Add(d).UnixNano()) }

func (l *slowLine) pause() {
	time.Sleep(100 * time.Millisecond)
	time.Sleep(time.Until(time.Unix(0, l.stalled.Load())))
}

func (l *slowLine) Read(b []byte) (int, error) {
	l.pause()
	n, err := l.Conn.Read(b[:min(len(b), lineStep)])
	l.got.Add(int64(n))
	return n, err
}

func (l *slowLine) Write(b []byte) (n int, err error) {
	for n < len(b) && err == nil {
		l.pause()
		var more int
		more, err = l.Conn.Write(b[n:min(len(b), n+lineStep)])
		n += more
	}
	return n, err
}

type pipeListener struct {
	conns chan net.Conn
	close func()
}

func newPipeListener() *pipeListener {
	conns := make(chan net.Conn)
	return &pipeListener{conns, sync.OnceFunc(func() { close(conns) })}
}

func (l *pipeListener) Accept() (net.Conn, error) {
	if c, ok := <-l.conns; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (l *pipeListener) Close() error   { l.close(); return nil }
func (l *pipeListener) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1} }

// slowClient is logged in at a node whose lease always has four seconds left.
type slowClient struct {
	client
	*rig
	line    *slowLine
	session *Session
}

func onEachSlowLine(t *testing.T, test func(*testing.T, *slowClient)) {
	cert := selfSigned(t)
	for _, via := range []string{"tcp", "tls", "ws", "wss", "ws-binary"} {
		t.Run(via, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(t, newSlowClient(t, via, cert)) })
		})
	}
}

func newSlowClient(t *testing.T, via string, cert tls.Certificate) *slowClient {
	web, secure := strings.HasPrefix(via, "ws"), via == "tls" || via == "wss"
	listener := newPipeListener()
	r := newRig(t, func(c *Config, n *fakeNode) {
		c.Listen = func(context.Context, string, string) (net.Listener, error) { return listener, nil }
		if web {
			c.TCP = ""
		} else {
			c.WS = ""
		}
		if secure {
			c.TLS = &tls.Config{Certificates: []tls.Certificate{cert}, SessionTicketsDisabled: true}
		}
		n.send = func(s *Session, f *wire.Frame) { s.Result(f.ID, wire.Delivered, "", "") }
		n.lease.Store(new(func() time.Duration { return 4 * time.Second }))
	})
	ours, theirs := net.Pipe()
	listener.conns <- theirs
	t.Cleanup(func() { _ = ours.Close() })
	c := &slowClient{rig: r, line: &slowLine{Conn: ours}}
	nc := net.Conn(c.line)
	if secure {
		encrypted := tls.Client(nc, &tls.Config{InsecureSkipVerify: true})
		if err := encrypted.Handshake(); err != nil {
			t.Fatal(err)
		}
		nc = encrypted
	}
	c.client = &tcpClient{t, nc}
	if via == "ws-binary" {
		c.client = binaryClientOf(t, openWebSocketOver(t, nc, transport.BinarySubprotocol).ws)
	} else if web {
		c.client = openWebSocketOver(t, nc, Subprotocol)
	}
	c.session = r.login(c.client, "bob")
	synctest.Wait()
	return c
}

func openWebSocketOver(t *testing.T, nc net.Conn, subprotocol string) *wsClient {
	over := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return nc, nil }}
	options := &websocket.DialOptions{Subprotocols: []string{subprotocol}, HTTPClient: &http.Client{Transport: over}}
	ws, _, err := websocket.Dial(t.Context(), "ws://127.0.0.1:1"+transport.PathWS, options)
	if err != nil {
		t.Fatal(err)
	}
	ws.SetReadLimit(8 << 20)
	t.Cleanup(func() { _ = ws.CloseNow() })
	return &wsClient{t, ws}
}

// await reads up to the next frame that is no pong.
func (c *slowClient) await(want wire.Type) (f wire.Frame) {
	c.t.Helper()
	for f.Type = wire.TypePong; f.Type == wire.TypePong; {
		if err := c.recv(&f); err != nil {
			c.t.Fatalf("no %s: %v; the session has ended with %v", want, err, c.session.CloseCode())
		}
	}
	if f.Type != want {
		c.t.Fatalf("got %s (%v), want %s", f.Type, f.Code, want)
	}
	return f
}

var halfMegabyte = strings.Repeat("x", 500_000)

// The client sends no ping meanwhile, as a device with one thread cannot.
func TestSlowDownloadWithAStall(t *testing.T) {
	onEachSlowLine(t, func(t *testing.T, c *slowClient) {
		var rc receipts
		c.session.deliverCode(message(1, wire.AckOwner, halfMegabyte), &rc, nil)
		for id := uint64(2); id <= 1001; id++ {
			c.session.deliverCode(message(id, wire.AckOwner, "small"), &rc, nil)
		}
		time.AfterFunc(15*time.Second, func() { c.line.stall(42 * time.Second) }) // 20 s, and the pause of TCP
		for id := uint64(1); id <= 1001; id++ {
			if f := c.await(wire.TypeDeliver); f.ID != id {
				t.Fatalf("got message %d, want %d", f.ID, id)
			}
		}
		synctest.Wait()
		if rc.of(1) != wire.Delivered || rc.of(1001) != wire.Delivered {
			t.Errorf("the sender is told %v and %v", rc.of(1), rc.of(1001))
		}
	})
}

func TestSlowUploadWithAStall(t *testing.T) {
	onEachSlowLine(t, func(t *testing.T, c *slowClient) {
		time.AfterFunc(15*time.Second, func() { c.line.stall(42 * time.Second) })
		c.send(&wire.Frame{Type: wire.TypeSend, To: "alice", ID: 1, Ack: wire.AckOwner, Payload: []byte(halfMegabyte)})
		if f := c.await(wire.TypeResult); f.Code != wire.Delivered {
			t.Errorf("the result is %v", f.Code)
		}
	})
}

// endsAfter checks when and why the session ends. Meanwhile it calls do, if not nil, every five seconds.
func (c *slowClient) endsAfter(least time.Duration, why wire.Code, do func()) {
	c.t.Helper()
	for range least/(5*time.Second) - 1 {
		time.Sleep(5 * time.Second)
		if do != nil {
			do()
		}
	}
	if code := c.session.CloseCode(); code != wire.None {
		c.t.Fatalf("the session has ended early with %v", code)
	}
	time.Sleep(9 * time.Second)
	if code := c.session.CloseCode(); code != why {
		c.t.Errorf("after %v the session has the code %v, want %v", least, code, why)
	}
}

func TestNoProgressEndsTheSession(t *testing.T) {
	t.Run("frozen", func(t *testing.T) {
		onEachSlowLine(t, func(_ *testing.T, c *slowClient) {
			c.session.deliverCode(message(1, wire.AckNone, halfMegabyte), nil, nil)
			c.endsAfter(45*time.Second, wire.SlowReader, nil)
		})
	})
	t.Run("pings and reads nothing", func(t *testing.T) {
		onEachSlowLine(t, func(_ *testing.T, c *slowClient) {
			c.session.deliverCode(message(1, wire.AckNone, halfMegabyte), nil, nil)
			c.endsAfter(45*time.Second, wire.SlowReader, func() { c.send(&wire.Frame{Type: wire.TypePing}) })
		})
	})
	t.Run("takes small messages and sends nothing", func(t *testing.T) {
		onEachSlowLine(t, func(_ *testing.T, c *slowClient) {
			id := uint64(0)
			c.endsAfter(30*time.Second, wire.IdleTimeout, func() {
				id++
				c.session.deliverCode(message(id, wire.AckNone, "small"), nil, nil)
				c.await(wire.TypeDeliver)
			})
		})
	})
}

// loseLeaseInAMessage returns when the lease has been over for a while, in the middle of message 1.
// The channel tells whether that message has arrived in the end.
func (c *slowClient) loseLeaseInAMessage(rc *receipts) <-chan bool {
	c.session.deliverCode(message(1, wire.AckOwner, halfMegabyte), rc, nil)
	arrived := make(chan bool, 1)
	go func() {
		var f wire.Frame
		for f.Type != wire.TypeDeliver && c.recv(&f) == nil {
		}
		arrived <- f.Type == wire.TypeDeliver
	}()
	time.Sleep(10 * time.Second)
	end := time.Now().Add(300 * time.Millisecond).Add(lookEvery)
	c.node.lease.Store(new(func() time.Duration { return time.Until(end) }))
	time.Sleep(time.Until(end) + time.Millisecond)
	before := c.line.got.Load()
	time.Sleep(10 * time.Second)
	if more := c.line.got.Load() - before; more != 0 {
		c.t.Errorf("%d bytes have left without a lease", more)
	}
	return arrived
}

func TestLeaseEndsInAMessage(t *testing.T) {
	t.Run("and returns", func(t *testing.T) {
		onEachSlowLine(t, func(t *testing.T, c *slowClient) {
			var rc receipts
			arrived := c.loseLeaseInAMessage(&rc)
			c.node.lease.Store(nil)
			whole := <-arrived
			if synctest.Wait(); !whole || rc.of(1) != wire.Delivered {
				t.Errorf("arrived: %v; the sender is told %v", whole, rc.of(1))
			}
		})
	})
	t.Run("and the session is fenced", func(t *testing.T) {
		onEachSlowLine(t, func(t *testing.T, c *slowClient) {
			var rc receipts
			arrived := c.loseLeaseInAMessage(&rc)
			begun := time.Now()
			c.CloseAll(wire.LeaseLost)
			if took := time.Since(begun); took > leasePoll || <-arrived || rc.of(1) != wire.Unknown {
				t.Errorf("the fence took %v, and the sender is told %v", took, rc.of(1))
			}
		})
	})
	t.Run("for good", func(t *testing.T) {
		onEachSlowLine(t, func(t *testing.T, c *slowClient) {
			if <-c.loseLeaseInAMessage(new(receipts)) {
				t.Error("the message has arrived")
			}
		})
	})
}
