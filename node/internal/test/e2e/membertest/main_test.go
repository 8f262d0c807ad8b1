package membertest

import (
	"testing"

	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

const patience = wait.Patience

func TestMain(m *testing.M) {
	tier.PackageCI()
	testcluster.Main(m)
}
