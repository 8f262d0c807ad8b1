package ops

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"imroute/cli/internal/mosquitto"
	"imroute/cli/kit"
)

func newImportCmd(a *kit.App) *cobra.Command {
	retained := &copyOptions{App: a}
	cmd := &cobra.Command{
		Use:   "import (MOSQUITTO.CONF | --from URL)",
		Short: "Translate a mosquitto.conf, or copy the retained messages of a broker",
		Long: `With a file, import prints the settings for "node start --config". It follows include_dir, and lists each
line that has no equivalent on the standard error. A listener with a restriction that a node lacks is
left out rather than opened to more clients, and the exit code is then 2.

With --from, import copies the retained messages of a running broker into the cluster, with their QoS and
properties. It logs in with MQTT 5, as a user who must be able to read them all. It can be run again:
it then replaces the messages that it imported before, but not what a client has published at the cluster.
--timeout limits each step, not the whole copy. Persistent sessions cannot be copied.`,
		Example: `  imctl mqtt import /etc/mosquitto/mosquitto.conf > imroute.yaml
  imctl mqtt import --from mqtt://old.example.com --user admin --password-file password`,
		Args: kit.Args(0, "MOSQUITTO.CONF"),
		RunE: func(cmd *cobra.Command, args []string) error {
			var given string
			cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
				if f.Changed {
					given = f.Name
				}
			})
			switch {
			case len(args) == 1 && given != "":
				return kit.Usage("first translate the file and start the nodes, then run import with --from",
					"--%s is for copying retained messages, which is a step of its own", given)
			case len(args) == 1:
				return translate(a, args[0])
			case retained.from == "":
				return kit.Usage("usage: "+cmd.UseLine(), "name a mosquitto.conf, or a broker with --from")
			}
			return retained.run(cmd.Context())
		},
	}
	retained.flags(cmd.Flags())
	return cmd
}

func translate(a *kit.App, file string) error {
	result, err := mosquitto.Translate(file)
	if err != nil {
		return kit.Fail("config", "", "%w", err)
	}
	if err := a.Answer(result, func() { a.Print(result.Config) }); err != nil {
		return err
	}
	for _, group := range []struct {
		level   mosquitto.Level
		heading string
	}{
		{mosquitto.Unneeded, "Not needed:"},
		{mosquitto.Differs, "Different at a node:"},
		{mosquitto.Action, "Needs your attention:"},
	} {
		if lines := noteLines(result.Notes, group.level); lines != "" {
			a.Note("%s%s", group.heading, lines)
		}
	}
	if len(result.Files) > 0 {
		a.Note("Each node must be able to read:\n%s", strings.Join(result.Files, "\n"))
	}
	const hint = "change the lines above in a copy of the file, and import that"
	switch {
	case result.Config == "":
		return kit.Fail("config", hint, "no listener can be carried over")
	case result.LeftOut > 0:
		return kit.Degraded(hint, "%s left out", kit.Plural(result.LeftOut, "listener is", "listeners are"))
	}
	return nil
}

func noteLines(notes []mosquitto.Note, level mosquitto.Level) string {
	var text strings.Builder
	for _, n := range notes {
		switch {
		case n.Level != level:
		case n.Line == 0:
			fmt.Fprintf(&text, "\n%s: %s", n.File, n.Text)
		default:
			fmt.Fprintf(&text, "\n%s:%d: %s: %s", n.File, n.Line, n.Option, n.Text)
		}
	}
	return text.String()
}
