package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"imroute/cli/internal/flagkind"
	"imroute/cli/internal/help"
	"imroute/cli/kit"
)

// allCommands returns c and every command below it.
func allCommands(c *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{c}
	for _, sub := range c.Commands() {
		all = append(all, allCommands(sub)...)
	}
	return all
}

func TestHelpGroupsEveryCommand(t *testing.T) {
	var out strings.Builder
	Main([]string{"--help"}, kit.IOStreams{Out: &out})
	if got := out.String(); !strings.Contains(got, "\nRun a cluster:\n") || strings.Contains(got, "Available Commands") {
		t.Errorf("a command is missing in commandGroups:\n%s", got)
	}
}

func TestHelpGroupsEveryFlagOfANode(t *testing.T) {
	start, _, err := newRoot(kit.NewApp(kit.IOStreams{})).Find([]string{"node", "start"})
	if err != nil {
		t.Fatal(err)
	}
	sections := help.Sections(start.LocalFlags())
	if n := len(sections[0].Flags); n != 10 {
		t.Errorf("the help begins with %d flags, want 10", n)
	}
	if last := sections[len(sections)-1]; last.Title == "" {
		t.Errorf("--%s has no group: add it to flagGroups in serve/help.go", last.Flags[0].Name)
	}
}

func TestManualMentionsEachVisibleFlagOfANode(t *testing.T) {
	pages, _ := filepath.Glob("../docs/*/*.md") // the pattern is valid
	var manual []byte
	for _, page := range pages {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		manual = append(manual, text...)
	}
	commandAt(t, compatRoot(t), "node start").LocalFlags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden && f.Name != "help" && !regexp.MustCompile("(--|`|\n)"+f.Name+`[^-\w]`).Match(manual) {
			t.Errorf("no page mentions --%s: describe it, or add it to hiddenFlags in serve/help.go", f.Name)
		}
	})
}

func TestHelpFitsTheScreenAndLosesNothing(t *testing.T) {
	squeeze := func(text string) string { return strings.Join(strings.Fields(text), "") }
	for _, c := range allCommands(compatRoot(t)) {
		parts := []string{c.Long, c.Example}
		for _, section := range help.Sections(c.LocalFlags()) {
			for _, f := range section.Flags {
				names, value, usage := help.Describe(f)
				parts = append(parts, names+value+usage)
			}
		}
		for _, width := range []int{80, 100} {
			text := help.Text(c, width)
			for line := range strings.SplitSeq(text, "\n") {
				example := strings.TrimSpace(line) != line && strings.Contains(c.Long+c.Example, line)
				if len(line) > width && !example {
					t.Errorf("%s has a line of more than %d columns:\n%s", c.CommandPath(), width, line)
				}
			}
			text = squeeze(text)
			for _, part := range parts {
				if !strings.Contains(text, squeeze(part)) {
					t.Errorf("the help of %s lacks %q", c.CommandPath(), part)
				}
			}
		}
	}
}

var (
	remark = regexp.MustCompile(` \([^)]*\)`)
	// choices matches the end of a usage such as "output format: table or json".
	choices = regexp.MustCompile(`(?:^|: )((?:[a-z][\w-]*, )*[a-z][\w-]*,? or [a-z][\w-]*|(?:[a-z][\w-]*, ){2,}[a-z][\w-]*)(?:$|[.;] )`)
)

func TestHelpAndCompletionKnowTheSameValues(t *testing.T) {
	for _, c := range allCommands(compatRoot(t)) {
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			m := choices.FindStringSubmatch(remark.ReplaceAllString(f.Usage, ""))
			if m == nil {
				if flagkind.Of(f) == flagkind.IsKeywords {
					t.Errorf("%s --%s does not list its values", c.CommandPath(), f.Name)
				}
				return
			}
			var offered []string
			if complete, ok := c.GetFlagCompletionFunc(f.Name); ok {
				offered, _ = complete(c, nil, "")
			}
			for value := range strings.FieldsSeq(strings.ReplaceAll(m[1], ",", "")) {
				if value != "or" && !slices.Contains(offered, value) {
					t.Errorf("%s --%s is not completed with %q: use kit.OneOf", c.CommandPath(), f.Name, value)
				}
			}
		})
	}
}
