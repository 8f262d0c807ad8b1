package persist

import (
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/recent"
	"imroute/node/internal/store/mqttstate"
)

// All ops of the store wait while a subscription searches the retained or unread messages. So each
// client may have only so many rows searched.
const (
	scanRate    = 20_000                        // rows per second
	scanBurst   = 3 * mqttstate.MaxRetainedScan // rows that need no wait
	maxScanners = 1 << 14                       // clients that a node remembers

	rowTime = time.Second / scanRate
)

// scans has a token bucket for each client. It outlives connections, so a reconnect does not fill it.
type scans struct {
	mu   sync.Mutex
	paid recent.Map[wire.ClientID, time.Duration] // when all rows so far are paid for
}

// wait returns how long a client must wait before its next subscription. It may be negative.
func (s *scans) wait(client wire.ClientID) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	paid, _ := s.paid.Get(client)
	return paid - clock.Now() - scanBurst*rowTime
}

func (s *scans) charge(client wire.ClientID, rows int) {
	if rows == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	paid, _ := s.paid.Get(client)
	s.paid.Put(client, max(paid, clock.Now())+time.Duration(rows)*rowTime)
}
