package main

import (
	"strings"
	"testing"

	"github.com/google/pprof/profile"
)

// recorded returns a profile of one sample, in which main calls serve and that calls read at this address.
func recorded(address uint64) *profile.Profile {
	binary := &profile.Mapping{ID: 1, File: "/home/ann/imctl", Limit: 1 << 20}
	sample := &profile.Sample{Value: []int64{1}, Label: map[string][]string{"folder": {"/home/ann/data"}}}
	p := &profile.Profile{
		SampleType: []*profile.ValueType{{Type: "samples", Unit: "count"}}, PeriodType: &profile.ValueType{},
		Sample: []*profile.Sample{sample}, Mapping: []*profile.Mapping{binary}, Comments: []string{"/home/ann"},
	}
	for i, name := range []string{"read", "serve", "main"} {
		f := &profile.Function{ID: uint64(i + 1), Name: name, Filename: "/home/ann/main.go", StartLine: 10}
		l := &profile.Location{ID: f.ID, Mapping: binary, Address: address + f.ID, Line: []profile.Line{{Function: f, Line: 12}}}
		p.Function, p.Location, sample.Location = append(p.Function, f), append(p.Location, l), append(sample.Location, l)
	}
	return p
}

func TestCondense(t *testing.T) {
	p, err := condense([]*profile.Profile{recorded(100), recorded(200)})
	if err != nil {
		t.Fatal(err)
	}
	var raw strings.Builder
	if err := p.WriteUncompressed(&raw); err != nil || strings.Contains(raw.String(), "/home") {
		t.Errorf("the profile has a path: %q, %v", raw.String(), err)
	}
	if len(p.Sample) != 1 || p.Sample[0].Value[0] != 2 || len(p.Function) != innermost {
		t.Fatalf("want one call that counts twice:\n%s", p)
	}
	// The compiler finds a call by its line, counted from the start of its function.
	if caller := p.Sample[0].Location[1].Line[0]; caller.Function.Name != "serve" || caller.Line-caller.Function.StartLine != 2 {
		t.Errorf("the call has moved:\n%s", p)
	}
}
