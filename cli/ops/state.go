package ops

import (
	"context"
	"encoding/json/jsontext"
	"io"

	"github.com/spf13/cobra"

	"imroute/cli/internal/flagkind"
	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/textfile"
)

func newStateCmd(a *kit.App) *cobra.Command {
	return kit.Group("state", "List, show, replace or delete the saved states of ids",
		newStateListCmd(a), newStateGetCmd(a), newStateSetCmd(a), newStateDeleteCmd(a))
}

func newStateListCmd(a *kit.App) *cobra.Command {
	var ids idOptions
	c := &cobra.Command{
		Use: "list [PATTERN]", Short: "List the ids that have a state",
		Example: "  imctl state list 'order-1*'\n  imctl state list --kind 'order-*'",
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := ids.read(args); err != nil {
				return err
			}
			return kit.Show(cmd.Context(), a, func(c *admin.Client, ctx context.Context) (admin.States, error) {
				return c.States(ctx, ids.IDSelection, ids.cursor, ids.limit)
			}, func(page admin.States) { printStates(a, page) })
		},
	}
	ids.kindFlag(c)
	ids.pageFlags(c)
	return c
}

func printStates(a *kit.App, page admin.States) {
	t := kit.NewTable("ID", "BYTES")
	for _, s := range page.States {
		t.Row(s.Client, s.Bytes)
	}
	printPage(a, t, len(page.States), page.Next, "no states match")
	switch {
	case page.Counting:
		a.Printf("the store is still counting the states from release 0.10.0, which are listed only after their next load\n")
	case page.Unnamed > 0:
		a.Printf("states from release 0.10.0, which are listed only after their next load: %d\n", page.Unnamed)
	}
}

func newStateGetCmd(a *kit.App) *cobra.Command {
	return &cobra.Command{
		Use: "get ID", Short: "Print the state of an id, without opening the id", Args: kit.Args(1, "ID"),
		Long: `A terminal gets JSON with indentation. A file or a pipe gets exactly the stored bytes. The state's version
goes to the error stream.`,
		Example: "  imctl state get order-17\n  imctl state get order-17 > order.json",
		RunE: func(cmd *cobra.Command, args []string) error {
			state, err := kit.Call(cmd.Context(), a, func(c *admin.Client, ctx context.Context) (admin.State, error) { return c.State(ctx, args[0]) })
			if err != nil {
				return err
			}
			value, err := state.Content()
			if err != nil {
				return err
			}
			a.Note("version %d, %d of at most %d bytes", state.Version, state.Bytes, state.MaxBytes)
			return a.Answer(state, func() { printState(a, &state, value) })
		},
	}
}

func printState(a *kit.App, state *admin.State, value jsontext.Value) {
	switch {
	case !a.IO.OutTTY:
		a.Print(string(value))
	case state.JSON && value.Indent(jsontext.WithIndent("  ")) == nil:
		a.Print(kit.PrintableLines(string(value), "") + "\n")
	default:
		a.Print(kit.PayloadText(value) + "\n")
	}
}

func newStateSetCmd(a *kit.App) *cobra.Command {
	var o admin.ReplaceStateOptions
	var version uint64
	c := &cobra.Command{
		Use: "set ID {VALUE | -}", Short: "Replace the state of an id", Args: kit.Args(2, "ID", "VALUE"),
		Long: `Set stores the value, or with "-" the standard input, as the id's state. The holder loses the id before
the command returns, so the next message meets the new state. With --if-version, a change that the
program has saved since your "state get" is not overwritten.`,
		Example: "  imctl state set order-17 '{\"Status\":\"paid\"}'\n  imctl state set order-17 - --if-version 4711 < order.json",
		RunE: func(cmd *cobra.Command, args []string) error {
			value, err := readState(cmd.Context(), a, args[1])
			if err != nil {
				return err
			}
			if len(value) == 0 && !o.Force { // as from a pipe whose first command has failed
				return kit.Usage("add --force to remove the state", "the value is empty")
			}
			if !o.Force {
				value = asSavedJSON(value)
			}
			if cmd.Flags().Changed("if-version") {
				o.IfVersion = &version
			}
			return kit.Show(cmd.Context(), a, func(c *admin.Client, ctx context.Context) (admin.State, error) {
				return c.ReplaceState(ctx, args[0], value, o)
			}, func(s admin.State) {
				a.Printf("the state of %s has %d bytes and version %d\n", s.Client, s.Bytes, s.Version)
			})
		},
	}
	c.Flags().Uint64Var(&version, "if-version", 0, `only if the state still has this version of "state get"; 0: only if there is none`)
	c.Flags().BoolVar(&o.Force, "force", false, "also store an empty value, replace JSON by something else, or create a state outside all kinds")
	return c
}

// asSavedJSON returns the JSON in a file to which an editor has added a byte order mark, or that it has saved as UTF-16. It returns
// any other value unchanged.
func asSavedJSON(value []byte) []byte {
	if text, err := textfile.Decode(value); err == nil && !jsontext.Value(value).IsValid() && jsontext.Value(text).IsValid() {
		return text
	}
	return value
}

// readState reads one byte more than a state may have, so that the node refuses it.
func readState(ctx context.Context, a *kit.App, arg string) ([]byte, error) {
	if arg != "-" {
		return []byte(arg), nil
	}
	value, err := kit.WithContext(ctx, func() ([]byte, error) { return io.ReadAll(io.LimitReader(a.IO.In, wire.MaxPayload+1)) })
	if err != nil {
		return nil, kit.Fail("input", "", "cannot read the state: %w", err)
	}
	return value, nil
}

func newStateDeleteCmd(a *kit.App) *cobra.Command {
	var tenant string
	c := &cobra.Command{
		Use: "delete ID", Short: "Remove the state of an id, its jobs and its schedules", Args: kit.Args(1, "ID"),
		Long: `What the id has sent stays: its messages, and the jobs and schedules for other ids. The holder loses the
id before the command returns. To remove all that is stored of a person, use "imctl history forget".`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := a.Confirm(cmd.Context(), "delete the state, the jobs and the schedules of "+args[0]+"?"); err != nil {
				return err
			}
			return kit.Show(cmd.Context(), a, func(c *admin.Client, ctx context.Context) (admin.DeletedID, error) {
				return c.DeleteID(ctx, tenant, args[0])
			}, func(d admin.DeletedID) {
				state := "no state"
				if d.State {
					state = "its state"
				}
				a.Printf("deleted of %s: %s, %s, %s\n", d.Client, state,
					kit.Plural(int(d.Jobs), "job", "jobs"), kit.Plural(int(d.Schedules), "schedule", "schedules"))
			})
		},
	}
	flagkind.Text(c.Flags(), &tenant, "tenant", "", "tenant of the id")
	return c
}
