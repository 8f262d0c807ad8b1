package topic

import (
	"slices"

	"imroute/mesh/wire"
	"imroute/raftfsm"
)

// Awaited reports whether publishers on all nodes must know of an operation.
func Awaited(op raftfsm.Op) bool {
	return op.Kind == raftfsm.Join && op.Topic.Kind != wire.TopicService
}

// HasPublishers reports whether any node takes clients that publish.
func HasPublishers(table Table) bool {
	return slices.ContainsFunc(table.Nodes(), func(node raftfsm.Node) bool { return node.Addrs.MQTT != "" })
}
