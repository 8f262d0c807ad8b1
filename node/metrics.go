package node

import (
	"runtime"
	"runtime/debug"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/api/metrics"
	"imroute/node/internal/routing/replay"
	"imroute/raftfsm"
)

// nodeMetrics counts the node's own work. The counters of its parts are read when a client asks for
// metrics.
type nodeMetrics struct {
	observe       *metrics.Metrics
	registrations wire.CodeCounts
	replays       replay.Stats
}

// openMetrics makes the node's values readable.
func (n *Node) openMetrics() (err error) {
	n.metrics.observe, err = metrics.ForNode(metrics.Parts{
		Service: n.api, Presence: n.presence, Backends: n.backends, Hooks: n.hooks, Lead: n.lead, Registrations: &n.metrics.registrations,
		Replays: &n.metrics.replays, Figures: figures{n}, Program: n.program.Metrics(),
	})
	return err
}

// figures implements metrics.Figures.
type figures struct{ *Node }

func (n figures) AdminRefused() uint64 {
	if n.admin == nil {
		return 0
	}
	return n.admin.Refused()
}

func (n figures) Upkeep() metrics.Upkeep {
	backups := n.backups.Status()
	u := metrics.Upkeep{
		LastBackup: backups.Newest, BackupOverdue: backups.Overdue, BackupFailures: backups.Failures,
		CertificateEnds: map[string]int64{}, CertificatesExpiring: map[string]int{},
	}
	for _, source := range n.certificates() {
		u.CertificateEnds[source.Name] = source.Ends.Unix()
		u.CertificatesExpiring[source.Name] = len(source.Ending)
	}
	return u
}

// Build describes this program. The commit is empty if the build did not record it, as with
// "go run".
func Build() admin.VersionInfo {
	v := admin.VersionInfo{
		Version: Version, Go: runtime.Version(), OS: runtime.GOOS, Arch: runtime.GOARCH,
		FeatureLevel: raftfsm.MaxFeatureLevel, ProtocolVersion: wire.ProtocolVersion,
	}
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			switch {
			case s.Key == "vcs.revision":
				v.Commit = s.Value
			case s.Key == "vcs.modified" && s.Value == "true":
				v.Commit += "+changes" // it comes after the revision
			}
		}
	}
	return v
}
