package storetest

import (
	"testing"

	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/wait"
)

const patience = wait.Patience

func TestMain(m *testing.M) { testcluster.Main(m) }
