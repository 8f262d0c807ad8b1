package gatewaytest

import (
	"testing"

	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/tier"
)

func TestMain(m *testing.M) {
	tier.PackageCI()
	testcluster.Main(m)
}
