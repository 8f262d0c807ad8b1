package gateway

import (
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"imroute/mesh/wire"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

func TestRestrictedSlotsNeedTheClaim(t *testing.T) {
	r := newRig(t, func(c *Config, _ *fakeNode) {
		checksTokens(t, c)
		c.RestrictsSlots = true
	})
	t.Cleanup(func() {
		if r.node.fenced.Load() {
			t.Error("a refused lease slows the next restart")
		}
	})
	signed := func(f *wire.Frame, claim any) *wire.Frame {
		claims := jwt.MapClaims{"sub": f.Client, "exp": time.Now().Add(time.Hour).Unix(), "slots": claim}
		unsigned := jwt.NewWithClaims(jwt.SigningMethodHS256, claims)
		unsigned.Header["kid"] = testKey.ID
		var err error
		if f.Token, err = unsigned.SignedString(testKey.Key); err != nil {
			t.Fatal(err)
		}
		return f
	}
	for _, claim := range []any{nil, false, "true", 3} {
		for fenced := range wire.Flag(2) {
			c, f := r.dial(), signed(loginFrame("browser"), claim)
			f.Slots, f.Fenced = 1-fenced, fenced
			c.send(f)
			expectKick(t, c, wire.Forbidden)
		}
	}
	c, f := r.dial(), signed(loginFrame("holder"), true)
	f.Slots = 1
	c.send(f)
	expect(t, c, wire.TypeWelcome)
	r.hold(c, signed(slotLogin(1, "bob"), 3))
	renew(t, c, f.Token, wire.OK)
	renew(t, c, signed(f, nil).Token, wire.Forbidden)
}

func TestKickSaysWhetherTheNodeIsFull(t *testing.T) {
	for name, tc := range map[string]struct {
		limit func(*Config, *fakeNode)
		full  wire.Flag
	}{
		"sessions": {func(c *Config, _ *fakeNode) { c.MaxSessions = 1 }, 1},
		"tenant":   {func(c *Config, _ *fakeNode) { c.Limits.TenantSessions = 2 }, 1},
		"rate":     {func(c *Config, _ *fakeNode) { c.LoginRate = 1 }, 0},
	} {
		r := newRig(t, manual(newManualClock(), tc.limit))
		c := r.dial()
		r.loginHolder(c, 0)
		r.hold(c, slotLogin(1, "bob"))
		c.send(slotLogin(2, "carol"))
		if f := expectIn(t, c, 2, wire.TypeKick, wire.Busy); f.Full != tc.full {
			t.Errorf("%s: full is %d", name, f.Full)
		}
	}
}

// receiptFunc is a receipt that runs a function.
type receiptFunc func()

func (f receiptFunc) Receipt(wire.ClientID, uint64, wire.Code) { f() }

// A slot that closes during a receipt waits for that, even beyond the time for which it would wait for a write.
func TestSlotIsFencedOnlyAfterItsReceipts(t *testing.T) {
	tier.CI(t, "it outwaits a slot's time for a write")
	r := newRig(t, nil)
	c := r.dial()
	r.loginHolder(c, 0)
	bob := r.hold(c, slotLogin(1, "bob"))
	early := make(chan bool, 1)
	bob.deliverCode(message(1, wire.AckOwner, "x"), receiptFunc(func() {
		bob.Close(wire.Replaced, "")
		select {
		case <-bob.Fenced():
			early <- true
		case <-time.After(2 * abandonAfter):
			early <- false
		}
	}), nil)
	if <-early {
		t.Fatal("the slot was fenced during its receipt")
	}
	wait.Until(t, "the end of the slot", bob.gone)
}
