package gateway

import (
	"testing"
	"time"

	"imroute/mesh/wire"
)

func TestPiecesLeaveRoomForMessages(t *testing.T) {
	ts := newTenants(Limiting{Limits: Limits{TenantRate: 30}, Burst: time.Second}, wire.NewRoom(1))
	ts.second(0)
	bot := &Session{g: &Gateway{tenants: ts}, client: wire.ClientID{ID: "bot"}, fenced: make(chan struct{})}
	close(bot.fenced) // so that no piece waits; the gateway's clock stands still
	if why := bot.enterTenant(); why != nil {
		t.Fatal(why)
	}
	for range 100 {
		bot.paceChange(&wire.Frame{Type: wire.TypeAppend})
	}
	passed := 0
	for range 100 {
		if wait, _ := ts.charge(bot.tenant, &meter{}, 0, int64(bot.g.coarseNow())); wait == 0 {
			passed++
		}
	}
	if passed != 20 {
		t.Errorf("%d messages pass after the pieces, want 20 of the 30", passed)
	}
}
