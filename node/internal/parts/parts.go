// Package parts names the parts of a running node, for the tests of whole clusters.
package parts

import (
	"imroute/node/backend"
	"imroute/node/datadir"
	"imroute/node/internal/api/chat"
	"imroute/node/lead"
	"imroute/node/member"
	"imroute/node/ops"
	"imroute/node/presence"
	"imroute/node/reload"
	"imroute/node/route"
)

// Node is what Node.Parts returns.
type Node struct {
	*ops.Ops     // the operations of the admin API. Its Config has most parts, such as Table and Mesh
	chat.Request // its changes, without an order

	Dir      *datadir.Dir
	Lead     *lead.Leader
	Lineage  *member.Lineage
	Watches  *presence.Presence
	Backends *backend.Backends
	Files    *reload.Files
	Routed   *route.Life // nil between two incarnations
}
