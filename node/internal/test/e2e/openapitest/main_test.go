package openapitest

import (
	"testing"

	"imroute/testdata/kit/tier"
)

func TestMain(m *testing.M) {
	tier.PackageLong()
	m.Run()
}
