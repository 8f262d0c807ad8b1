package bench

import (
	"syscall"
	"time"

	"github.com/prometheus/procfs"
)

// statOf returns the kernel's statistics of a process, or the zero value if it has ended.
func statOf(pid int) (s procfs.ProcStat) {
	if p, err := procfs.NewProc(pid); err == nil {
		s, _ = p.Stat()
	}
	return s
}

// cpuOf returns the CPU time, user and kernel, of the processes.
func cpuOf(pids []int) (sum time.Duration) {
	for _, pid := range pids {
		sum += time.Duration(statOf(pid).CPUTime() * float64(time.Second))
	}
	return sum
}

// rssOf is the resident memory of a process in bytes.
func rssOf(pid int) int64 { return int64(statOf(pid).ResidentMemory()) }

// writtenBy returns the bytes that a process has sent to disks, or 0 if that is not known.
func writtenBy(pid int) int64 {
	p, err := procfs.NewProc(pid)
	if err != nil {
		return 0
	}
	counts, _ := p.IO()
	return int64(counts.WriteBytes)
}

func selfCPU() time.Duration {
	var r syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &r) != nil {
		return 0
	}
	return time.Duration(r.Utime.Nano() + r.Stime.Nano())
}

// nap sleeps for d. time.Sleep may be a millisecond late in an idle process, because the runtime
// polls the network in whole milliseconds.
func nap(d time.Duration) {
	if d <= 0 {
		return
	}
	t := syscall.NsecToTimespec(int64(d))
	_ = syscall.Nanosleep(&t, nil) // a signal may end it early, which does not matter
}

// maxFiles is the limit of open files of this process. Each connection is one.
func maxFiles() int {
	var l syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &l) != nil || l.Cur > 1<<30 {
		return 1 << 30
	}
	return int(l.Cur)
}

// manySources: Linux can use every address of 127.0.0.0/8 as a source.
const manySources = true
