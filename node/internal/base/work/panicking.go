package work

import "runtime"

// Panicking reports whether the caller runs in a deferred call of a goroutine that panics. Unlike recover, it works in a
// function that the deferred one has called, up to 32 calls deep, and leaves the panic alone.
func Panicking() bool {
	var callers [32]uintptr
	for _, pc := range callers[:runtime.Callers(2, callers[:])] {
		if f := runtime.FuncForPC(pc - 1); f != nil && f.Name() == "runtime.gopanic" {
			return true
		}
	}
	return false
}
