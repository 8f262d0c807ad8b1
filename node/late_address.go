package node

import (
	"context"
	"time"

	"imroute/node/clock"
	"imroute/node/quorum"
	"imroute/raftfsm"
)

// announceLateAddress brings the node's MQTT address into the table, if the node came up before the
// cluster had the feature level for it. To join again changes only what a member says of itself.
func (n *Node) announceLateAddress(ctx context.Context) {
	for addrs := n.Addrs(); addrs.MQTT != ""; {
		self, member := n.fsm.Node(n.id)
		if !member || self.Addrs == addrs {
			return
		}
		if n.fsm.FeatureLevel() >= raftfsm.FilterFeatureLevel {
			try, cancel := context.WithTimeout(ctx, quorum.ProposeTimeout)
			// The table shows whether it worked.
			_, _ = n.quorum.Propose(try, &raftfsm.Command{
				Kind: raftfsm.KindNodeJoin, Node: n.id, Name: self.Name, Addrs: addrs, Version: self.Version, Keys: self.Keys,
			})
			cancel()
		}
		if !clock.Sleep(ctx, time.Second) {
			return
		}
	}
}
