// Package nameserver is a DNS server for tests, whose answers a test can change or withhold.
package nameserver

import (
	"net"
	"net/netip"
	"strings"
	"sync"

	"golang.org/x/net/dns/dnsmessage"
)

// Server answers queries for IPv4 addresses. Its methods are safe for concurrent use.
type Server struct {
	conn    net.PacketConn
	running sync.WaitGroup

	mu     sync.Mutex
	names  map[string][]netip.Addr
	silent bool
}

// Serve answers on conn until Close, which also closes conn.
func Serve(conn net.PacketConn) *Server {
	s := &Server{conn: conn, names: map[string][]netip.Addr{}}
	s.running.Go(s.run)
	return s
}

// Close stops the server.
func (s *Server) Close() {
	_ = s.conn.Close()
	s.running.Wait()
}

// Set replaces the addresses of a name. Without any, the name does not exist.
func (s *Server) Set(name string, ips ...netip.Addr) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.names[canonical(name)] = ips
}

// Silence makes the server ignore all further queries.
func (s *Server) Silence() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.silent = true
}

func canonical(name string) string { return strings.ToLower(strings.TrimSuffix(name, ".")) }

func (s *Server) run() {
	buf := make([]byte, 1500)
	for {
		n, from, err := s.conn.ReadFrom(buf)
		if err != nil {
			return
		}
		if reply := s.answer(buf[:n]); reply != nil {
			_, _ = s.conn.WriteTo(reply, from) // the client retries
		}
	}
}

func (s *Server) answer(query []byte) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	var m dnsmessage.Message
	if s.silent || m.Unpack(query) != nil || len(m.Questions) != 1 {
		return nil
	}
	m.Response, m.Authoritative, m.Additionals = true, true, nil
	q := m.Questions[0]
	ips := s.names[canonical(q.Name.String())]
	if len(ips) == 0 {
		m.RCode = dnsmessage.RCodeNameError
	}
	for _, ip := range ips {
		if q.Type == dnsmessage.TypeA && ip.Is4() {
			header := dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class, TTL: 30}
			m.Answers = append(m.Answers, dnsmessage.Resource{Header: header, Body: &dnsmessage.AResource{A: ip.As4()}})
		}
	}
	reply, _ := m.Pack() // nil after an error
	return reply
}
