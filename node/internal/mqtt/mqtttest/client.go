// Package mqtttest has an MQTT client for tests, which sends exactly what it is told to. It
// answers nothing on its own, so a test can leave any exchange unfinished.
package mqtttest

import (
	"bufio"
	"errors"
	"net"
	"os"
	"runtime/pprof"
	"slices"
	"testing"
	"time"

	"imroute/node/internal/mqtt/packet"
)

// Timeout is how long a client waits for a packet or a write.
const Timeout = 30 * time.Second

// Client is one connection. It fails its test on any error, and whenever the server sends what no
// server may send on this connection. Only the test's goroutine may use it.
type Client struct {
	Conn    net.Conn
	Version packet.Version
	Connack *packet.Connack // nil until it has been read

	t       testing.TB
	in      *bufio.Reader
	hello   packet.Connect    // the first CONNECT that was sent
	aside   []packet.Packet   // read while waiting for something else
	aliases map[uint16]string // of the server
	lastID  uint16
}

// Over returns a client on an open connection, which is closed when the test ends.
func Over(t testing.TB, conn net.Conn, v packet.Version) *Client {
	t.Cleanup(func() { _ = conn.Close() })
	return &Client{Conn: conn, Version: v, t: t, in: bufio.NewReader(conn), aliases: map[uint16]string{}}
}

// Dial opens a TCP connection and sends nothing.
func Dial(t testing.TB, addr string, v packet.Version) *Client {
	t.Helper()
	conn, err := net.DialTimeout("tcp", addr, Timeout)
	if err != nil {
		t.Fatal(err)
	}
	return Over(t, conn, v)
}

// Connect dials, sends hello and demands that the server accept it.
func Connect(t testing.TB, addr string, hello packet.Connect) *Client {
	t.Helper()
	c := Dial(t, addr, hello.Version)
	if ack := c.Login(hello); ack.Reason != packet.Success {
		t.Fatalf("%q was refused: %v %s", hello.ClientID, ack.Reason, ack.ReasonString)
	}
	return c
}

// Send sends packets in one write.
func (c *Client) Send(packets ...packet.Packet) {
	c.t.Helper()
	var b []byte
	for _, p := range packets {
		if hello, ok := p.(*packet.Connect); ok && c.hello.Version == 0 {
			c.hello = *hello
		}
		b = p.Append(b, c.Version)
	}
	c.SendBytes(b)
}

// SendBytes sends bytes as they are.
func (c *Client) SendBytes(b []byte) {
	c.t.Helper()
	_ = c.Conn.SetWriteDeadline(time.Now().Add(Timeout))
	if _, err := c.Conn.Write(b); err != nil {
		c.t.Fatalf("%q cannot write: %v", c.hello.ClientID, err)
	}
}

// Next returns the next packet of any type. The topic of a PUBLISH with an alias is filled in.
func (c *Client) Next() packet.Packet {
	c.t.Helper()
	return c.await("a packet", func(packet.Packet) bool { return true })
}

// Expect returns the next packet of a type. Packets of other types stay for later calls.
func (c *Client) Expect(typ packet.Type) packet.Packet {
	c.t.Helper()
	return c.await(typ.String(), func(p packet.Packet) bool { return p.Type() == typ })
}

func (c *Client) await(what string, wanted func(packet.Packet) bool) packet.Packet {
	c.t.Helper()
	if i := slices.IndexFunc(c.aside, wanted); i >= 0 {
		p := c.aside[i]
		c.aside = slices.Delete(c.aside, i, i+1)
		return p
	}
	for {
		p, err := c.read()
		if err != nil {
			c.t.Fatalf("%q waited for %s: %v; other packets:%s", c.hello.ClientID, what, err, describe(c.aside))
		}
		if wanted(p) {
			return p
		}
		c.aside = append(c.aside, p)
	}
}

// NextOrEnd is Next, but returns nil if the server closes the connection.
func (c *Client) NextOrEnd() packet.Packet {
	c.t.Helper()
	if len(c.aside) > 0 {
		return c.Next()
	}
	p, err := c.read()
	if errors.Is(err, os.ErrDeadlineExceeded) {
		_ = pprof.Lookup("goroutine").WriteTo(c.t.Output(), 1) // shows what nodes in this process wait for
		c.t.Fatalf("%q waited for a packet or the end: %v", c.hello.ClientID, err)
	}
	if err != nil {
		return nil
	}
	return p
}

// Pending returns the packets that have been read, but that no call has returned yet.
func (c *Client) Pending() []packet.Packet { return c.aside }

// Rest waits until the server closes the connection, and returns all packets that are left.
func (c *Client) Rest() []packet.Packet {
	c.t.Helper()
	for {
		p, err := c.read()
		if errors.Is(err, os.ErrDeadlineExceeded) {
			c.t.Fatalf("the connection of %q stays open; packets:%s", c.hello.ClientID, describe(c.aside))
		}
		if err != nil {
			rest := c.aside
			c.aside = nil
			return rest
		}
		c.aside = append(c.aside, p)
	}
}

func (c *Client) read() (packet.Packet, error) {
	c.t.Helper()
	_ = c.Conn.SetReadDeadline(time.Now().Add(Timeout))
	limit := packet.MaxHeader + packet.MaxBody
	if c.hello.MaximumPacketSize != 0 {
		limit = int(c.hello.MaximumPacketSize)
	}
	p, err := packet.Read(c.in, c.Version, packet.FromServer, limit)
	if err == nil {
		err = c.check(p)
	}
	if violation, ok := errors.AsType[*packet.Error](err); ok {
		c.t.Fatalf("the server of %q broke the protocol: %v", c.hello.ClientID, violation)
	}
	return p, err
}
