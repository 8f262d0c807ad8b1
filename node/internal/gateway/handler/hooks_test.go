package handler

import (
	"testing"

	"imroute/node/internal/gateway"
)

// TestNoHookNoLayer: without a hook, the gateway calls the node as if there were no such thing.
func TestNoHookNoLayer(t *testing.T) {
	c := New(t.Context(), Config{})
	if got := c.Backend(); got != gateway.Backend(c) {
		t.Errorf("the backend is a %T", got)
	}
}
