package faults

import (
	"math/rand/v2"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/internal/test/kit/livecheck"
)

// The phone's line loses what nodes write, and they do not notice. It exchanges messages with the caller, with the
// default ack, so that checkDelivered finds each result that counts a write as an arrival.
const (
	phone  = "phone"
	caller = "caller"
)

func (w *Workload) usePhone() {
	line := &livecheck.Line{Dial: w.c.dial}
	random := func(n uint64) *rand.Rand { return rand.New(rand.NewPCG(w.c.Seed, 7200+n)) }
	w.wg.Go(func() { (&actor{w: w, name: phone, random: random(0), line: line}).keepSending(caller) })
	w.wg.Go(func() { (&actor{w: w, name: caller, random: random(1), home: 1 % len(w.c.Nodes)}).keepSending(phone) })
	w.wg.Go(func() { w.silenceLine(line, random(2)) })
}

func (a *actor) keepSending(to string) {
	defer a.leave()
	for a.w.ctx.Err() == nil {
		if a.loggedIn(false) {
			_ = a.post(to, wire.AckOwner, 2*a.w.o.Timeout, func(client.Result) {}) // fails only if the SDK has just ended
			a.w.rest(a.random, 200*time.Millisecond)
		}
	}
}

// silenceLine either closes the silent connection after a while, or leaves it to the SDK, whose next login replaces it.
func (w *Workload) silenceLine(line *livecheck.Line, random *rand.Rand) {
	for w.rest(random, time.Second); w.ctx.Err() == nil; w.rest(random, 4*time.Second) {
		line.Deafen()
		w.rest(random, 400*time.Millisecond)
		if random.IntN(2) == 0 {
			line.Cut()
		}
		line.Restore()
	}
}
