package main

import (
	"fmt"
	"os"
	"syscall"
	"time"
)

const defaultMemoryMiB = 6 << 10

// limitMemory ends a process with the stacks of its goroutines once it has more than limit bytes. A goroutine that never
// blocks would otherwise fill the machine before the watchdog for virtual time notices. stop reports whether that happened.
func limitMemory(p *os.Process, limit int64) (stop func() (exceeded bool)) {
	done, result := make(chan struct{}), make(chan bool, 1)
	go func() {
		for tick := time.Tick(200 * time.Millisecond); residentBytes(p.Pid) <= limit; {
			select {
			case <-tick:
			case <-done:
				result <- false
				return
			}
		}
		result <- p.Signal(syscall.SIGQUIT) == nil
	}()
	return func() bool {
		close(done)
		return <-result
	}
}

// residentBytes is 0 on other systems than Linux, and for a process that has ended.
func residentBytes(pid int) int64 {
	var size, pages int64
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid))
	_, _ = fmt.Sscan(string(text), &size, &pages)
	return pages * int64(os.Getpagesize())
}
