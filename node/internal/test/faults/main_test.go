package faults

import (
	"os"
	"testing"

	"go.uber.org/goleak"

	"imroute/testdata/kit/child"
	"imroute/testdata/kit/tier"
)

func TestMain(m *testing.M) {
	tier.PackageCI()
	code := child.Main(m)
	if code == 0 {
		if err := goleak.Find(); err != nil {
			println(err.Error())
			code = 1
		}
	}
	os.Exit(code)
}
