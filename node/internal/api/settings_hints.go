package api

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/internal/api/settings"
	"imroute/raftfsm"
)

// settingsHints names the nodes whose flags differ. Those that do not answer are left out.
func (s *Service) settingsHints(ctx context.Context, nodes []raftfsm.Node) []string {
	if len(nodes) < 2 {
		return nil
	}
	replies, errs := askAll[settings.Reply](ctx, s, nodes, wire.CallSettings, settings.NewRequest())
	byName := map[string]settings.Reply{}
	for i, node := range nodes {
		if errs[i] == nil {
			byName[node.Name] = replies[i]
		}
	}
	return settings.Compare(byName)
}
