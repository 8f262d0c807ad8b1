package pgrig

import (
	"bytes"
	"net"
	"path/filepath"
	"sync"
	"time"
)

// Network forwards a TCP port on the loopback interface to a server. Its methods are safe for
// concurrent use.
type Network struct {
	Addr string

	mu      sync.Mutex
	resumed *sync.Cond
	silent  bool
	closed  bool
	delay   time.Duration // in each direction
	conns   []net.Conn
}

func (s *Server) dial() (net.Conn, error) {
	return net.Dial("unix", filepath.Join(s.Dir, ".s.PGSQL.5432"))
}

// Network returns a new way to s.
func (s *Server) Network() *Network {
	s.t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		s.t.Fatal(err)
	}
	n := &Network{Addr: l.Addr().String()}
	n.resumed = sync.NewCond(&n.mu)
	var running sync.WaitGroup
	running.Go(func() {
		for {
			client, err := l.Accept()
			if err != nil {
				return
			}
			server, err := s.dial()
			if err != nil {
				_ = client.Close()
				continue
			}
			n.add(client, server)
			running.Go(func() { n.forward(server, client) })
			running.Go(func() { n.forward(client, server) })
		}
	})
	s.t.Cleanup(func() {
		_ = l.Close()
		n.close()
		running.Wait()
	})
	return n
}

// URL is the address at which a user finds the database across the network.
func (n *Network) URL(user string) string { return "postgres://" + user + "@" + n.Addr + "/postgres" }

// Silence stops or resumes all traffic. Neither side learns of it, nor that the other has hung up.
func (n *Network) Silence(silent bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.silent = silent
	n.resumed.Broadcast()
}

// SetRoundTrip makes the way as long as that to a distant server.
func (n *Network) SetRoundTrip(d time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.delay = d / 2
}

// packet is data on its way.
type packet struct {
	data []byte
	sent time.Time
}

func (n *Network) forward(to, from net.Conn) {
	packets := make(chan packet, 64)
	go func() {
		defer close(packets)
		for b, err := make([]byte, 32<<10), error(nil); err == nil; {
			var size int
			size, err = from.Read(b)
			packets <- packet{bytes.Clone(b[:size]), time.Now()}
		}
	}()
	defer to.Close()
	for p := range packets { // to the end, which waits for the reader
		n.mu.Lock()
		for n.silent {
			n.resumed.Wait()
		}
		due := p.sent.Add(n.delay)
		n.mu.Unlock()
		time.Sleep(time.Until(due))
		if _, err := to.Write(p.data); err != nil {
			_ = to.Close() // the other direction then closes from
		}
	}
}

func (n *Network) add(conns ...net.Conn) {
	n.mu.Lock()
	n.conns = append(n.conns, conns...)
	closed := n.closed
	n.mu.Unlock()
	if closed {
		n.close()
	}
}

func (n *Network) close() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, c := range n.conns {
		_ = c.Close()
	}
	n.conns, n.closed, n.silent = nil, true, false
	n.resumed.Broadcast()
}
