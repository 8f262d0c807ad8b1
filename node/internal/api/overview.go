package api

import (
	"context"
	"slices"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/clock"
)

// overviewRest is how long an overview is used again. All consoles at one node then cost the
// cluster as much as one.
const overviewRest = time.Second

type overview struct {
	asking chan struct{} // capacity 1: taken while the nodes are asked, guards the fields below
	last   admin.Overview
	until  time.Duration // of the node's clock: last is used until then
	voters []wire.NodeID // at that time
}

// Overview asks all nodes. It works without a quorum.
func (s *Service) Overview(ctx context.Context) (admin.Overview, error) {
	v := &s.overview
	select {
	case v.asking <- struct{}{}:
		defer func() { <-v.asking }()
	case <-ctx.Done():
		return admin.Overview{}, context.Cause(ctx)
	}
	voters := s.voters() // which nodes can be spared changes with them
	if clock.Now() < v.until && slices.Equal(voters, v.voters) {
		return v.last, nil
	}
	out, err := s.lookOver(ctx)
	if err == nil && ctx.Err() == nil { // otherwise nodes may be missing because the caller is gone
		v.last, v.until, v.voters = out, clock.Now()+overviewRest, voters
	}
	return out, err
}

// lookOver asks all nodes that may be alive, and judges the cluster meanwhile.
func (s *Service) lookOver(ctx context.Context) (out admin.Overview, err error) {
	if err := s.gone(); err != nil {
		return out, err
	}
	var found *findings
	var wg sync.WaitGroup
	wg.Go(func() { out.Cluster, found = s.judge(ctx) })

	nodes := s.upNodes()
	var odd []string
	wg.Go(func() { odd = s.settingsHints(ctx, nodes) })
	inside, errs := askAll[admin.Detail](ctx, s, nodes, wire.CallDetail, nothing{})
	wg.Wait()
	out.Cluster.Hints = append(out.Cluster.Hints, odd...)
	answered := map[wire.NodeID]*admin.Detail{}
	for i, node := range nodes {
		if errs[i] == nil {
			answered[node.ID] = &inside[i]
		}
	}
	leader, _ := s.Store.Leader()
	voters := s.voters()
	for _, node := range s.Table.Nodes() {
		d := admin.NodeDetail{Node: s.describe(node, slices.Contains(voters, node.ID), leader), Detail: answered[node.ID]}
		if found.survey != nil {
			d.Needed = found.survey.MayNotStop(node.ID)
			d.Spare = d.Needed == ""
		}
		if d.Detail != nil {
			d.Reachable, d.Clients = true, d.Detail.Clients
			for _, p := range d.Detail.Problems {
				if !slices.Contains(found.problems, p) { // several nodes may know the same
					found.add(admin.HealthDegraded, "%s", p)
				}
			}
			for _, hint := range d.Detail.Hints {
				if !slices.Contains(out.Cluster.Hints, hint) {
					out.Cluster.Hints = append(out.Cluster.Hints, hint)
				}
			}
		}
		out.Nodes = append(out.Nodes, d)
	}
	out.At, out.Cluster.Health, out.Cluster.Problems = s.now().UTC(), found.health, found.problems
	return out, nil
}
