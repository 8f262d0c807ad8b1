package ops

import (
	"github.com/spf13/cobra"

	"imroute/cli/kit"
)

// Commands returns the commands that operate a cluster. The command start, which runs a node, joins
// the group "node".
func Commands(a *kit.App, start ...*cobra.Command) []*cobra.Command {
	node := newNodeCmd(a)
	node.AddCommand(start...)
	return []*cobra.Command{
		node, newClusterCmd(a), newRaftCmd(a), newRouteCmd(a), newGroupCmd(a), newServiceCmd(a), newUserCmd(a), newHistoryCmd(a), newConversationCmd(a),
		newBackupFilesCmd(a), newFailedCmd(a), newKindCmd(a), newStateCmd(a), newJobCmd(a), newScheduleCmd(a),
		newStoreCmd(a), newPresenceCmd(a), newAPICmd(a), newTraceCmd(a), newMQTTCmd(a), newTopCmd(a), newDoctorCmd(a), newContextCmd(a), newVersionCmd(a),
	}
}
