package drivers_test

import (
	"testing"

	"imroute/testdata/kit/tier"
)

func TestMain(m *testing.M) {
	tier.PackageCI()
	m.Run()
}
