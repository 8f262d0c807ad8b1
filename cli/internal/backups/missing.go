package backups

import (
	"time"

	"imroute/node/ops"
)

// Missing says which rules a cluster may lack after it has restored a backup.
func Missing(b ops.BackupInfo) string {
	since := "since the backup"
	if !b.Made.IsZero() {
		since += " of " + b.Made.Format(time.RFC3339)
	}
	const redo = ": make these changes again"
	if !b.Database {
		return "what was changed " + since + " is missing, such as newer bans, blocks, mutes, private groups, " +
			"removals of members and revocations of API keys" + redo
	}
	return "what was changed " + since + " is missing, such as newer bans, blocks and revocations of API keys" + redo +
		". Newer settings of groups come from the database, unless the former cluster ran release 0.5.0 or was not upgraded. " +
		"In that case, rooms that were made private since are open: close them before you let clients in"
}
