package main

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
)

const mebibyte = 1 << 20

// resetPeakMemory makes the present resident memory of a process its peak: see proc_pid_clear_refs(5).
func resetPeakMemory(pid string) error {
	return os.WriteFile("/proc/"+pid+"/clear_refs", []byte("5"), 0)
}

var peakLine = regexp.MustCompile(`VmHWM:\s+(\d+) kB`)

// peakMemory returns the most resident bytes that a process has had.
func peakMemory(pid string) (int, error) {
	status, err := os.ReadFile("/proc/" + pid + "/status")
	if err != nil {
		return 0, err
	}
	match := peakLine.FindSubmatch(status)
	if match == nil {
		return 0, fmt.Errorf("process %s has ended", pid)
	}
	kibibytes, err := strconv.Atoi(string(match[1]))
	return kibibytes << 10, err
}

// diskUsage returns the bytes of the files in a folder. It skips those that a running node deletes meanwhile.
func diskUsage(folder string) (bytes int64) {
	_ = filepath.WalkDir(folder, func(_ string, entry fs.DirEntry, err error) error {
		if err != nil {
			return nil
		}
		if info, err := entry.Info(); err == nil && info.Mode().IsRegular() {
			bytes += info.Size()
		}
		return nil
	})
	return bytes
}
