package faults

import (
	"math/rand/v2"
	"net/netip"
	"time"

	"imroute/node"
	"imroute/node/internal/test/kit/simnet"
	"imroute/node/webhook"
)

// addBackEnd starts a back end on a host of its own. Call it before the nodes start.
func (s *simulation) addBackEnd() {
	host := len(s.nodes)
	l, err := s.net.Host(host).Listen(s.ctx, "tcp", netip.AddrPortFrom(simnet.Addr(host), 80).String())
	if err != nil {
		s.t.Fatal(err)
	}
	s.net.Plug(host)
	s.c.backEnd = serveBackEnd(s.t, l)
	// Events that keep failing must survive every change of the writer. Each new writer begins again
	// before them, which would hide other events that a writer skips. So only some seeds have them.
	if s.seed%5 < 2 {
		s.c.backEnd.failFor(time.Minute)
	}
}

func (n *simNode) webhook() node.Webhook {
	b := n.s.c.backEnd
	if b == nil {
		return node.Webhook{}
	}
	return node.Webhook{URL: b.url, Secret: webhookSecret, Events: []string{webhook.Kept}, DialContext: n.s.net.Host(n.i).DialContext}
}

func (s *simulation) tormentBackEnd(r *rand.Rand, until time.Time) {
	b, host := s.c.backEnd, len(s.nodes)
	faults := []struct {
		name string
		do   func()
	}{
		{"slow", func() { b.become(slow) }},
		{"unavailable", func() { b.become(unavailable) }},
		{"crashing", func() { b.become(crashing) }},
		{"down", func() { s.net.Unplug(host) }},
	}
	for s.passes(s.upTo(r, 3), until) {
		f := faults[r.IntN(len(faults))]
		s.note("back end: %s", f.name)
		f.do()
		s.passes(s.upTo(r, 3), until)
		s.note("back end: works")
		b.become(working)
		s.net.Plug(host)
	}
}
