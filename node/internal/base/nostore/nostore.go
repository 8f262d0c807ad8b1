// Package nostore has the rules for nodes that are built with the tag imroute_nostore. Such a node
// links neither store. It never has a copy and never writes, but it reads through the writer if the
// other nodes have one.
//
// The routing table marks such a node in its version, which every release keeps as it is.
package nostore

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"imroute/mesh/wire"
	"imroute/node/datadir"
	"imroute/raftfsm"
)

// Why begins the errors of such a node.
const Why = "this node was built without the store (build tag imroute_nostore)"

// ErrRefused answers what such a node would have to store.
var ErrRefused = wire.Errorf(wire.Refused, Why+", so it stores no messages, sessions, retained messages or wills: use a node that has the store")

// mark ends the version of such a node.
const mark = "+nostore"

// Version returns the version under which this program enters the routing table.
func Version(version string) string {
	if !Built {
		return version
	}
	const longest = 64 // that the table accepts
	return version[:min(len(version), longest-len(mark))] + mark
}

// CheckFolder refuses a data folder with a copy of the store, if this program cannot open it. The
// cluster may need that copy for its majority.
func CheckFolder(dir *datadir.Dir) error {
	if !Built {
		return nil
	}
	if _, err := os.Stat(dir.HistoryDir()); errors.Is(err, fs.ErrNotExist) && !dir.HasSecret(datadir.History) {
		return nil
	}
	return fmt.Errorf("%s, but its data folder has a replica of the stored conversations (%s). Nothing was changed: "+
		"build it without the tag, or let the node leave its cluster and join with an empty folder", Why, dir.HistoryDir())
}

// Is reports whether a node was built without the store.
func Is(node raftfsm.Node) bool { return strings.HasSuffix(node.Version, mark) }

// Unfit reports whether a node should leave its vote to others. Voters hold the copies of the store,
// and with a database their leader writes.
func Unfit(node raftfsm.Node, s raftfsm.Settings) bool {
	return Is(node) && (s.Database || len(s.History) > 0)
}

// Able returns those of the nodes that can have a copy. It does not change ids.
func Able(table *raftfsm.FSM, ids []wire.NodeID) []wire.NodeID {
	return slices.DeleteFunc(slices.Clone(ids), func(id wire.NodeID) bool {
		node, _ := table.Node(id)
		return Is(node)
	})
}
