//go:build race

package behaviourtest

const raceEnabled = true
