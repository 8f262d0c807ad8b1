//go:build !linux

package bench

import "time"

func cpuOf([]int) time.Duration { return 0 }
func selfCPU() time.Duration    { return 0 }
func rssOf(int) int64           { return 0 }
func writtenBy(int) int64       { return 0 }
func nap(d time.Duration)       { time.Sleep(d) }
func maxFiles() int             { return 1 << 30 } // not known: too many connections fail one by one

// manySources: other systems have only 127.0.0.1 by default.
const manySources = false
