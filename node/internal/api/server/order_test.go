package server

import (
	"strings"
	"testing"
)

func FuzzOrderHeader(f *testing.F) {
	for value, want := range map[string]uint64{
		"job:2": 2, "urn:job:17:3": 3, "job : 4": 4, "job:9223372036854775807": 1<<63 - 1,
		"": 0, "7": 0, ":7": 0, "job:": 0, "job:0": 0, "job:-1": 0, "job:1.5": 0, "job:9223372036854775808": 0,
		strings.Repeat("x", maxCallerName+1) + ":1": 0,
	} {
		if stamp, _ := parseOrder(value); stamp.Number != want {
			f.Errorf("%q has the number %d, want %d", value, stamp.Number, want)
		}
		f.Add(value)
	}
	f.Fuzz(func(t *testing.T, value string) {
		if stamp, valid := parseOrder(value); valid != (stamp.Number != 0) {
			t.Errorf("%q is %+v, valid: %t", value, stamp, valid)
		}
	})
}
