//go:build linux

package ranking

import (
	"os"
	"os/exec"
	"regexp"
	"testing"

	"imroute/testdata/kit/child"
	"imroute/testdata/kit/tier"
)

func TestMain(m *testing.M) { os.Exit(child.Main(m)) }

// TestCommandMeasuresRows is here because the command's module is outside the tiers of tests.
func TestCommandMeasuresRows(t *testing.T) {
	tier.Long(t, "builds the comparisons, and starts nodes")
	run := func(args ...string) []byte {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), "go", args...)
		cmd.Stderr = t.Output()
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("%s: %v\n%s", cmd, err, out)
		}
		return out
	}
	imctl, err := child.Binary()
	if err != nil {
		t.Fatal(err)
	}
	const chosen = "^(history|subscriptions), (Go|Go with TLS|HTTP|MQTT)$|^.Request. to a held id, Go guest$"
	out := run("run", "-C", "../compare", ".", "-imctl", imctl, "-costs", "-only", chosen)
	if !regexp.MustCompile(`(?m)^\| .Request. to a held id, Go guest \|.* \| 1,000 \|`).Match(out) {
		t.Errorf("no row for guests in\n%s", out)
	}
	for _, row := range []string{"history, Go", "history, Go with TLS", "history, HTTP", "subscriptions, MQTT"} {
		// The last cell has the round trips, of which each of these steps needs one at least.
		if !regexp.MustCompile(`(?m)^\| ` + row + ` \|.*\| [1-9][0-9]* \|$`).Match(out) {
			t.Errorf("no row %q with round trips in\n%s", row, out)
		}
	}
}
