package ops

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"imroute/cli/internal/flagkind"
	"imroute/cli/kit"
	"imroute/node/admin"
)

// This file has what the commands for states, jobs and schedules share.

// idOptions select ids by an argument or by --kind.
type idOptions struct {
	admin.IDSelection

	cursor string
	limit  int
}

// idOrPrefix reads an id, or the beginning of ids and a star. No id contains a star.
func idOrPrefix(arg string) (id string, prefix *string) {
	if start, isPattern := strings.CutSuffix(arg, "*"); isPattern {
		return "", &start
	}
	return arg, nil
}

func (o *idOptions) kindFlag(c *cobra.Command) {
	c.Args = cobra.MaximumNArgs(1)
	flagkind.Text(c.Flags(), &o.Kind, "kind", "", "instead of the argument: the `pattern` of a kind, without the ids of longer kinds")
}

func (o *idOptions) flags(c *cobra.Command) {
	o.kindFlag(c)
	flagkind.Text(c.Flags(), &o.Tenant, "tenant", "", "tenant of the ids")
}

func (o *idOptions) pageFlags(c *cobra.Command) {
	flagkind.Text(c.Flags(), &o.cursor, "cursor", "", "continue an earlier listing")
	c.Flags().IntVar(&o.limit, "limit", admin.DefaultPage, "most rows of the page")
}

// read takes the argument of a listing, which may be missing.
func (o *idOptions) read(args []string) error {
	switch {
	case len(args) == 0:
	case o.Kind != "":
		return kit.Usage("", "give either an argument or --kind")
	case args[0] == "":
		return kit.Usage("'*' stands for all ids", "the id is empty")
	default:
		o.Client, o.Prefix = idOrPrefix(args[0])
	}
	return nil
}

// require is read for a change.
func (o *idOptions) require(args []string) error {
	if len(args) == 0 && o.Kind == "" {
		return kit.Usage("'*' stands for all ids", "give an ID, a PATTERN or --kind")
	}
	return o.read(args)
}

// confirmDiscard asks before a change of more than one named job or schedule.
func (o *idOptions) confirmDiscard(ctx context.Context, a *kit.App, what string) error {
	ids := cmp.Or(o.Client, o.Kind)
	if o.Prefix != nil {
		ids = *o.Prefix + "*"
	}
	return a.Confirm(ctx, "discard "+what+" of "+ids+"?")
}

// printPage prints a table, or none if the list has no rows at all.
func printPage(a *kit.App, t *kit.Table, rows int, next, none string) {
	if rows == 0 && next == "" {
		a.Printf("%s\n", none)
		return
	}
	a.Print(t.String())
	if next != "" {
		a.Printf("more follow with --cursor %s\n", next)
	}
}

// localTime returns "" for the zero time.
func localTime(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.Local().Format(time.DateTime)
}

// sinceText returns "" for the zero time.
func sinceText(since time.Time) string {
	if since.IsZero() {
		return ""
	}
	return max(time.Since(since), 0).Truncate(time.Second).String()
}

// payloadOf takes the two fields in which the API has a payload.
func payloadOf(text, encoded *string) string {
	switch {
	case text != nil:
		return *text
	case encoded != nil:
		return "base64:" + *encoded
	}
	return ""
}

// shortened cuts a text for a cell of a table.
func shortened(text string) string {
	const most = 60
	if runes := []rune(text); len(runes) > most {
		return string(runes[:most-1]) + "…"
	}
	return text
}
