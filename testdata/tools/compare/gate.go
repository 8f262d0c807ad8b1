package main

import (
	"bytes"
	"net"
	"sync"
	"time"
)

// gate is a TCP proxy that counts round trips. During count, it holds back what the nodes send
// until clients and nodes have nothing left to do, and each release is one round trip. So the
// result depends on no speed.
type gate struct {
	pumps sync.WaitGroup

	mu      sync.Mutex
	shut    bool
	held    []heldBytes // no more than the answers to one step
	traffic int         // reads in both directions
}

type heldBytes struct {
	to   net.Conn
	data []byte // nil: the end of the connection
}

func (h heldBytes) deliver() {
	_ = h.to.SetWriteDeadline(time.Now().Add(patience))
	if _, err := h.to.Write(h.data); err != nil || h.data == nil {
		_ = h.to.Close()
	}
}

// front returns the node with the addresses at which clients reach it through the gate. The rig
// must stop the node before it waits for the pumps.
func (g *gate) front(r *rig, n node) (node, error) {
	for _, addr := range []*string{&n.ws, &n.mqtt, &n.admin} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return n, err
		}
		r.atStop(func() { _ = l.Close() })
		target := *addr
		*addr = l.Addr().String()
		g.pumps.Go(func() { g.serve(l, target) })
	}
	return n, nil
}

func (g *gate) serve(l net.Listener, target string) {
	for {
		client, err := l.Accept()
		if err != nil {
			return
		}
		server, err := net.DialTimeout("tcp", target, patience)
		if err != nil {
			_ = client.Close()
			continue
		}
		g.pumps.Go(func() { g.pump(client, server, false) })
		g.pumps.Go(func() { g.pump(server, client, true) })
	}
}

func (g *gate) pump(from, to net.Conn, fromNode bool) {
	buffer := make([]byte, 1<<16)
	for {
		n, err := from.Read(buffer)
		next := heldBytes{to: to}
		if err == nil {
			next.data = bytes.Clone(buffer[:n])
		}
		g.mu.Lock()
		g.traffic++
		hold := fromNode && g.shut
		if hold {
			g.held = append(g.held, next)
		}
		g.mu.Unlock()
		if !hold {
			next.deliver()
		}
		if err != nil {
			return
		}
	}
}

// count returns the round trips that a step needs between these processes.
func (g *gate) count(all processes, step func() error) (trips float64, err error) {
	g.mu.Lock()
	g.shut = true
	g.mu.Unlock()
	defer g.open()
	done := make(chan error, 1)
	go func() { done <- step() }()
	for seen := -1; len(done) == 0; {
		all.awaitRest(time.Second)
		var due []heldBytes
		g.mu.Lock()
		if g.traffic == seen {
			due, g.held = g.held, nil
		}
		seen = g.traffic
		g.mu.Unlock()
		if len(due) > 0 && len(done) == 0 {
			trips++
		}
		for _, h := range due {
			h.deliver()
		}
	}
	return trips, <-done
}

func (g *gate) open() {
	g.mu.Lock()
	defer g.mu.Unlock() // so that no later bytes overtake these
	for _, h := range g.held {
		h.deliver()
	}
	g.held, g.shut = nil, false
}
