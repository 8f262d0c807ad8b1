package main

import (
	"fmt"
	"strconv"

	"golang.org/x/sys/unix"
)

// cpuNanos reads the clock of a process, which unlike /proc is exact and includes threads that have ended.
func cpuNanos(pid string) (float64, error) {
	id, err := strconv.ParseInt(pid, 10, 32)
	if err != nil {
		return 0, err
	}
	var used unix.Timespec
	if err := unix.ClockGettime(^int32(id)<<3|2, &used); err != nil { // as clock_getcpuclockid(3) names it
		return 0, fmt.Errorf("the processor time of process %s: %w", pid, err)
	}
	return float64(used.Nano()), nil
}
