package gateway

import (
	"testing"
	"time"

	"imroute/mesh/wire"
)

func TestPiecesLeaveRoomForMessages(t *testing.T) {
	ts := newTenants(Limiting{TenantRate: 30, Burst: time.Second}, &fakeNode{}, wire.NewRoom(1))
	ts.second(0)
	bot := &Session{g: &Gateway{tenants: ts}, identity: identity{client: wire.ClientID{ID: "bot"}}, fenced: make(chan struct{})}
	bot.reader.s, bot.liveness.s = bot, bot
	close(bot.fenced) // so that no piece waits; the gateway's clock stands still
	if why := bot.reader.enterTenant(); why != nil {
		t.Fatal(why)
	}
	for range 100 {
		bot.reader.paceChange(&wire.Frame{Type: wire.TypeAppend, Payload: []byte("x")})
	}
	passed := 0
	for range 100 {
		if wait, _ := ts.charge(bot.tenant, &meter{}, 0, int64(bot.g.coarseNow())); wait == 0 {
			passed++
		}
	}
	if passed != 13 {
		t.Errorf("%d messages pass after the pieces, want 13 of the 30", passed)
	}
}

func TestPiecesAndMessagesShareASaturatedLimit(t *testing.T) {
	const size, seconds, rate = 100, 100, 30
	for _, limits := range []Limits{
		{TenantRate: rate}, {ClientRate: rate}, {TenantBytes: rate * size}, {ClientBytes: rate * size},
	} {
		ts := newTenants(Limiting{Limits: limits, Burst: time.Second}, &fakeNode{}, wire.NewRoom(1))
		shared, own, _, err := ts.enter(wire.ClientID{ID: "bot"}, 0)
		if err != nil {
			t.Fatal(err)
		}
		messages, pieces := 0, 0
		for now := int64(0); now < int64(seconds*time.Second); now += int64(tick) {
			for range rate {
				if wait, _ := ts.charge(shared, own, size, now); wait == 0 {
					messages++
				}
			}
			for range rate {
				if wait, _ := ts.chargePiece(shared, own, size, now); wait == 0 {
					pieces++
				}
			}
		}
		if min(messages, pieces) < rate*seconds*45/100 || messages+pieces > rate*(seconds+2) {
			t.Errorf("%+v: %d messages and %d pieces pass in %d s", limits, messages, pieces, seconds)
		}
	}
}
