package hold

import (
	"log/slog"
	"testing"
)

func TestPanicsAreNeverDiscarded(t *testing.T) {
	silent, own := slog.New(slog.DiscardHandler), slog.New(slog.NewTextHandler(t.Output(), nil))
	for given, want := range map[*slog.Logger]*slog.Logger{silent: slog.Default(), own: own} {
		if got := (&program{log: given, ctx: t.Context()}).panicLog(); got != want {
			t.Errorf("with %T, a panic goes to %T", given.Handler(), got.Handler())
		}
	}
}
