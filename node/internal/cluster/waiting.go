package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"imroute/mesh/wire"
	"imroute/node/auth"
	"imroute/node/datadir"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/cluster/discover"
)

// waiting logs why this node cannot serve yet. It also leaves the reason in the data folder for
// "imctl doctor", because a node without a cluster has no admin API.
func (s *Self) waiting(why string) {
	if hint := s.loopbackHint(); hint != "" {
		why += "; " + hint
	}
	level := slog.LevelInfo // an ordinary start waits a little too
	if s.cfg.Dir.HasSecret(datadir.Waiting) {
		level = slog.LevelWarn
	}
	s.cfg.Log.Log(context.Background(), level, "waiting for the cluster", "cluster", s.cfg.Discover.Cluster, "for", why)
	s.noteWaiting(why)
}

func (s *Self) noteWaiting(why string) {
	_ = s.cfg.Dir.SetSecret(datadir.Waiting, []byte(why+"\n")) // the log has it too
}

func (s *Self) doneWaiting() {
	_ = s.cfg.Dir.RemoveSecret(datadir.Waiting) // readers ignore an old file
}

// loopbackHint is empty unless the mesh is on loopback although the flags name other machines.
func (s *Self) loopbackHint() string {
	remote := func(addr string) bool { return !auth.Loopback(strings.TrimPrefix(addr, discover.DNSPrefix)) }
	onLAN := s.cfg.Discover.Mode == DiscoverLAN && !s.cfg.Dev
	if auth.Loopback(s.cfg.Bind) && (onLAN || remote(s.cfg.Mesh) || slices.ContainsFunc(s.cfg.Join, remote)) {
		return fmt.Sprintf("this node listens for others on %s, which other machines cannot reach: "+
			"give --mesh with this machine's address, or --advertise without --mesh", s.cfg.Bind)
	}
	return ""
}

// Seeking reports the wait of a node that hears no member.
func (s *Self) Seeking(why string) {
	if d := s.cfg.Discover; d.Mode == DiscoverLAN {
		why += fmt.Sprintf("; check that the other nodes run on this network with the same --cluster, "+
			"and that firewalls allow multicast on UDP port %d", cmp.Or(d.Port, discover.DefaultPort))
	}
	if s.seenCluster() != "" {
		why += fmt.Sprintf("; if that cluster is gone permanently, stop all waiting nodes, delete %s on each, and start them again",
			s.cfg.Dir.SecretPath(datadir.SeenCluster))
	}
	s.waiting(why)
}

const checkMesh = "check that a node runs there, that its --mesh is not on loopback, and that firewalls allow this UDP port in both directions"

// explainJoin adds what to check to the error of an attempt to join, unless a member answered.
func explainJoin(err error, addrs []string) error {
	if _, answered := errors.AsType[*wire.Error](err); answered || isFinal(err) {
		return err
	}
	return fmt.Errorf("%w; no answer from %s/udp: %s", err, strings.Join(addrs, "/udp, "), checkMesh)
}

const silenceEvery = 10 * time.Second

// reportSilence names the members that this node cannot reach, for as long as it has no leader.
func (m *Member) reportSilence(ctx context.Context) {
	defer m.self.doneWaiting()
	for clock.Sleep(ctx, silenceEvery) {
		var silent []string
		for _, peer := range m.self.Peers.known() {
			if !m.Mesh.Connected(peer.ID) {
				silent = append(silent, fmt.Sprintf("node %s at %s/udp", m.Table.NameOf(peer.ID), peer.Mesh))
			}
		}
		if _, led := m.Store.Leader(); led || len(silent) == 0 {
			m.self.doneWaiting()
			continue
		}
		if why := m.LeftBehind(); why != "" {
			m.self.waiting(why)
			continue
		}
		slices.Sort(silent)
		m.self.waiting("there is no leader, and no answer from " + strings.Join(silent, ", ") + ": " + checkMesh +
			". If these nodes were replaced, restart this one with --join and the address of a present member")
	}
}
