package faults

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/auth"
	"imroute/node/client"
)

// signedToken is a login token of the client "device".
type signedToken struct{ token, signer string }

func signDevice(ctx context.Context, n *node.Node) (string, error) {
	signed, err := n.Parts().ClientToken(ctx, wire.ClientID{ID: "device"}, 24*time.Hour, auth.Lists{})
	return signed.Token, err
}

// signTokens has each node sign a token, for checkTokens.
func (m *simMachines) signTokens(nodes []*Node) {
	for _, shown := range nodes {
		n := m.s.nodes[shown.Index]
		m.s.c.Await(m.s.t, n.label()+" to sign a token", startWait, func(ctx context.Context) error {
			token, err := signDevice(ctx, n.n)
			if err == nil {
				m.tokens = append(m.tokens, signedToken{token, n.label()})
			}
			return err
		})
	}
}

func (m *simMachines) clientConfig(id string, at []*Node) client.Config {
	cfg := client.Config{Client: id, DialContext: m.s.c.dial, ConcurrentDials: true}
	for _, n := range at {
		cfg.Addrs = append(cfg.Addrs, n.ClientTCP)
	}
	return cfg
}

// checkTokens logs in with every token, whatever has become of its node. Development mode ignores a token that it
// cannot verify, so only a valid one is refused for another client.
func (m *simMachines) checkTokens(running []*Node) {
	for _, signed := range m.tokens {
		for i, want := range []wire.Code{wire.OK, wire.BadToken} {
			id := []string{"device", "another"}[i]
			cfg := m.clientConfig(id, running[:1])
			cfg.Token = signed.token
			ctx, cancel := context.WithTimeout(m.s.ctx, startWait)
			c, err := client.Dial(ctx, cfg)
			got := wire.OK
			if cancel(); err == nil {
				closeNow(c)
			} else {
				got = wire.ErrorOf(err, wire.Unknown).Code
			}
			if got != want {
				m.s.blame("%s logs in with the token of %s, and gets %v: %v", id, signed.signer, got, err)
			}
		}
	}
}

// scaleToZero ends all machines at once, and founds the cluster again on empty disks, while an app waits. The new
// cluster is not in development mode, whose epochs begin at 1. It writes no journals, because the checkers know only
// one cluster.
func (m *simMachines) scaleToZero(running []*Node) {
	s, first := m.s, m.s.c.Nodes[:fewest]
	var backEnd atomic.Pointer[node.Node] // signs the app's tokens
	backEnd.Store(s.nodes[running[0].Index].n)
	cfg := m.clientConfig("device", slices.Concat(running, first))
	cfg.TokenSource = func(ctx context.Context) (string, error) {
		if n := backEnd.Load(); n != nil {
			return signDevice(ctx, n)
		}
		return "", errors.New("no node runs")
	}
	app, err := client.Dial(s.ctx, cfg)
	if err != nil {
		s.t.Fatal(err)
	}
	defer closeNow(app)
	before := app.State().Epoch

	s.note("scale to zero")
	backEnd.Store(nil)
	m.kill(running)
	for _, n := range first {
		if err := os.RemoveAll(m.data(s.nodes[n.Index])); err != nil {
			s.t.Fatal(err)
		}
	}
	s.c.Wait(time.Minute)
	m.production, s.token = true, ""
	if m.bySecret() {
		m.startAt(first, meshesOf(s.nodes[:fewest]))
	} else {
		m.startAt(first[:1], nil)
	}
	backEnd.Store(s.nodes[0].n)
	s.c.Await(s.t, "the app to come back", startWait, func(context.Context) error {
		if now := app.State(); now.Kind != client.Connected || now.Epoch <= before {
			return fmt.Errorf("after epoch %d it is %v", before, now)
		}
		return nil
	})
}
