package faults

import (
	"os"
	"testing"

	"go.uber.org/goleak"

	"imroute/testdata/kit/child"
)

func TestMain(m *testing.M) {
	code := child.Main(m)
	if code == 0 {
		if err := goleak.Find(); err != nil {
			println(err.Error())
			code = 1
		}
	}
	os.Exit(code)
}
