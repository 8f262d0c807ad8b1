package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"imroute/mesh/wire"
	"imroute/node/datadir"
	"imroute/node/internal/base/allnodes"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/work"
	"imroute/node/internal/cluster/discover"
)

// A superseded node serves no client, back end or joiner, also after a restart. If its cluster has given way, it ends,
// and joins the other one as a new member. Release 0.9.0 also stopped clusters that had data. Their nodes keep their
// leases and votes, so that an operator can read the data and decide.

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
	// Joins says that the cluster has given way, so the next start joins the other one.
	Joins bool `json:"joins,omitempty"`
}

// decision is the request of wire.CallSuperseded.
type decision struct {
	rival
	Joins   bool `cbor:"220,keyasint,omitempty"`
	Resumes bool `cbor:"221,keyasint,omitempty"`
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

// startsAgain ends a superseded node whose next start serves.
type startsAgain string

func (e startsAgain) Error() string { return string(e) }
func (startsAgain) Unwrap() error   { return ErrStartOver }

const (
	errJoinsOther startsAgain = "this cluster has given way to another one with its name and secret: the node joins the other at its next start"
	errResumes    startsAgain = "an operator has chosen to keep this cluster: the node serves again at its next start"
)

// Superseded reports whether the cluster has stopped serving in favour of another one. It stays true.
func (s *Self) Superseded() bool { return s.superseded.Load() != nil }

// Superseded returns why this node serves nobody although it runs, with the remedy, or "".
func (m *Member) Superseded() string {
	s := m.self.superseded.Load()
	if s == nil {
		return ""
	}
	if s.Joins {
		return "superseded: this cluster has given way to another one. To join that, the node needs the cluster's secret, or --name, --join and a token"
	}
	return fmt.Sprintf("superseded: this cluster has stopped serving, because it has met another one, %016x (node %s, %s). Its data is kept. "+
		"`imctl cluster give-up` lets its nodes join the other, and `imctl cluster give-up --cancel` lets it serve again",
		s.By.Cluster, s.By.Name, s.By.Mesh)
}

// decideForAll carries out a decision on all members, and returns the names of those that it could not tell.
func (m *Member) decideForAll(ctx context.Context, d decision) (missed []string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), probeTimeout)
	defer cancel()
	others := m.self.Peers.Others()
	errs := make([]error, len(others))
	allnodes.Each(others, func(i int, id wire.NodeID) { errs[i] = m.Quorum.Ask(ctx, id, wire.CallSuperseded, d, &struct{}{}) })
	for i, id := range others {
		if errs[i] != nil {
			missed = append(missed, m.Table.NameOf(id))
		}
	}
	m.supersede(d)
	return missed
}

func (m *Member) handleSuperseded(_ context.Context, _ wire.NodeID, d *decision) (*struct{}, error) {
	m.supersede(*d)
	return &struct{}{}, nil
}

// supersede carries out a decision on this node. It may be repeated.
func (m *Member) supersede(d decision) {
	var err error
	switch was := m.self.superseded.Load(); {
	case was != nil && was.Joins:
		return
	case d.Joins:
		s := &supersession{Node: m.self.ID, By: d.rival, Joins: true}
		m.self.superseded.Store(s)
		m.admitClients(func(*admission) {})
		err = s.store(m.self.cfg.Dir)
	case d.Resumes && was != nil:
		err = m.self.cfg.Dir.RemoveSecret(datadir.Superseded)
	default:
		return
	}
	if err != nil {
		m.stop(fmt.Errorf("recording which cluster goes on: %w", err))
		return
	}
	work.Wake(m.decided)
}

// followSupersession ends the node after a decision, so that its next start acts on it.
func (m *Member) followSupersession(ctx context.Context) {
	for {
		if why := m.Superseded(); why != "" {
			m.log.Error(why)
		}
		select {
		case <-m.decided:
		case <-ctx.Done():
			return
		}
		m.Clients.CloseAll(wire.Draining)
		switch {
		case !clock.Sleep(ctx, judgeEvery): // for the answers to the operator and the other members
			return
		case !m.self.superseded.Load().Joins:
			m.stop(errResumes)
			return
		case m.self.cfg.mayJoinOther():
			m.stop(errJoinsOther)
			return
		}
	}
}

// mayJoinOther tells whether this start has what a new node needs to join.
func (c *Config) mayJoinOther() bool {
	return !c.Bootstrap && (c.Discover.Seeks() && c.Discover.Secret != "" || c.Name != "" && c.Token != "" && len(c.Join) > 0)
}

// LeaveSuperseded comes before Enter. It makes a new folder of that of a node whose cluster has given way. The folder
// keeps the former routing log and store, and never founds a cluster. An interrupted call is repeated by the next start.
func LeaveSuperseded(cfg Config) error {
	dir := cfg.Dir
	s := loadSupersession(dir)
	if s == nil || !s.Joins || !cfg.mayJoinOther() {
		return nil
	}
	suffix := ".superseded-" + s.Node.String()
	cfg.Log.Warn("this node's cluster has given way, so the node joins the one that has superseded it", "addr", s.By.Mesh,
		"hint", "its former data stays in the folders *"+suffix+" until you delete them")
	if err := keepSeenCluster(dir, cfg.Discover.Cluster, cmp.Or(s.By.Mesh, "an unknown address")); err != nil {
		return err
	}
	for _, folder := range []string{dir.RaftDir(), dir.HistoryDir()} {
		if _, err := os.Stat(folder + suffix); err == nil {
			continue
		}
		if err := os.Rename(folder, folder+suffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	if err := dir.StartOver(); err != nil {
		return err
	}
	return dir.RemoveSecret(datadir.Superseded)
}
