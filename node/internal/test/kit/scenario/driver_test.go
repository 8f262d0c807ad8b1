package scenario

import (
	"os/exec"
	"strings"
	"testing"
)

// TestWrongDriversAreExplained needs no nodes, because each run ends before a scenario begins.
func TestWrongDriversAreExplained(t *testing.T) {
	if _, err := exec.LookPath("sh"); err != nil {
		t.Skip("needs a shell")
	}
	for program, want := range map[string]string{
		`exit 1`:                                 "the driver has exited",
		`echo starting; read line`:               `logs belong on standard error: "starting"`,
		`echo '{}'; read line`:                   "the driver's first line is {}",
		`echo '{"offers":["chess"]}'; read line`: "fits a driver that offers [chess]",
	} {
		cfg := Config{Dir: root + "testdata/scenarios", Driver: []string{"sh", "-c", program}}
		err := Run(t.Context(), cfg, func(r Result) { t.Errorf("%s: %v", program, r) })
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", program, err, want)
		}
	}
}
