package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

var (
	crashLine = regexp.MustCompile(`(?m)^(panic|fatal error): .*`)
	// stack matches a goroutine in Go's dump: its state, and its functions with their lines.
	stack      = regexp.MustCompile(`(?m)^goroutine \d+ .*\[(.*)\]:\n((?:.+\n)+)`)
	sourceLine = regexp.MustCompile(`(?m)^\t\S*?([^/\s]+/[^/\s]+:\d+)`)
)

// crash returns why a process ended, or "". CI may keep only the end of a long output, and a dump has thousands of
// goroutines. So this shows the first, and those that keep virtual time from passing.
func crash(output string) string {
	at := crashLine.FindStringIndex(output)
	if at == nil {
		return ""
	}
	lines := []string{output[at[0]:at[1]]}
	for i, found := range stack.FindAllStringSubmatch(output[at[1]:], -1) {
		state, calls := found[1], found[2]
		if i > 0 && (!strings.Contains(state, "synctest bubble") || strings.Contains(state, "(durable)")) {
			continue
		}
		var places []string
		for _, p := range sourceLine.FindAllStringSubmatch(calls, shown) {
			places = append(places, p[1])
		}
		if line := state + ": " + strings.Join(places, " < "); len(lines) <= shown && !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
	}
	var out strings.Builder
	for _, line := range lines {
		fmt.Fprintf(&out, "\n    %.500s", line)
	}
	return out.String()
}
