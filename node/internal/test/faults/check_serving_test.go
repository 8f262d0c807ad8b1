package faults

import (
	"strings"
	"testing"
)

func TestCheckServing(t *testing.T) {
	both := []string{"n1", "n2"}
	good := &visit{Node: "n1", Subscribed: true, Heard: both}
	for want, all := range map[string][]*visit{
		"":                 {good, {Node: "n2", Subscribed: true, Heard: both}},
		"no node is ready": nil,
		"no CONNECT":       {good, {Node: "n2"}},
		"no PUBLISH":       {good, {Node: "n2", Subscribed: true, Unanswered: true, Heard: both}},
		"n1 and n2":        {good, {Node: "n2", Subscribed: true, Heard: both[1:]}},
	} {
		got := checkServing(all)
		if len(got) != min(len(want), 1) || !strings.Contains(strings.Join(got, ""), want) {
			t.Errorf("found %q, want %q", got, want)
		}
	}
}
