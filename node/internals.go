package node

import (
	"time"

	"imroute/node/datadir"
	"imroute/node/internal/api"
	"imroute/node/internal/base/reload"
	"imroute/node/internal/base/system"
	"imroute/node/internal/cluster"
	"imroute/node/internal/hooks"
	"imroute/node/internal/routing"
	"imroute/node/internal/routing/leader"
	"imroute/node/internal/routing/presence"
)

// imctl and the tests of whole clusters are in other packages, and need more of a node than users do. Config and Node
// embed the unexported types of this file. Their fields are therefore reachable, but not in the package's
// documentation, and may change in any release.

type internalConfig struct {
	// BindProblems has the ports that the listeners should have had, each with a text that names the remedy. They
	// make the cluster's health degraded.
	BindProblems map[int]string
	// BackupHints returns why the backups may not be what the operator meant, for the cluster's health. It must
	// not block, and may be nil.
	BackupHints func() []string
	// RestoreHints returns what the cluster's health should add about the backup that RestoreFrom has opened. The
	// goroutine that has called RestoreFrom calls it once after the restore. It may be nil.
	RestoreHints func() []string

	// For tests.
	Host         *system.Host  // nil: the real machine
	FeatureLevel uint32        // that this node claims; default raftfsm.MaxFeatureLevel
	CertValidity time.Duration // default 90 days; renewed after two thirds
	Journal      string        // file that records every delivery; empty: none
	StoreLog     int           // bytes of the store's log between two snapshots; default 64 MiB
}

type internalCalls struct {
	Parts        func() parts          // of an open node
	BindProblems func() map[int]string // see Node.bindProblems

	WhyNotReady func() string // see Node.whyNotReady
}

// parts names the parts of a running node.
type parts struct {
	*api.Service // answers the HTTP API. Its Config has most parts, such as Table and Mesh

	End func(why error) // ends the node as a failure would, so that Close finishes no ids

	Dir      *datadir.Dir
	Lead     *leader.Leader
	Lineage  *cluster.Lineage
	Watches  *presence.Presence
	Backends *hooks.Backends
	Files    *reload.Files
	Skip     *system.Skip         // nil unless package local has started the node
	Routed   *routing.Incarnation // nil between two incarnations
}

func (n *Node) parts() parts {
	return parts{
		Service: n.api, Dir: n.dir, Lead: n.lead, Lineage: n.lineage, Watches: n.presence,
		Backends: n.backends, Files: n.files, Routed: n.routed(), End: n.end, Skip: n.cfg.Host.Skip,
	}
}
