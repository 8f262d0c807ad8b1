package main

import (
	"bytes"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// processes are process ids.
type processes []string

// threadFiles returns the content of one file of each thread. Threads and processes may end meanwhile.
func threadFiles(pid, name string) (contents [][]byte) {
	paths, _ := filepath.Glob("/proc/" + pid + "/task/*/" + name) // the pattern is valid
	for _, path := range paths {
		if content, err := os.ReadFile(path); err == nil {
			contents = append(contents, content)
		}
	}
	return contents
}

// withChildren adds all descendants, such as the processes of a browser or of PostgreSQL.
func (p processes) withChildren() (all processes) {
	for _, pid := range p {
		children := strings.Fields(string(bytes.Join(threadFiles(pid, "children"), nil)))
		all = append(append(all, pid), processes(children).withChildren()...)
	}
	return all
}

// busy reports whether a thread runs, or waits for a processor or a disk.
func (p processes) busy() bool {
	for _, pid := range p {
		for _, stat := range threadFiles(pid, "stat") {
			state := stat[bytes.LastIndexByte(stat, ')')+1:]
			if bytes.HasPrefix(state, []byte(" R")) || bytes.HasPrefix(state, []byte(" D")) {
				return true
			}
		}
	}
	return false
}

const (
	tick      = 2 * time.Millisecond
	shortRest = 100 * time.Millisecond
)

// awaitRest waits until the processes are idle. It has a limit, because they may have work of their own.
func (p processes) awaitRest(limit time.Duration) {
	end := time.Now().Add(limit)
	for time.Sleep(tick); p.busy() && time.Now().Before(end); {
		time.Sleep(2 * tick)
	}
}

// startMeter returns a function that tells the microseconds of processor time since this call.
func (p processes) startMeter() func() float64 {
	before := map[string]float64{}
	for _, pid := range p.withChildren() {
		before[pid], _ = cpuNanos(pid) // it may have ended
	}
	return func() (micros float64) {
		for _, pid := range p.withChildren() {
			if nanos, err := cpuNanos(pid); err == nil {
				micros += (nanos - before[pid]) / 1e3
			}
		}
		return micros
	}
}

// startOwnMeter is like startMeter for this process, without the servers that it has started.
func startOwnMeter() func() float64 {
	self := strconv.Itoa(os.Getpid())
	before, _ := cpuNanos(self) // only Linux has the figure
	return func() float64 {
		nanos, _ := cpuNanos(self)
		return (nanos - before) / 1e3
	}
}

// descendants returns all processes that this one has started.
func descendants() processes { return processes{strconv.Itoa(os.Getpid())}.withChildren()[1:] }

// lowestRate watches the processes for a while, and returns their microseconds per second.
func (p processes) lowestRate() float64 {
	rate := math.Inf(1)
	for range 3 {
		used, began := p.startMeter(), time.Now()
		time.Sleep(time.Second / 2)
		rate = min(rate, used()/time.Since(began).Seconds())
	}
	return rate
}

// idleTime returns for how much of a step the processes were all idle. Unlike the step's whole
// time, that does not grow on a busy machine.
func (p processes) idleTime(step func() error) (idle time.Duration, err error) {
	done := make(chan error)
	go func() { done <- step() }()
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	for {
		select {
		case err := <-done:
			return idle, err
		case <-ticker.C:
			if !p.busy() {
				idle += tick
			}
		}
	}
}
