package member

import (
	"context"
	"time"

	"imroute/node/clock"
	"imroute/node/quorum"
	"imroute/raftfsm"
)

// AnnounceLateAddress brings the node's MQTT address into the table, if the node came up before the
// cluster had the feature level for it. To join again changes only what a member says of itself.
func (m *Member) AnnounceLateAddress(ctx context.Context) {
	for addrs := m.Addrs(); addrs.MQTT != ""; {
		self, member := m.Table.Node(m.self.cfg.Dir.ID())
		if !member || self.Addrs == addrs {
			return
		}
		if m.Table.FeatureLevel() >= raftfsm.FilterFeatureLevel {
			try, cancel := context.WithTimeout(ctx, quorum.ProposeTimeout)
			// The table shows whether it worked.
			_, _ = m.Quorum.Propose(try, &raftfsm.Command{
				Kind: raftfsm.KindNodeJoin, Node: self.ID, Name: self.Name, Addrs: addrs, Version: self.Version, Keys: self.Keys,
			})
			cancel()
		}
		if !clock.Sleep(ctx, time.Second) {
			return
		}
	}
}
