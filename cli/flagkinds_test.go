package cli

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"imroute/cli/internal/flagkind"
)

func TestEveryFlagHasAKind(t *testing.T) {
	seen := 0
	var check func(c *cobra.Command)
	check = func(c *cobra.Command) {
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if !strings.HasPrefix(f.Value.Type(), "string") {
				return // its type says how it is read
			}
			seen++
			if flagkind.Of(f) == "" {
				t.Errorf("%s --%s has no kind: define it with a function of package flagkind", c.CommandPath(), f.Name)
			}
		})
		for _, sub := range c.Commands() {
			check(sub)
		}
	}
	check(compatRoot(t))
	if seen < 100 {
		t.Fatalf("only %d flags were seen", seen)
	}
}
