package faults

import (
	"testing"

	"imroute/testdata/kit/child"
)

// Binary returns the path of imctl; see child.Binary. It skips the test on systems where clusters cannot run.
func Binary(t testing.TB) string {
	t.Helper()
	return binary(t, child.Binary)
}

func binary(t testing.TB, build func() (string, error)) string {
	t.Helper()
	if !supported {
		t.Skip("the test harness starts processes only on Linux")
	}
	path, err := build()
	if err != nil {
		t.Fatal(err)
	}
	return path
}
