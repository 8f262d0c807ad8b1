package pgrig

import (
	"net"
	"path/filepath"
	"sync"
)

// Network forwards a TCP port on the loopback interface to a server. Its methods are safe for
// concurrent use.
type Network struct {
	Addr string

	mu      sync.Mutex
	resumed *sync.Cond
	silent  bool
	closed  bool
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

func (n *Network) forward(to, from net.Conn) {
	defer to.Close()
	b := make([]byte, 32<<10)
	for {
		size, err := from.Read(b)
		n.mu.Lock()
		for n.silent {
			n.resumed.Wait()
		}
		n.mu.Unlock()
		if _, failed := to.Write(b[:size]); err != nil || failed != nil {
			return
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
