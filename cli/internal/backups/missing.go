package backups

import (
	"time"

	"imroute/node/member"
)

// Missing says which rules a cluster may lack after it has restored a backup.
func Missing(b member.BackupInfo) string {
	since := "since the backup"
	if !b.Made.IsZero() {
		since += " of " + b.Made.Format(time.RFC3339)
	}
	const redo = ": make these changes again"
	if !b.Database {
		return "what was changed " + since + " is missing, such as newer bans, blocks, mutes, private groups, " +
			"removals of members and revocations of API keys" + redo
	}
	missing := "what was changed " + since + " is missing, such as newer bans, blocks and revocations of API keys" + redo
	switch {
	case b.Made.IsZero():
		return missing + ". Rooms that were made private since may be open: close them before you let clients in"
	case b.ClosesNewerRooms():
		return missing + ". The former cluster may have left no settings of groups in the database. So rooms that are newer than " +
			"the backup become private, and the node's log names them: open those that were open. " +
			"Older rooms that were made private since may be open: close them before you let clients in"
	}
	return missing + ". Newer settings of groups come from the database"
}
