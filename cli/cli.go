package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"imroute/cli/bench"
	"imroute/cli/deploy"
	"imroute/cli/dev"
	"imroute/cli/kit"
	"imroute/cli/ops"
	"imroute/cli/serve"
	"imroute/cli/talk"
)

// Main runs imctl and returns the exit code; see kit.ExitOK. args does not include the program
// name. Several goroutines may call Main at once, with different streams.
func Main(args []string, streams kit.IOStreams) int {
	a := kit.NewApp(streams)
	return kit.Execute(newRoot(a), args, a)
}

func newRoot(a *kit.App) *cobra.Command {
	root := kit.NewRoot(a)
	root.AddCommand(commands(a)...)
	root.AddCommand(newManCmd())
	addVersionFlag(root)
	groupCommands(root)
	return root
}

const aboutImctl = "imctl itself"

// commandGroups sorts the commands of "imctl --help" by task.
var commandGroups = []struct{ title, names string }{
	{"Try it out", "dev chat client"},
	{"Run a cluster", "node cluster deploy store backup api"},
	{"Clients and their messages", "route presence group service user history conversation mqtt"},
	{"The ids of programs", "kind state job schedule failed"},
	{"Diagnose and measure", "doctor top trace raft bench"},
	{aboutImctl, "context version"},
}

func groupCommands(root *cobra.Command) {
	for _, group := range commandGroups {
		root.AddGroup(&cobra.Group{ID: group.title, Title: group.title})
		for _, c := range root.Commands() {
			if slices.Contains(strings.Fields(group.names), c.Name()) {
				c.GroupID = group.title
			}
		}
	}
	root.SetHelpCommandGroupID(aboutImctl)
	root.SetCompletionCommandGroupID(aboutImctl)
}

// addVersionFlag makes "imctl --version" run "imctl version". Cobra's own flag ignores --output.
func addVersionFlag(root *cobra.Command) {
	asked := root.Flags().Bool("version", false, "print the version of imctl")
	otherwise := root.RunE
	root.RunE = func(cmd *cobra.Command, args []string) error {
		if !*asked {
			return otherwise(cmd, args)
		}
		version, _, err := root.Find([]string{"version"})
		if err != nil {
			return err
		}
		return version.RunE(cmd, nil)
	}
}

func commands(a *kit.App) []*cobra.Command {
	all := []*cobra.Command{dev.NewCmd(a), talk.NewChatCmd(a), talk.NewClientCmd(a), bench.NewCmd(a), deploy.NewCmd(a)}
	all = append(all, ops.Commands(a, serve.NewStartCmd(a))...)
	return append(all, helpTopics()...)
}
