// Package help lays out the help of imctl: commands and flags in groups, and lines that fit the
// terminal. The man pages and the manual use the same groups of flags.
package help

import (
	"cmp"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/term"
)

const (
	minWidth = 60
	maxWidth = 100 // also the width of help that goes to a pipe or a file
)

// Print writes the help of c to its output. It is a help function for cobra.
func Print(c *cobra.Command, _ []string) {
	out := c.OutOrStdout()
	_, _ = io.WriteString(out, Text(c, widthOf(out))) // cobra takes no error from a help function
}

func widthOf(out io.Writer) int {
	if file, ok := out.(*os.File); ok {
		if width, _, err := term.GetSize(int(file.Fd())); err == nil && width > 0 {
			return min(max(width, minWidth), maxWidth)
		}
	}
	return maxWidth
}

// Text returns the help of c for a screen of that many columns.
func Text(c *cobra.Command, width int) string {
	p := &page{width: width}
	p.prose(cmp.Or(c.Long, c.Short))
	if c.IsAdditionalHelpTopicCommand() {
		return p.String()
	}
	p.heading("Usage")
	if !c.HasAvailableSubCommands() || c.Use != c.Name() {
		p.wrap("  ", 6, c.UseLine())
	}
	if c.HasAvailableSubCommands() {
		p.wrap("  ", 6, c.CommandPath()+" [command] [flags]")
	}
	if len(c.Aliases) > 0 {
		p.heading("Aliases")
		p.wrap("  ", 2, c.NameAndAliases())
	}
	sections := Sections(c.LocalFlags())
	if len(sections) > 1 { // the common flags belong on the first screen
		p.flags(sections[0].Title, sections[0].Flags)
		sections = sections[1:]
	}
	if c.HasExample() {
		p.heading("Examples")
		p.prose(c.Example)
	}
	p.commands(c)
	for _, s := range sections {
		p.flags(cmp.Or(s.Title, "Flags"), s.Flags)
	}
	for _, s := range Sections(c.InheritedFlags()) {
		p.flags("Global Flags", s.Flags)
	}
	if c.HasAvailableSubCommands() {
		p.prose("\nUse \"" + c.CommandPath() + " [command] --help\" for more information about a command.")
	}
	return p.String()
}

func (p *page) commands(c *cobra.Command) {
	byGroup := map[string][]row{}
	var topics []row
	for _, sub := range c.Commands() {
		r := row{pad(sub.Name(), sub.NamePadding()), sub.Short}
		switch {
		case sub.IsAdditionalHelpTopicCommand():
			topics = append(topics, r)
		case sub.IsAvailableCommand(), sub.Name() == "help":
			byGroup[sub.GroupID] = append(byGroup[sub.GroupID], r)
		}
	}
	ungrouped := []*cobra.Group{{Title: "Available Commands"}}
	for _, group := range slices.Concat(c.Groups(), ungrouped) {
		p.table(group.Title, byGroup[group.ID])
	}
	p.table("Topics of \""+c.CommandPath()+" help\"", topics)
}

func (p *page) flags(title string, flags []*pflag.Flag) {
	var rows []row
	for _, f := range flags {
		names, value, usage := Describe(f)
		if f.Shorthand == "" {
			names = "    " + names
		}
		rows = append(rows, row{strings.TrimRight(names+" "+value, " "), usage})
	}
	p.table(title, rows)
}
