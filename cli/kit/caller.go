package kit

import "os"

// callerName is the same for all runs of imctl on this machine. So a command that has timed out cannot
// undo the next one.
func callerName() string {
	host, err := os.Hostname()
	if err != nil {
		return ""
	}
	boot, _ := os.ReadFile("/proc/sys/kernel/random/boot_id") // on Linux, it tells machines of one name apart
	return "imctl " + host + " " + string(boot)
}
