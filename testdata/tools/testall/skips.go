package main

import (
	"regexp"
	"slices"
	"strings"
)

// intended matches the reasons for which a test may be skipped with -strict. Any other reason fails
// the run, so a new kind of skip needs a decision here. Never add one that "make tools" can remove.
var intended = regexp.MustCompile(strings.Join([]string{
	// Another target runs the test.
	`^needs -tags (ci|long): `,
	`^needs -manual: `,
	`^make release-check runs `,

	// The test cannot run under the race detector.
	`the race detector may crash in virtual time`,
	`^under the race detector `,

	// The kernel or the host decides, and no installation helps.
	`^needs IPv6`,
	`^no multicast on loopback here`,
	`^no container engine runs here`,
	`^this file system does not tell when a file was created`,
	`^the kernel gave the same port again`,
	`^the overlay does not fit`,
}, "|"))

// reason returns why a test was skipped, and whether that is intended. The output does not mark the
// message of Skip, and a test may log before and after it. So an intended message counts wherever it
// stands, and otherwise the last one is the best guess.
func reason(output string) (why string, isIntended bool) {
	why = "no reason given"
	for _, m := range testLine.FindAllStringSubmatch(output, -1) {
		why = m[1]
		if intended.MatchString(why) {
			return why, true
		}
	}
	return why, false
}

// skips has the names of the skipped tests by their reason.
type skips map[string][]string

func (s skips) add(why, test string) {
	if !slices.Contains(s[why], test) {
		s[why] = append(s[why], test)
	}
}
