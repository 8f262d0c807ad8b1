// Package wait lets tests wait for a condition. It polls on the caller's goroutine, and also works
// in the virtual time of testing/synctest.
package wait

import (
	"errors"
	"testing"
	"time"
)

// Patience ends a test that hangs. It outlasts a busy machine, and no test may depend on its length.
const Patience = 3 * time.Minute

// For calls try until it returns nil. After Patience it fails the test with the last error, which
// should say what is missing.
func For(t testing.TB, what string, try func() error) {
	t.Helper()
	if err := Within(Patience, try); err != nil {
		t.Fatalf("%s: not within %v: %v", what, Patience, err)
	}
}

// Until is For with a condition that has nothing to report.
func Until(t testing.TB, what string, holds func() bool) {
	t.Helper()
	For(t, what, True(holds))
}

// Within calls try until it returns nil or the limit has passed, and returns its last result. It is
// for callers that report the failure themselves.
func Within(limit time.Duration, try func() error) error {
	began := time.Now()
	for {
		err := try()
		waited := time.Since(began)
		if err == nil || waited >= limit {
			return err
		}
		// A short wait ends promptly, and a long one leaves the processor to what it waits for.
		time.Sleep(min(time.Millisecond+waited/4, 20*time.Millisecond))
	}
}

var errFalse = errors.New("the condition does not hold")

// True adapts a condition for Within.
func True(holds func() bool) func() error {
	return func() error {
		if !holds() {
			return errFalse
		}
		return nil
	}
}
