package serve

import (
	"strings"

	"github.com/spf13/cobra"

	"imroute/cli/kit"
)

// noArguments is kit.Args(0) for a command that takes the address of a database. A stray argument
// that looks like such an address is not quoted.
func noArguments(cmd *cobra.Command, args []string) error {
	if len(args) > 0 && (strings.Contains(args[0], "@") || strings.Contains(args[0], "password")) {
		return kit.Usage("put the value of --store in quotes", "there is an argument too many, which may contain a password: %q takes 0", cmd.CommandPath())
	}
	return kit.Args(0)(cmd, args)
}
