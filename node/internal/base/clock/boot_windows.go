package clock

import (
	"time"
	"unsafe"

	"golang.org/x/sys/windows"
)

var procQueryInterruptTime = windows.NewLazySystemDLL("kernelbase.dll").NewProc("QueryInterruptTime")

// bootClock reads a clock that nobody sets and that goes on while the machine sleeps.
// QueryInterruptTime counts in units of 100 ns.
func bootClock() time.Duration {
	var t uint64
	_, _, _ = procQueryInterruptTime.Call(uintptr(unsafe.Pointer(&t)))
	return time.Duration(t) * 100
}
