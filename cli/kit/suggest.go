package kit

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// mostTypos is how many letters of a word may be wrong.
const mostTypos = 2

// recipes answer the commands that other systems have for tasks that take a flag or two steps here.
var recipes = []struct {
	typed []string
	hint  string
}{
	{
		[]string{"init", "cluster init", "cluster create", "cluster new", "cluster bootstrap", "cluster start", "node init"},
		`the first node bootstraps a cluster: "imctl node start --name n1 --data DIR --bootstrap". "imctl dev" runs three nodes on this machine`,
	},
	{
		[]string{"cluster join", "cluster add", "node join", "node add", "node create"},
		`make a token with "imctl cluster token create", then run "imctl node start --name NAME --data DIR --join ADDR --token-file FILE"`,
	},
}

// unknownCommand reports a word that is no command of cmd, and suggests one.
func unknownCommand(cmd *cobra.Command, name string) error {
	return Usage(commandHint(cmd, name), "unknown command %q for %q", name, cmd.CommandPath())
}

func commandHint(cmd *cobra.Command, name string) string {
	_, typed, _ := strings.Cut(cmd.CommandPath()+" "+name, " ")
	for _, recipe := range recipes {
		if slices.Contains(recipe.typed, typed) {
			return recipe.hint
		}
	}
	// With two wrong letters, a short word resembles some command of every other group.
	typosElsewhere := min(mostTypos, len(name)/3)
	found := similar(cmd.Root(), name, 0)
	if len(found) == 0 {
		found = similar(cmd, name, mostTypos)
	}
	if len(found) == 0 {
		found = similar(cmd.Root(), name, typosElsewhere)
	}
	if len(found) == 0 {
		return "\"" + cmd.CommandPath() + " --help\" lists the commands"
	}
	return "did you mean \"" + strings.Join(found, "\" or \"") + "\"?"
}

// similar finds the commands below cmd whose names differ from name by the fewest letters, at most
// by most. Of equally similar ones it returns those that are closest to cmd. Aliases and SuggestFor
// count as names.
func similar(cmd *cobra.Command, name string, most int) (found []string) {
	for level := cmd.Commands(); len(level) > 0; {
		var here []string
		var below []*cobra.Command
		for _, c := range level {
			below = append(below, c.Commands()...)
			d := distance(name, c.Name())
			if c.HasAlias(name) || slices.Contains(c.SuggestFor, name) {
				d = 0
			}
			if d < most {
				most, here, found = d, nil, nil
			}
			if d == most && found == nil && c.IsAvailableCommand() {
				here = append(here, c.CommandPath())
			}
		}
		found, level = append(found, here...), below
	}
	return found
}

// flagHint suggests a flag for an unknown one.
func flagHint(cmd *cobra.Command, err error) string {
	if _, name, ok := strings.Cut(err.Error(), "unknown flag: --"); ok {
		if best := NearestFlag(name, cmd.Flags()); best != "" {
			return "did you mean --" + best + "?"
		}
	}
	return "\"" + cmd.CommandPath() + " --help\" lists the flags"
}

// NearestFlag returns the most similar flag, or one that begins with name; "" if there is none.
func NearestFlag(name string, flags *pflag.FlagSet) (best string) {
	most := mostTypos
	flags.VisitAll(func(f *pflag.Flag) {
		if d := distance(name, f.Name); !f.Hidden && (d < most || d == most && best == "" || best == "" && strings.HasPrefix(f.Name, name)) {
			best, most = f.Name, min(d, most)
		}
	})
	return best
}

// distance is the Levenshtein distance of two words.
func distance(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			cost := 1
			if a[i] == b[j] {
				cost = 0
			}
			diagonal, row[j+1] = row[j+1], min(row[j+1]+1, row[j]+1, diagonal+cost)
		}
	}
	return row[len(b)]
}
