package cluster

import (
	"io/fs"
	"strings"
	"testing"
)

func TestProbeReportsHungAndFailingDisk(t *testing.T) {
	var p diskProbe
	want := func(text string) {
		t.Helper()
		if got := p.fault(); (got == "") != (text == "") || !strings.Contains(got, text) {
			t.Errorf("the fault is %q, want %q", got, text)
		}
	}
	want("")
	p.begin()
	p.began -= 2 * hungAfter
	want("has not answered")
	p.end(fs.ErrPermission)
	want("refuses writes")
	p.end(nil)
	want("")
}
