// Package behaviourtest checks that today's code behaves as the releases did. It has only long tests.
//
// A release's own stories come from the git history, so no later change can adjust them.
// They are compiled against today's public packages, as a program of that time would be, and run
// against today's nodes. testdata/promises adds stories that a release's manual promised and its
// tests lacked.
//
// If a story fails, fix the code. If the release's result was wrong, list the correction on
// docs/changelog.md, and the story in the table corrected.
package behaviourtest
