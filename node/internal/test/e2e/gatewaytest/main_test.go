package gatewaytest

import (
	"testing"

	"imroute/node/internal/test/kit/testcluster"
)

func TestMain(m *testing.M) { testcluster.Main(m) }
