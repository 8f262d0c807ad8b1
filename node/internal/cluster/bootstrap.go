package cluster

import (
	"context"
	"fmt"
	"net"
	"time"

	"imroute/mesh"
	"imroute/node/auth"
	"imroute/node/internal/base/clock"
)

// A founder that loses its disk starts again with --bootstrap. Its cluster keeps dialling its address, so a founder
// listens there first. The dial is not authenticated, but a false one can only keep a new node from founding.
//
// On a network, the founder listens for mesh.DialGap. A first start on loopback must be quick, so members there knock
// at each other's addresses, and a founder that hears no knock goes on much sooner.

const (
	knockEvery = 100 * time.Millisecond
	knockWait  = 3 * knockEvery
)

// bootstrap founds a cluster, unless one counts this node's address as a member's.
func (s *Self) bootstrap(ctx context.Context) error {
	if _, port, _ := net.SplitHostPort(s.cfg.Bind); s.cfg.Dev || port == "0" { // no member has had a port that is yet to be chosen
		return s.found()
	}
	quiet := mesh.DialGap
	if auth.Loopback(s.cfg.Mesh) {
		quiet = knockWait
	}
	cluster, from, err := mesh.AwaitDial(ctx, s.cfg.ListenPacket, s.cfg.Bind, quiet)
	if err != nil {
		return fmt.Errorf("listening for an existing cluster: %w", err)
	}
	if cluster != 0 {
		return fmt.Errorf("no cluster was bootstrapped, because cluster %016x dials from %s and has a member at this node's address, %s. "+
			"If this node has lost its data folder, start it with --join, a member's mesh address and a token from `imctl cluster token create`, "+
			"without --bootstrap and --restore-from. For a separate cluster, stop that one, run `imctl node remove` there, or choose another --mesh",
			cluster, from, s.cfg.Mesh)
	}
	s.listened = true
	return s.found()
}

// knock does not wait until a connection has failed, because a founder may be back before that. The leader and each
// follower knock at each other, and nodes without a leader at all members.
func (m *Member) knock(ctx context.Context) {
	if m.self.Shared.Dev || !auth.Loopback(m.self.cfg.Mesh) {
		return
	}
	for clock.Tick(ctx, knockEvery) {
		leader, led := m.Store.Leader()
		for _, peer := range m.self.Peers.known() {
			if auth.Loopback(peer.Mesh) && (!led || leader == m.self.ID || leader == peer.ID) {
				m.Mesh.Knock(ctx, peer.Mesh)
			}
		}
	}
}
