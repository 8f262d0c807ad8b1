package filter

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

func TestSummaryMissesNoMatch(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 5000 {
		levels := make([]string, 1+random.IntN(summaryLevels+3))
		for i := range levels {
			levels[i] = []string{"", "a", "bc"}[random.IntN(3)]
		}
		topic := strings.Join(levels, "/")
		for range random.IntN(5) {
			levels[random.IntN(len(levels))] = "+"
		}
		if random.IntN(2) == 0 {
			levels = append(levels[:random.IntN(len(levels)+1)], "#")
		}
		filter := strings.Join(levels, "/")
		if NewSummary(AppendKeys(nil, "acme", filter)).Excludes("acme", topic) {
			t.Fatalf("the summary of %q excludes %q", filter, topic)
		}
	}
}

func TestSummaryExcludesNearlyAllOtherTopics(t *testing.T) {
	const devices = 20_000
	keys := AppendKeys(nil, "other", "#")
	for i := range devices {
		keys = AppendKeys(keys, "", fmt.Sprintf("plant/+/%d/set/#", i))
		keys = AppendKeys(keys, "", fmt.Sprintf("plant/north/%d", i))
	}
	s, uncertain := NewSummary(keys), 0
	for i := range devices {
		if !s.Excludes("", fmt.Sprintf("plant/north/%d/state", i)) {
			uncertain++
		}
	}
	if uncertain > devices/200 {
		t.Errorf("%d of %d topics are not excluded", uncertain, devices)
	}
}
