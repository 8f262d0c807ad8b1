package cli

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

var (
	codeSpan   = regexp.MustCompile("`([^`\n]+)`")
	imctlCall  = regexp.MustCompile(`(?m)(?:^ *|\$ |\$\(|\./|sudo |\| |")(imctl [^\n]*)`)
	commandEnd = regexp.MustCompile(`[|;&#")]`)
	quotedWord = regexp.MustCompile(` (?:'[^']*'|"[^"]*")`)
	plainWord  = regexp.MustCompile(`^[a-z][a-z-]*$`)
	longFlag   = regexp.MustCompile(`^--([a-z][a-z\d-]*[a-z\d])(?:$|=)`)
)

// foreignSpans look like parts of imctl's command line, but are not.
var foreignSpans = []string{
	"--preload",            // of Gunicorn
	"--set scaleTo=NUMBER", // of Helm
	"--force-conflicts",    // of Helm
	"--values",             // of Helm
	"--reuse-values",       // of Helm
}

// TestManualNamesRealCommands checks the commands and flags in the prose and examples of every page.
func TestManualNamesRealCommands(t *testing.T) {
	root := compatRoot(t)
	root.InitDefaultHelpCmd()
	all := allCommands(root)
	for _, name := range projectFiles(t) {
		if path.Ext(name) != ".md" || name == "docs/changelog.md" { // it names removed commands
			continue
		}
		for _, mention := range mentions(readText(t, "../"+name)) {
			if err := checkMention(all, mention); err != nil && !slices.Contains(foreignSpans, mention) {
				t.Errorf("%s names `%s`: %v (a flag of another program belongs in foreignSpans)", name, mention, err)
			}
		}
	}
}

func TestHintsNameRealCommands(t *testing.T) {
	root := compatRoot(t)
	root.InitDefaultHelpCmd()
	all, call := allCommands(root), regexp.MustCompile("`(imctl [^`\"%\n]+)[`\"%]")
	for name, source := range sourceFiles(t) {
		for _, m := range call.FindAllStringSubmatch(source, -1) {
			if err := checkMention(all, m[1]); err != nil {
				t.Errorf("%s names `%s`: %v", name, m[1], err)
			}
		}
	}
}

func TestManualNamesRealCommandsFires(t *testing.T) {
	all := allCommands(compatRoot(t))
	for _, page := range []string{
		"`history prefer`", "`imctl cluster init`", "`imctl nodes`", "`route get bob --keep`", "`--mqtt-port 1883`",
		"`members --persistent-only`", "```sh\n./imctl node start --name 'a b' \\\n  --found\n```",
	} {
		if found := mentions(page); len(found) != 1 || checkMention(all, found[0]) == nil {
			t.Errorf("%s passes as %q", page, found)
		}
	}
}

// mentions returns a page's code spans, and the calls of imctl in its code blocks.
func mentions(page string) (all []string) {
	code := strings.ReplaceAll(strings.Join(codeBlock.FindAllString(page, -1), "\n"), "\\\n", " ")
	prose := codeBlock.ReplaceAllString(page, "")
	for _, m := range slices.Concat(imctlCall.FindAllStringSubmatch(code, -1), codeSpan.FindAllStringSubmatch(prose, -1)) {
		all = append(all, strings.TrimPrefix(m[1], "./"))
	}
	return all
}

// checkMention checks text that begins with a flag or with the name of a command. Prose often leaves
// out the first words of a command, so the text has to fit only one command of that name.
func checkMention(all []*cobra.Command, text string) (err error) {
	words := strings.Fields(commandEnd.Split(quotedWord.ReplaceAllString(text, " TEXT"), 2)[0])
	if len(words) == 0 {
		return nil
	}
	for _, c := range all {
		switch {
		case longFlag.MatchString(words[0]):
			err = checkFlags(c, words)
		case c.Name() == words[0]:
			err = checkCall(c, words[1:])
		default:
			continue
		}
		if err == nil {
			break
		}
	}
	return err
}

func checkCall(c *cobra.Command, words []string) error {
	for ; len(words) > 0 && c.HasSubCommands() && plainWord.MatchString(words[0]); words = words[1:] {
		named := func(c *cobra.Command) bool { return c.Name() == words[0] || c.HasAlias(words[0]) }
		if i := slices.IndexFunc(c.Commands(), named); i >= 0 {
			c = c.Commands()[i]
			continue
		}
		// "history" takes a user as well as commands, and no user of the manual is named like a command.
		if takesArgs := c.Use != c.Name(); takesArgs && !slices.ContainsFunc(allCommands(c.Root()), named) {
			break
		}
		return fmt.Errorf("%s has no command %q", c.CommandPath(), words[0])
	}
	return checkFlags(c, words)
}

func checkFlags(c *cobra.Command, words []string) error {
	for _, word := range words {
		if m := longFlag.FindStringSubmatch(word); m != nil && m[1] != "help" && c.Flag(m[1]) == nil {
			return fmt.Errorf("unknown flag --%s", m[1])
		}
	}
	return nil
}
