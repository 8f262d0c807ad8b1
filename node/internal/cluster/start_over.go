package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"imroute/mesh"
	"imroute/mesh/identity"
	"imroute/mesh/wire"
	"imroute/node/datadir"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/cluster/discover"
	"imroute/node/internal/routing/ownership"
)

// ErrStartOver ends a node whose membership is over, although no operator is known to have ended it. It is also
// ownership.ErrRemoved. A new node on the same data folder asks the cluster, and may then join as a new member.
var ErrStartOver = fmt.Errorf("%w. Unless an operator has removed it, its present folder does too, "+
	"with a valid token or the cluster's secret", ownership.ErrRemoved)

// former is the content of datadir.MayReturn: what a node needs for an inquiry once it has deleted its secrets.
type former struct {
	Node    wire.NodeID `json:"node"`
	Cluster uint64      `json:"cluster,string"`
	Lineage uint32      `json:"lineage"`
	// Unexplained says that the members refused the node without a reason, so an operator may have removed it.
	Unexplained bool `json:"unexplained,omitempty"`
}

func (m *Member) asFormer() former {
	return former{Node: m.self.ID, Cluster: m.self.Identity().Cluster, Lineage: m.Lineage.Count()}
}

func (f former) store(dir *datadir.Dir) error {
	b, _ := json.Marshal(f) // numbers cannot fail to encode
	return dir.SetSecret(datadir.MayReturn, append(b, '\n'))
}

func loadFormer(dir *datadir.Dir) (f former, ok bool) {
	b, _ := dir.Secret(datadir.MayReturn) // most folders have none
	return f, json.Unmarshal(b, &f) == nil && f.Node == dir.ID()
}

// StartOver comes before Enter, and needs no Table. It empties the folder of a former member, once its cluster has
// confirmed that it may return with this start's token or secret. Until then, the folder may have the last copy of
// the store. It never founds a cluster afterwards.
func StartOver(ctx context.Context, cfg Config) error {
	dir, d := cfg.Dir, cfg.Discover
	f, ok := loadFormer(dir)
	if !ok || cfg.Token == "" && (!d.Seeks() || d.Secret == "") {
		return nil
	}
	s := &Self{ID: f.Node, cfg: cfg}
	defer s.doneWaiting()
	proof, err := s.awaitProof(ctx, f)
	if err = errors.Join(err, s.Close()); err != nil {
		err = fmt.Errorf("data folder %s is a former member's, and cannot join as a new one: %w", dir.Path(), err)
		if isFinal(err) || f.Unexplained && ctx.Err() == nil { // supervisors must not restart a node that an operator has removed
			return errors.Join(err, ErrStartOver)
		}
		return err
	}
	if !proof.Removed { // Enter refuses the folder, which has lost its keys, and a later start asks again
		return nil
	}
	if proof.MayReturn {
		if cfg.Name == "" && cfg.Token != "" {
			return errors.New("this former member may join as a new one, and a name is missing: give --name NAME")
		}
		if err := cfg.TryListeners(); err != nil {
			return err
		}
		cfg.Log.Info("this node's membership has ended without an operator, so it deletes its old state and joins as a new member", "id", f.Node.String())
		if err := dir.StartOver(); err != nil {
			return err
		}
	}
	return dir.RemoveSecret(datadir.MayReturn) // Enter refuses a folder that still has its state
}

// awaitProof waits for the cluster as a new node would.
func (s *Self) awaitProof(ctx context.Context, f former) (*mesh.JoinReply, error) {
	if s.cfg.Token == "" {
		if err := s.seekFormerCluster(); err != nil {
			return nil, err
		}
	}
	for end := time.Now().Add(s.cfg.JoinWait); ; {
		addrs, token, err := s.whereToInquire(ctx, f)
		if err != nil {
			return nil, err
		}
		proof, err := s.inquireAt(ctx, addrs, token, f)
		if s.cfg.Token == "" && errors.Is(err, identity.ErrWrongCluster) { // as in joinDiscovered
			err = fmt.Errorf("%w: %s", mesh.ErrUnreachable, err)
		}
		if err == nil || isFinal(err) || s.cfg.Token != "" && time.Now().After(end) {
			return proof, err
		}
		s.cfg.Log.Warn("the cluster has not answered yet whether this former member may return; trying again", "err", err)
		s.noteWaiting(err.Error())
		if !clock.Sleep(ctx, joinPause) {
			return nil, context.Cause(ctx)
		}
	}
}

// seekFormerCluster begins the discovery. It also keeps new nodes nearby from founding a cluster of that name.
func (s *Self) seekFormerCluster() (err error) {
	if s.lan.key, err = s.cfg.Discover.key(); err != nil {
		return err
	}
	seenAt := "an unknown address"
	if members, _ := s.cfg.Dir.Members(); len(members) > 0 { // an interrupted start may have deleted them
		seenAt = cmp.Or(members[0].Mesh, seenAt)
	}
	if err := s.KeepSeenCluster(seenAt); err != nil {
		return err
	}
	s.cfg.Discover.Founders = "none"
	return s.listen()
}

// whereToInquire may return no address while names cannot be looked up.
func (s *Self) whereToInquire(ctx context.Context, f former) (addrs []string, token identity.Token, err error) {
	if s.cfg.Token != "" {
		if token, err = identity.ParseToken(s.cfg.Token); err != nil {
			return nil, token, fmt.Errorf("--token: %w", err)
		}
		addrs, _ = discover.Expand(ctx, net.DefaultResolver, s.cfg.Join) // the caller tries again
		return addrs, token, nil
	}
	members, err := s.lan.agent.Seek(ctx)
	if err != nil {
		return nil, token, err
	}
	first := members[max(slices.IndexFunc(members, func(m discover.Announcement) bool { return m.Cluster == f.Cluster }), 0)]
	for _, m := range members {
		if m.CAHash == first.CAHash && m.Key().Equal(first.Key()) {
			addrs = append(addrs, m.Mesh)
		}
	}
	token.CAHash = first.CAHash
	token.ID, token.Secret = first.Key().Token()
	return addrs, token, nil
}
