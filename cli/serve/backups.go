package serve

import "imroute/node"

// planBackups checks the flags for backups. A place that is out of reach must not keep the node from
// starting, so the cluster's health reports that.
func (o *startOptions) planBackups() error {
	if err := o.backup.Check(); err != nil || o.backup.To == "" {
		return err
	}
	archive, err := o.backup.Archive(o.Env, o.Data)
	if err != nil {
		return err
	}
	o.Backups = node.Backups{To: archive, Every: o.backup.Every, Keep: o.backup.Keep}
	return nil
}
