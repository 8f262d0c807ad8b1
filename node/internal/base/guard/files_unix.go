//go:build unix

package guard

import (
	"math"

	"golang.org/x/sys/unix"
)

// fileLimit returns how many files this process may open. The Go runtime has raised the soft
// limit to the hard one.
func fileLimit() (int, bool) {
	var l unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_NOFILE, &l) != nil {
		return 0, false
	}
	return int(min(uint64(l.Cur), math.MaxInt32)), true
}
