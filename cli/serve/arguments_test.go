package serve

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestStrayArgumentShowsNoPassword(t *testing.T) {
	for _, line := range []string{
		"--store host=db password=hush", "--store postgres://me:my hush word@db/chat", "postgres://me:hush@db/chat",
		"--secret my hush", "--webhook-secret my hush", "--token my hush",
	} {
		cmd := &cobra.Command{Use: "start"}
		new(settings).flags(cmd.Flags())
		if err := cmd.ParseFlags(strings.Fields(line)); err != nil {
			t.Fatal(err)
		}
		if err := noArguments(cmd, cmd.Flags().Args()); err == nil || strings.Contains(err.Error(), "hush") {
			t.Errorf("%s: %v", line, err)
		}
	}
}
