package gateway

import (
	"slices"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/routing"
	"imroute/testdata/kit/wait"
)

func TestRecipientsByPrefix(t *testing.T) {
	r := newRig(t, nil)
	first, second := r.login(r.dial(), "pump-1"), r.login(r.dial(), "pump-2")
	r.login(r.dial(), "user-1")
	want := func(sessions ...routing.Session) {
		t.Helper()
		if got := slices.Collect(r.Recipients("", "pump-")); len(got) != len(sessions) || !slices.Contains(got, sessions[0]) || !slices.Contains(got, sessions[len(got)-1]) {
			t.Errorf("%d recipients, want %d", len(got), len(sessions))
		}
	}
	want(first, second)
	first.Close(wire.ShuttingDown, "")
	want(second)
	wait.Until(t, "the index has forgotten the session", func() bool { return len(r.byID.WithPrefix("", "")) == 2 })
}
