package routing

import (
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
)

// storing is the sender of a stored message. Such a message does not pass the router, which counts
// its outcome nevertheless, beside those of all other messages.
type storing struct {
	Sender
	stats *Stats
	began time.Duration
}

func (s *storing) Ended(counter uint64, o wire.Outcome) {
	if o.Code == wire.Stored {
		s.stats.Stored.Add(clock.Now() - s.began)
	} else {
		s.stats.NotStored.Add(1)
	}
	s.Sender.Ended(counter, o)
}
