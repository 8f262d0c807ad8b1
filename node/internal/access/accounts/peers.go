package accounts

import (
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/access/acl"
)

// The store's writer applies its ACL file to the queues of all sessions. Each node reads its own file, so the
// writer does that only while the files agree. Otherwise it would drop what another node allows.

// Digest stands for the rights of this node's accounts. It is empty if the node has none.
func (d *Directory) Digest() string {
	switch list := d.ACL(); {
	case d == nil:
		return ""
	case list == nil:
		return "all topics"
	default:
		return list.Digest()
	}
}

// SetPeers records the Digest of each other node, or that these are not known.
func (d *Directory) SetPeers(digests []string, known bool) {
	if known {
		d.peers.Store(&digests)
	} else {
		d.peers.Store(nil)
	}
}

func differs(peers []string, own string) bool {
	return slices.ContainsFunc(peers, func(digest string) bool { return digest != "" && digest != own })
}

// PeersDiffer reports whether another node is known to give its accounts other rights.
func (d *Directory) PeersDiffer() bool {
	if d == nil {
		return false
	}
	peers := d.peers.Load()
	return peers != nil && differs(*peers, d.Digest())
}

// Hides returns a function that reports whether no node lets a client read a topic. It returns nil unless
// all nodes with accounts have the same ACL file.
func (d *Directory) Hides() func(client wire.ClientID, topic string) bool {
	list := d.ACL()
	if list == nil {
		return nil
	}
	if peers := d.peers.Load(); peers == nil || differs(*peers, list.Digest()) {
		return nil
	}
	return func(client wire.ClientID, topic string) bool {
		user, clientID, ok := namesIn(client.ID)
		return ok && client.Tenant == d.cfg.Tenant && !list.Allows(user, clientID, acl.Read, topic)
	}
}
