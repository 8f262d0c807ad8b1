package kit

import (
	"cmp"
	"context"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"imroute/cli/internal/flagkind"
	"imroute/cli/internal/help"
)

const rootLong = `imctl runs a node of an imroute cluster and operates the cluster.

imroute keeps long-lived client connections on many equal nodes. Each message goes straight
to the node that its recipient is connected to. The nodes agree on the recipients' places
by Raft. Nothing else needs to be installed.

Try it:   imctl dev`

// NewRoot returns imctl with its global flags and without any command.
func NewRoot(a *App) *cobra.Command {
	root := &cobra.Command{
		Use: "imctl", Short: "Run and operate imroute clusters", Long: rootLong,
		SilenceErrors: true, SilenceUsage: true,
		Args: cobra.ArbitraryArgs, RunE: runGroup,
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error { return cmp.Or(a.checkGlobals(), checkProtective(cmd)) },
	}
	f := root.PersistentFlags()
	flagkind.Addresses(f, &a.Addrs, "addr", "addresses of nodes, tried in order: admin addresses, or client addresses for \"client\", \"chat\" and \"bench\"")
	f.StringVarP(&a.output, "output", "o", outputTable, "output format: table or json")
	flagkind.Declare(f, "output", flagkind.IsText)
	f.DurationVar(&a.Timeout, "timeout", defaultTimeout, "time limit of the command")
	f.BoolVarP(&a.Yes, "yes", "y", false, "answer yes to every confirmation prompt")
	flagkind.Secret(f, &a.token, "token", "token for the admin API")
	flagkind.File(f, &a.tokenFile, "token-file", "file that holds the token for the admin API")
	flagkind.File(f, &a.CA, "ca", "file with the certificate authority of the admin API or of the client ports (PEM)")
	root.SetHelpFunc(help.Print)
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		if words := cmd.Flags().Args(); cmd.HasSubCommands() && len(words) > 0 { // the flag belongs to a misspelt command
			return unknownCommand(cmd, words[0])
		}
		return Usage(flagHint(cmd, err), "%w", err)
	})
	OneOf(root, "output", outputTable, outputJSON)
	return root
}

func (a *App) checkGlobals() error {
	if a.output != outputTable && a.output != outputJSON {
		return Usage("", "--output %q: want table or json", a.output)
	}
	if a.Timeout <= 0 {
		return Usage("", "--timeout must be more than 0")
	}
	return nil
}

// Execute runs a command line and returns the exit code.
func Execute(root *cobra.Command, args []string, a *App) int {
	readAsTyped(root)
	root.SetArgs(args)
	root.SetIn(a.IO.In)
	root.SetOut(a.IO.Out)
	root.SetErr(a.IO.Err)
	root.InitDefaultCompletionCmd(args...)
	if c, _, err := root.Find([]string{"completion"}); err == nil {
		c.Args, c.RunE = cobra.ArbitraryArgs, runGroup // cobra's own command ignores a wrong shell
	}
	ctx, stop := a.withSignals(context.Background())
	err := root.ExecuteContext(ctx)
	stop()
	if f := a.unwritten.Load(); f != nil {
		err = f
	}
	if err == nil {
		return ExitOK
	}
	f := AsFailure(a.explain(root, args, err), a.Timeout.String())
	f.report(a.IO.Err, a.AsJSON() || wantsJSON(args))
	return f.Exit
}

// exclusiveFlags finds the flags that were given in cobra's error for MarkFlagsMutuallyExclusive.
var exclusiveFlags = regexp.MustCompile(`^if any flags in the group .* none of the others can be; \[(.*)\] were all set$`)

// explain rewrites errors of cobra.
func (a *App) explain(root *cobra.Command, args []string, err error) error {
	if rest, ok := strings.CutPrefix(err.Error(), "required flag(s) "); ok {
		name, _, _ := strings.Cut(strings.TrimPrefix(rest, `"`), `"`)
		cmd, _, _ := root.Find(args)
		return Usage("usage: "+cmd.UseLine(), "--%s is missing", name)
	}
	if given := exclusiveFlags.FindStringSubmatch(err.Error()); given != nil {
		return Usage("give only one of these flags: "+given[1], "--%s cannot be used together", strings.ReplaceAll(given[1], " ", " and --"))
	}
	return err
}

// wantsJSON finds "--output json" in arguments that cobra could not parse. The error is then JSON,
// too.
func wantsJSON(args []string) bool {
	f := pflag.NewFlagSet("", pflag.ContinueOnError)
	f.ParseErrorsAllowlist.UnknownFlags = true
	f.Usage = func() {}
	output := f.StringP("output", "o", "", "")
	_ = f.Parse(args) // Execute reports the error
	return *output == outputJSON
}
