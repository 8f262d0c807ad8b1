package clock

import (
	"context"
	"time"
)

// Tick is Sleep for work that repeats as long as a node runs. It waits at most for period: see UntilTick.
func Tick(ctx context.Context, period time.Duration) bool { return Sleep(ctx, UntilTick(period)) }

// UntilTick returns the time until the next multiple of period on the machine's clock. That is more than 0
// and at most period, however the clock is set. Waking an idle process costs more than most periodic work,
// and periods that divide each other share their wake-ups this way.
func UntilTick(period time.Duration) time.Duration {
	now := time.Now()
	return period - now.Sub(now.Truncate(period))
}
