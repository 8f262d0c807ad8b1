//go:build race && long

package behaviourtest

const raceEnabled = true
