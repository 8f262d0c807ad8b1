//go:build !race && (ci || long)

package limitstest

const raceEnabled = false
