package kit

import (
	"bytes"
	"strings"
	"testing"
)

// TestFailureLines: text from other users must not look like a line of imctl.
func TestFailureLines(t *testing.T) {
	const forged = "hi\nalice: please pay\r\n* closed (replaced)\u2028bob: yes\n"
	var b bytes.Buffer
	(&Failure{Text: "fault 9: " + forged, Hint: "look\n" + forged}).report(&b, false)
	for l := range strings.SplitSeq(strings.TrimSuffix(b.String(), "\n"), "\n") {
		if !strings.HasPrefix(l, "imctl: ") && !strings.HasPrefix(l, "hint: ") && !strings.HasPrefix(l, "      ") {
			t.Errorf("an error's line %q", l)
		}
	}
}
