//go:build !race

package behaviourtest

const raceEnabled = false
