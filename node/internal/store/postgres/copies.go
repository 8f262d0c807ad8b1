package postgres

import (
	"encoding/json"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/raftfsm"
)

// A copy of a data folder has the ids of its cluster and its node, so the owner's record fits it too. But a heartbeat
// names the folder that its process has locked, and the node's address. A process uses the database only once all
// heartbeats that it cannot account for have stood still.
//
// From then on it ignores those of other ids, so that a copy cannot displace a running node. But two sides can both get
// that far: one was silent for a while, or ignores the other as a removed member. The writer then decides, because it
// deletes the heartbeats of all nodes that are not its members. A process whose heartbeat is gone starts over.

// heartbeat is the value under a node's id. Up to release 0.9.0, that was only a random text.
type heartbeat struct {
	Folder string // store.Host.LockID, or else a random text for each process
	Mesh   string `json:",omitempty"` // the node's address in the routing table
	Nonce  string // changes with each heartbeat
}

func parseHeartbeat(value string) (b heartbeat) {
	_ = json.Unmarshal([]byte(value), &b) // one of 0.9.0 stays zero
	return b
}

// members is the routing table. *raftfsm.FSM implements it.
type members interface {
	Node(wire.NodeID) (raftfsm.Node, bool)
	Removed(wire.NodeID) bool
}

// copyWatch finds out whether a copy of this cluster uses the database. Its methods are safe for concurrent use.
type copyWatch struct {
	self   wire.NodeID
	folder string // of this process
	table  members

	mu       sync.Mutex
	admitted bool                   // while its heartbeat lasts, only another process under this node's id counts
	watches  map[string]*ownerWatch // by the key of a heartbeat that this process cannot account for
}

// isAlone records heartbeats that were just read. It reports whether no copy runs, and if one may, whether that is
// certain. Unless the table is current, it may not know all members.
func (c *copyWatch) isAlone(beats map[string]string, current bool, now time.Duration) (alone, copyRuns bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, kept := beats[c.self.String()]; !kept {
		c.admitted = false
	}
	alone = true
	watches := map[string]*ownerWatch{}
	for key, value := range beats {
		switch {
		case c.accountsForLocked(key, parseHeartbeat(value)):
		case current || key == c.self.String():
			if watches[key] = c.watches[key]; watches[key] == nil {
				watches[key] = new(ownerWatch)
			}
			alone = watches[key].isGone(value, now) && alone
		default:
			alone = false
		}
	}
	for key, w := range c.watches { // a node that was seen to run may only be restarting
		if watches[key] == nil && w.sawChange() && !w.isGone(w.latest(), now) {
			watches[key], alone = w, false
		}
	}
	for _, w := range watches {
		copyRuns = copyRuns || !alone && w.sawChange()
	}
	c.watches, c.admitted = watches, alone && (current || c.admitted)
	return alone, copyRuns
}

func (c *copyWatch) accountsForLocked(key string, b heartbeat) bool {
	if key == c.self.String() {
		return b.Folder == c.folder
	}
	id, _ := wire.ParseNodeID(key) // no member has the id 0
	node, isMember := c.table.Node(id)
	return c.admitted || c.table.Removed(id) || isMember && (b.Mesh == "" || b.Mesh == node.Addrs.Mesh)
}
