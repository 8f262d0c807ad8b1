package work

import (
	"context"
	"reflect"
	"runtime"
	"runtime/pprof"
	"sync/atomic"
	"unsafe"
)

// A Mark follows some work through all goroutines that the work starts, directly or through others. It is for functions
// without a context that must know for whom they run. The zero value is ready, and is safe for concurrent use.
//
// A new goroutine inherits only one thing from its creator, the profiler's labels. So a Mark is an empty set of labels,
// which no profile shows, and is recognized by its address. Code that sets its own labels, as pprof.Do does, removes
// the Mark from its goroutine.
type Mark struct{ set atomic.Pointer[labelSet] }

type labelSet struct {
	ctx     context.Context
	address unsafe.Pointer
}

// currentLabels returns the caller's set of labels. Package pprof can only set them. The runtime keeps this function for
// outside callers: see go.dev/issue/67401.
//
//go:linkname currentLabels runtime/pprof.runtime_getProfLabel
func currentLabels() unsafe.Pointer

// Run calls f with the Mark, and leaves the goroutine without labels.
func (m *Mark) Run(f func()) {
	if m.set.Load() == nil {
		ctx := pprof.WithLabels(context.Background(), pprof.Labels())
		pprof.SetGoroutineLabels(ctx)
		m.set.CompareAndSwap(nil, &labelSet{ctx, currentLabels()})
	}
	pprof.SetGoroutineLabels(m.set.Load().ctx)
	defer pprof.SetGoroutineLabels(context.Background())
	f()
}

// OnCaller reports whether the calling goroutine has the Mark.
func (m *Mark) OnCaller() bool {
	set := m.set.Load()
	return set != nil && set.address == currentLabels()
}

// Value returns what CurrentMark returns to the goroutines with this Mark. Run must have been called.
func (m *Mark) Value() any { return m.set.Load().address }

// CurrentMark returns a comparable value that stands for the caller's Mark or labels, or nil if it has neither.
func CurrentMark() any {
	if labels := currentLabels(); labels != nil {
		return labels
	}
	return nil
}

// InRun reports whether Run of any Mark is on the caller's own stack, whatever has become of the labels.
func InRun() bool {
	callers := make([]uintptr, 64)
	for runtime.Callers(0, callers) == len(callers) {
		callers = make([]uintptr, 2*len(callers))
	}
	run := runtime.FuncForPC(reflect.ValueOf((*Mark).Run).Pointer()).Name()
	frames := runtime.CallersFrames(callers[:runtime.Callers(0, callers)])
	for {
		if frame, more := frames.Next(); frame.Function == run || !more {
			return frame.Function == run
		}
	}
}
