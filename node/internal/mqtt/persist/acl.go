package persist

import (
	"context"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
)

// ACL is this node's ACL file. *accounts.Directory implements it, and describes the methods.
type ACL interface {
	Digest() string
	SetPeers(digests []string, known bool)
}

// compareEvery is how often the writer asks the other nodes for the digests of their ACL files.
const compareEvery = time.Second

func (st *Store) aclDigest() string {
	if st.cfg.ACL == nil {
		return ""
	}
	return st.cfg.ACL.Digest()
}

// compareACLs lets the writer know whether its ACL file stands for those of all nodes.
func (st *Store) compareACLs() {
	if st.aclDigest() == "" {
		return
	}
	for running := true; running; running = clock.Tick(st.ctx, compareEvery) {
		if st.answerer() == st.cfg.Self && st.cfg.Cluster.Incarnation() != 0 { // until then, the table may lack nodes
			st.cfg.ACL.SetPeers(st.peerDigests())
		} else {
			st.cfg.ACL.SetPeers(nil, false)
		}
	}
}

// peerDigests asks each other node that is up once.
func (st *Store) peerDigests() (digests []string, known bool) {
	ctx, cancel := context.WithTimeout(st.ctx, askWait)
	defer cancel()
	var mu sync.Mutex
	known = true
	st.cfg.Cluster.Everywhere(ctx, func(ctx context.Context, node wire.NodeID) error {
		if node == st.cfg.Self {
			return nil
		}
		var r reply
		err := st.cfg.Cluster.Ask(ctx, node, &question{ACL: true}, &r)
		mu.Lock()
		defer mu.Unlock()
		digests, known = append(digests, r.ACL), known && err == nil
		return nil
	})
	return digests, known
}
