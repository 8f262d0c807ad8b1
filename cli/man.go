package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"imroute/cli/internal/help"
	"imroute/cli/kit"
	"imroute/node"
)

// newManCmd returns "imctl man". Cobra's generator reads help texts as Markdown, which would join
// the lines of their examples and tables.
func newManCmd() *cobra.Command {
	return &cobra.Command{
		Use: "man DIR", Short: "Write a man page for each command into a folder", Args: kit.Args(1, "DIR"), Hidden: true,
		RunE: func(cmd *cobra.Command, args []string) error {
			err := os.MkdirAll(args[0], 0o755)
			if err == nil {
				err = writeManPages(cmd.Root(), args[0])
			}
			if err != nil {
				return kit.Fail("file", "", "cannot write the man pages: %w", err)
			}
			return nil
		},
	}
}

func writeManPages(c *cobra.Command, dir string) error {
	for _, sub := range documented(c) {
		if err := writeManPages(sub, dir); err != nil {
			return err
		}
	}
	return os.WriteFile(filepath.Join(dir, manName(c)+".1"), manPage(c), 0o644)
}

func documented(c *cobra.Command) (subs []*cobra.Command) {
	for _, sub := range c.Commands() {
		if !sub.Hidden && sub.Name() != "help" {
			subs = append(subs, sub)
		}
	}
	return subs
}

func manName(c *cobra.Command) string { return strings.ReplaceAll(c.CommandPath(), " ", "-") }

func manPage(c *cobra.Command) []byte {
	b := fmt.Appendf(nil, ".TH %s 1 \"\" \"imroute %s\" \"imroute manual\"\n", strings.ToUpper(manName(c)), node.Version)
	b = fmt.Appendf(b, ".SH NAME\n%s \\- %s\n", roff(manName(c)), roff(c.Short))
	if c.Runnable() {
		b = fmt.Appendf(b, ".SH SYNOPSIS\n%s\n", roff(c.UseLine()))
	}
	b = appendManText(b, "DESCRIPTION", c.Long)
	b = appendManText(b, "EXAMPLES", c.Example)
	b = appendManFlags(b, "OPTIONS", c.LocalFlags())
	if c.Runnable() {
		b = appendManFlags(b, "GLOBAL OPTIONS", c.InheritedFlags())
	}
	b = append(b, ".SH SEE ALSO\n"...)
	related := documented(c)
	if c.HasParent() {
		related = append(related, c.Parent())
	}
	for _, other := range related {
		b = fmt.Appendf(b, ".TP\n\\fB%s\\fR(1)\n%s\n", roff(manName(other)), roff(other.Short))
	}
	return b
}

// appendManText lets paragraphs flow, and keeps the layout of indented lines.
func appendManText(b []byte, title, text string) []byte {
	if text == "" {
		return b
	}
	b = fmt.Appendf(b, ".SH %s\n", title)
	for line := range strings.SplitSeq(strings.Trim(text, "\n"), "\n") {
		switch {
		case line == "":
			b = append(b, ".PP\n"...)
		case line[0] == ' ':
			b = fmt.Appendf(b, ".nf\n%s\n.fi\n", roff(line))
		default:
			b = fmt.Appendf(b, "%s\n", roff(line))
		}
	}
	return b
}

func appendManFlags(b []byte, title string, flags *pflag.FlagSet) []byte {
	if !flags.HasAvailableFlags() {
		return b
	}
	b = fmt.Appendf(b, ".SH %s\n", title)
	for _, section := range help.Sections(flags) {
		if section.Title != "" {
			b = fmt.Appendf(b, ".SS %s\n", roff(section.Title))
		}
		for _, f := range section.Flags {
			names, value, usage := help.Describe(f)
			b = fmt.Appendf(b, ".TP\n\\fB%s\\fR \\fI%s\\fR\n%s\n", roff(names), roff(value), roff(usage))
		}
	}
	return b
}

// roff escapes one line of text. The empty character in front keeps a leading dot from being read
// as a request.
func roff(text string) string {
	var b strings.Builder
	b.WriteString(`\&`)
	for _, r := range text {
		switch {
		case r == '\n':
			b.WriteByte(' ')
		case r == '\\':
			b.WriteString(`\e`)
		case r == '-':
			b.WriteString(`\-`)
		case r == '\'':
			b.WriteString(`\(aq`)
		case r > '~':
			fmt.Fprintf(&b, `\[u%04X]`, r)
		default:
			b.WriteRune(r)
		}
	}
	return b.String()
}
