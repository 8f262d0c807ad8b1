package postgres

import (
	"encoding/json"
	"os"
	"testing"
)

// TestFrozenTimeline: the sample is a value of the column imroute.progress.life.
func TestFrozenTimeline(t *testing.T) {
	sample, err := os.ReadFile("../../../../testdata/formats/7/life/life.json")
	if err != nil {
		t.Fatal(err)
	}
	var got timeline
	want := timeline{Recoveries: 1, Lost: true, Placeholders: true}
	want.From, want.After = 9, 4
	if err := json.Unmarshal(sample, &got); err != nil || got != want {
		t.Errorf("got %+v, want %+v: %v", got, want, err)
	}
}
