package serve

import (
	"fmt"

	"imroute/cli/internal/backups"
	"imroute/node"
)

var _ node.BackupForkMarker = (*backups.Archive)(nil)

// planBackups checks the flags for backups. A place that is out of reach must not keep the node from
// starting, so the cluster's health reports that.
func (o *startOptions) planBackups() error {
	b := &o.backup
	if err := b.Check(); err != nil {
		return err
	}
	if b.RestoreFrom != "" {
		source, err := b.Source(o.Env)
		if err != nil {
			return err
		}
		var choice []string // one goroutine of the node opens the source and then asks
		source.Chosen = func(hints []string) { choice = hints }
		o.RestoreFrom, o.RestoreHints = source.Open, func() []string { return choice }
	}
	hints := b.RestoreHints(o.sources.mentions)
	o.BackupHints = func() []string { return hints }
	if b.To == "" {
		return nil
	}
	archive, err := b.Archive(o.Env, o.Data)
	if err != nil {
		return err
	}
	o.Backups = node.Backups{To: archive, Every: b.Every, Keep: b.Keep, KeepAll: b.KeepAll}
	for _, key := range archive.Recipients {
		o.Backups.Recipients += fmt.Sprintln(key)
	}
	return nil
}
