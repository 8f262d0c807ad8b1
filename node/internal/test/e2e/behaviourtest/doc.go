// Package behaviourtest checks that today's code behaves as the last release did. It has only long tests.
//
// The release's own stories come from the git history, so no later change can adjust them.
// They are compiled against today's public packages, as a program of that time would be, and run
// against today's nodes.
//
// If a story fails, fix the code. If the change is intended, give it a line with its upgrade step in
// docs/changelog.md, and list the story in the table outdated.
package behaviourtest
