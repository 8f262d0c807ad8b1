package faults

import "testing"

func goodValues() *valueEvidence {
	e := &valueEvidence{
		Set: []setValue{
			{Client: "ann", Topic: "a", Will: true, Welcomed: true},
			{Client: "ann", Topic: "a", Acked: true},
			{Client: "bob", Topic: "b", Will: true, Welcomed: true},
			{Client: "bob", Topic: "b", Connection: 1},
			{Client: "bob", Topic: "b", Connection: 1, Acked: true},
		},
		Retained:   map[string]int{"a": 0, "b": 4},
		Dashboards: map[string]map[string]int{"d": {"a": 0, "b": 4}},
	}
	e.Tight.Acked, e.Tight.Got = 2, []int{0, 1}
	return e
}

func TestCheckValuesNotices(t *testing.T) {
	if wrong := checkValues(goodValues()); len(wrong) > 0 {
		t.Fatalf("a good history: %q", wrong)
	}
	retain := func(n int) func(*valueEvidence) {
		return func(e *valueEvidence) { e.Retained["b"], e.Dashboards["d"]["b"] = n, n }
	}
	for want, spoil := range map[string]func(*valueEvidence){
		"d shows 1":            func(e *valueEvidence) { e.Dashboards["d"]["a"] = 1 },
		"d shows nothing on a": func(e *valueEvidence) { delete(e.Dashboards["d"], "a") },
		"nothing is retained":  func(e *valueEvidence) { delete(e.Retained, "a") },
		"2 {Client:bob":        retain(2),
		"3 {Client:bob":        retain(3),
		"1 came in place of 0": func(e *valueEvidence) { e.Tight.Got = []int{1, 0} },
		"and 1 came":           func(e *valueEvidence) { e.Tight.Got = []int{0} },
	} {
		e := goodValues()
		spoil(e)
		wantOneViolation(t, want, checkValues(e), want)
	}
}
