package node

import (
	"imroute/node/datadir"
	"imroute/node/internal/api"
	"imroute/node/internal/base/reload"
	"imroute/node/internal/cluster"
	"imroute/node/internal/hooks"
	"imroute/node/internal/routing"
	"imroute/node/internal/routing/leader"
	"imroute/node/internal/routing/presence"
)

// Parts names the parts of a running node, for the tests of whole clusters. It is not for users.
type Parts struct {
	*api.Service // answers the HTTP API. Its Config has most parts, such as Table and Mesh

	End func(why error) // ends the node as a failure would, so that Close finishes no ids

	Dir      *datadir.Dir
	Lead     *leader.Leader
	Lineage  *cluster.Lineage
	Watches  *presence.Presence
	Backends *hooks.Backends
	Files    *reload.Files
	Routed   *routing.Incarnation // nil between two incarnations
}
