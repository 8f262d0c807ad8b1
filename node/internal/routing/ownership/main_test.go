package ownership

import (
	"testing"

	"go.uber.org/goleak"

	"imroute/node/internal/base/clock"
)

func TestMain(m *testing.M) {
	clock.UseRuntime()
	goleak.VerifyTestMain(m)
}
