package tracing_test

import (
	"context"
	"testing"

	"imroute/node/internal/test/kit/tracingtest"
	"imroute/node/tracing"
)

var propagators = map[string]tracing.Propagator{"plain": {}, "library": tracing.From(tracingtest.Library{})}

func TestOnlyAValidTraceGetsThrough(t *testing.T) {
	for name, p := range propagators {
		for given, want := range map[string]string{tracingtest.Parent: tracingtest.Parent, "": "", tracingtest.Parent + "\r\n": ""} {
			if got := p.Inject(p.Extract(t.Context(), given)); got != want {
				t.Errorf("%s: %q became %q", name, given, got)
			}
		}
	}
	if got := propagators["library"].Inject(tracingtest.With(t.Context(), "hello")); got != "" {
		t.Errorf("the library's value %q was not dropped", got)
	}
}

func TestNoTraceAllocatesNothing(t *testing.T) {
	for name, p := range propagators {
		if n := testing.AllocsPerRun(100, func() { p.Extract(context.Background(), p.Inject(context.Background())) }); n != 0 {
			t.Errorf("%s: %v allocations", name, n)
		}
	}
}
