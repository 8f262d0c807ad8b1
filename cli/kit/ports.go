package kit

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"imroute/mesh/wire"
	"imroute/node/dial"
)

// Listeners returns the addresses of a node's four listeners. The first is UDP, the others are
// TCP.
func Listeners(a *wire.Addrs) [4]*string {
	return [4]*string{&a.Mesh, &a.ClientTCP, &a.ClientWS, &a.Admin}
}

// HoldAddrs listens at the addresses of a node, so that no other process takes them. Where an
// address is taken, the system chooses a free port. Empty addresses stay empty. The caller must
// release the others right before the node itself listens there.
func HoldAddrs(want wire.Addrs) (got wire.Addrs, release func(), err error) {
	var held []io.Closer
	release = func() {
		for _, c := range held {
			_ = c.Close() // no data went through it
		}
	}
	got = want
	four := Listeners(&got)
	for i, addr := range append(four[:], &got.MQTT) {
		if *addr == "" {
			continue
		}
		host, _, err := net.SplitHostPort(*addr)
		if err != nil {
			release()
			return got, nil, err
		}
		listen := listenTCP
		if i == 0 {
			listen = listenUDP
		}
		c, at, err := listen(*addr)
		if err != nil {
			c, at, err = listen(net.JoinHostPort(host, "0"))
		}
		if err != nil {
			release()
			return got, nil, err
		}
		_, port, _ := net.SplitHostPort(at.String()) // always HOST:PORT
		held, *addr = append(held, c), net.JoinHostPort(host, port)
	}
	return got, release, nil
}

func listenTCP(addr string) (io.Closer, net.Addr, error) {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, nil, err
	}
	return l, l.Addr(), nil
}

func listenUDP(addr string) (io.Closer, net.Addr, error) {
	l, err := net.ListenPacket("udp", addr)
	if err != nil {
		return nil, nil, err
	}
	return l, l.LocalAddr(), nil
}

// The ports of a node, named like the columns of "imctl node list".
const (
	MeshPort      = "MESH"
	ClientPort    = "CLIENT"
	WebSocketPort = "WEBSOCKET"
	AdminPort     = "ADMIN"
	webServer     = "HTTP" // an HTTP server that is no node
)

// portKindWait bounds the questions to one address.
const portKindWait = time.Second

// portKind finds out which port of a node is at addr (HOST:PORT); "" if it does not know. Errors
// use it to name a port that was given in place of another.
func portKind(ctx context.Context, addr string) string {
	ctx, cancel := context.WithTimeout(ctx, portKindWait)
	defer cancel()
	answer := askPort(ctx, "tcp", addr, []byte("GET /readyz HTTP/1.0\r\n\r\n"))
	switch {
	case len(answer) > 2 && answer[0] == 0 && bytes.Contains(answer, []byte("wire: ")): // the node says why the login failed
		return ClientPort
	case bytes.HasPrefix(answer, []byte("HTTP/")) && bytes.Contains(answer, []byte(`"ready":`)):
		return AdminPort
	case bytes.HasPrefix(answer, []byte("HTTP/")):
		if answer = askPort(ctx, "tcp", addr, []byte("GET /v1/assign?client=x HTTP/1.0\r\n\r\n")); bytes.Contains(answer, []byte(`{"`)) {
			return WebSocketPort
		}
		return webServer
	case len(answer) == 0 && IsMesh(ctx, addr):
		return MeshPort
	}
	return ""
}

// IsMesh tells whether a QUIC server is at addr. It sends a packet of a QUIC version that does not
// exist: every server answers with the versions that it knows.
func IsMesh(ctx context.Context, addr string) bool {
	ctx, cancel := context.WithTimeout(ctx, portKindWait) // lost packets give no error
	defer cancel()
	probe := make([]byte, 1200) // servers ignore shorter packets
	copy(probe, "\xc0\x1a\x2a\x3a\x4a\x08imroute1\x08imroute2")
	answer := askPort(ctx, "udp", addr, probe)
	return len(answer) > 5 && answer[0]&0x80 != 0 && bytes.Equal(answer[1:5], make([]byte, 4))
}

// askPort sends a question and returns the beginning of the answer; nil without one.
func askPort(ctx context.Context, network, addr string, question []byte) []byte {
	c, err := new(dial.Dialer).DialContext(ctx, network, addr)
	if err != nil {
		return nil
	}
	defer c.Close()
	if deadline, ok := ctx.Deadline(); ok {
		_ = c.SetDeadline(deadline) // if it fails, Write fails as well
	}
	if _, err := c.Write(question); err != nil {
		return nil
	}
	answer := make([]byte, 4096)
	if network == "udp" {
		n, _ := c.Read(answer)
		return answer[:n]
	}
	n, _ := io.ReadFull(c, answer) // the answer is what came until the end or the deadline
	return answer[:n]
}

// WrongPort returns an error if one of addrs is another port than the wanted one. all is true if
// every address is.
func WrongPort(ctx context.Context, want string, addrs []string) (f *Failure, all bool) {
	ctx, cancel := context.WithTimeout(ctx, 2*portKindWait)
	defer cancel()
	names := map[string]string{MeshPort: "mesh port", ClientPort: "client port (TCP)", WebSocketPort: "WebSocket port", AdminPort: "admin port"}
	all = true
	for _, addr := range addrs {
		if _, rest, ok := strings.Cut(addr, "://"); ok {
			addr, _, _ = strings.Cut(rest, "/")
		}
		// A TCP port of the node may have the same number.
		if want == MeshPort && IsMesh(ctx, addr) {
			all = false
			continue
		}
		kind := portKind(ctx, addr)
		if kind == "" || kind == want {
			all = false
		} else if f == nil {
			code, what := "wrong_port", "the "+names[kind]
			if kind == webServer {
				code, what = "no_node", "an HTTP server"
			}
			f = Fail(code, fmt.Sprintf("a node prints its addresses when it starts; \"imctl node list\" has them in the column %s", want),
				"%s is %s, not the %s of a node", addr, what, names[want])
		}
	}
	return f, all && f != nil
}
