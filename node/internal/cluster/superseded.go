package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"sync"

	"imroute/mesh/wire"
	"imroute/node/datadir"
	"imroute/node/internal/base/allnodes"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/cluster/discover"
)

// A superseded node serves no client, back end or joiner, also after a restart. It keeps its lease and its vote, so
// that an operator can read the data. If nothing was stored, it joins the other cluster as a new member.

// rival is a node of the cluster that goes on.
type rival struct {
	Cluster uint64 `json:"cluster,string" cbor:"1,keyasint"`
	Name    string `json:"name" cbor:"2,keyasint"`
	Mesh    string `json:"mesh" cbor:"3,keyasint"`
}

func rivalOf(a discover.Announcement) rival { return rival{a.Cluster, a.Name, a.Mesh} }

// supersession is the content of datadir.Superseded.
type supersession struct {
	Node wire.NodeID `json:"node"`
	By   rival       `json:"by"`
	// Joins says that the node has found its cluster empty, so the next start joins the other one.
	Joins bool `json:"joins,omitempty"`

	leased bool // at the moment when the node stopped serving, so its table was current
}

func (s supersession) store(dir *datadir.Dir) error {
	b, _ := json.Marshal(s) // strings and numbers cannot fail to encode
	return dir.SetSecret(datadir.Superseded, append(b, '\n'))
}

// loadSupersession returns nil for a node that may serve. A damaged file still keeps it from that.
func loadSupersession(dir *datadir.Dir) *supersession {
	var s supersession
	b, err := dir.Secret(datadir.Superseded)
	if errors.Is(err, datadir.ErrMissing) || json.Unmarshal(b, &s) == nil && s.Node != dir.ID() {
		return nil
	}
	return &s
}

// errJoinsOther ends a superseded node that has stored nothing.
var errJoinsOther error = joinsOtherError{}

type joinsOtherError struct{}

func (joinsOtherError) Error() string {
	return "another cluster has this one's name and secret, and this one has stored nothing: the node joins the other at its next start"
}

func (joinsOtherError) Unwrap() error { return ErrStartOver }

// Superseded reports whether the cluster has stopped serving in favour of another one. It stays true.
func (s *Self) Superseded() bool { return s.superseded.Load() != nil }

// Superseded returns why this node serves nobody although it runs, with the remedy, or "".
func (m *Member) Superseded() string {
	s := m.self.superseded.Load()
	if s == nil {
		return ""
	}
	other := "another cluster with its name and secret"
	if s.By.Cluster == m.self.Identity().Cluster {
		other = "another copy of it"
	}
	return fmt.Sprintf("superseded: this cluster has stopped serving, because it has met %s, %016x (node %s, %s). "+
		"Its data is kept, and `imctl cluster backup FILE` saves it. Then %s. "+
		"To keep this cluster instead, stop both, delete %s on each node of this one, and start only these",
		other, s.By.Cluster, s.By.Name, s.By.Mesh, giveUp, m.self.cfg.Dir.SecretPath(datadir.Superseded))
}

// supersede returns when this node has closed its sessions. It may be repeated.
func (m *Member) supersede(by rival) {
	s := &supersession{Node: m.self.ID, By: by, leased: m.self.leased.Load()}
	if !m.self.superseded.CompareAndSwap(nil, s) {
		return
	}
	m.admitClients(func(*admission) {})
	if err := s.store(m.self.cfg.Dir); err != nil {
		m.stop(fmt.Errorf("noting that another cluster has superseded this one: %w", err))
		return
	}
	m.Clients.CloseAll(wire.Draining)
	close(m.stoppedServing)
}

// tellSuperseded stops the other members too, because they may not see the other cluster.
func (m *Member) tellSuperseded(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, judgeEvery)
	defer cancel()
	allnodes.Each(m.self.Peers.Others(), func(_ int, id wire.NodeID) {
		if err := m.Quorum.Ask(ctx, id, wire.CallSuperseded, m.self.superseded.Load().By, &struct{}{}); err != nil {
			m.log.Debug("a member was not told to stop serving", "peer", id, "err", err)
		}
	})
}

func (m *Member) handleSuperseded(_ context.Context, _ wire.NodeID, by *rival) (*struct{}, error) {
	m.supersede(*by)
	return &struct{}{}, nil
}

// followSupersession ends a superseded node that can join the other cluster. Any other node keeps telling members that
// were away, but only while it sees the other cluster serve: an operator may have chosen to keep this one.
func (m *Member) followSupersession(ctx context.Context) {
	select {
	case <-m.stoppedServing:
	case <-ctx.Done():
		return
	}
	s := *m.self.superseded.Load()
	logRemedy := sync.OnceFunc(func() { m.log.Error(m.Superseded()) })
	// After the first pause, the table has the changes that were under way.
	for clock.Sleep(ctx, judgeEvery) {
		if slices.ContainsFunc(m.rivals(), func(r discover.Sighting) bool { return r.Cluster == s.By.Cluster }) {
			m.tellSuperseded(ctx)
		}
		if current := s.leased || m.self.leased.Load(); current && !m.self.stores() && m.self.cfg.mayJoinOther() {
			s.Joins = true
			if err := s.store(m.self.cfg.Dir); err != nil {
				m.stop(fmt.Errorf("noting that this node joins another cluster: %w", err))
				return
			}
			m.stop(errJoinsOther)
			return
		}
		logRemedy()
	}
}

// mayJoinOther tells whether this start has the secret, and the folder has no part of a store. A node that has
// acknowledged a message has one, whatever its table says.
func (c *Config) mayJoinOther() bool {
	_, err := os.Stat(c.Dir.HistoryDir())
	return errors.Is(err, fs.ErrNotExist) && c.Discover.Seeks() && c.Discover.Secret != ""
}

// LeaveSuperseded comes before Enter. It makes a new folder of that of a node that has ended to join another cluster.
// The folder keeps the former routing log, and never founds a cluster. An interrupted call is repeated by the next start.
func LeaveSuperseded(cfg Config) error {
	dir := cfg.Dir
	s := loadSupersession(dir)
	if s == nil || !s.Joins || !cfg.mayJoinOther() {
		return nil
	}
	cfg.Log.Warn("this node's cluster has stored nothing, so the node joins the one that has superseded it", "addr", s.By.Mesh)
	if err := keepSeenCluster(dir, cfg.Discover.Cluster, s.By.Mesh); err != nil {
		return err
	}
	aside := fmt.Sprintf("%s.superseded-%s", dir.RaftDir(), s.Node)
	if _, err := os.Stat(aside); err != nil {
		if err := os.Rename(dir.RaftDir(), aside); err != nil {
			return err
		}
	}
	if err := dir.StartOver(); err != nil {
		return err
	}
	return dir.RemoveSecret(datadir.Superseded)
}
