package persist

import (
	"context"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/store/mqttstate"
)

// A will is slow if one of its subscribers was at a node that has just died.
func TestNextConnectionWaitsForASlowWill(t *testing.T) {
	inWorld(t, func(w *world) {
		w.change(func() { w.slow = 6 * time.Second })
		w.connect(1, "a", will("slow", 0)).Close(true, Never)
		w.connect(1, "a", will("second", 0))
		w.want("at the next connection", w.sentWills(), "[slow]")
	})
}

func TestSlowWillHoldsUpNoOther(t *testing.T) {
	inWorld(t, func(w *world) {
		w.change(func() { w.slow = 6 * time.Second })
		w.connect(1, "a", will("slow", 0)).Close(true, Never)
		time.Sleep(time.Second)
		w.connect(1, "b", will("fast", 0)).Close(true, Never)
		w.connect(1, "b", Options{CleanStart: true})
		w.want("at the next connection", w.sentWills(), "[fast]")
		time.Sleep(time.Minute)
		w.want("in the end", w.sentWills(), "[fast slow]")
	})
}

func TestLoginEndsBeforeItOvertakesAWill(t *testing.T) {
	inWorld(t, func(w *world) {
		w.change(func() { w.slow = time.Minute })
		w.connect(1, "a", will("slow", 0)).Close(true, Never)
		ctx, cancel := context.WithTimeout(w.t.Context(), 15*time.Second)
		defer cancel()
		_, err := w.nodes[1].Open(ctx, wire.ClientID{ID: "a"}, 9, will("never welcome", 0), nil)
		w.want("refused", hasCode(err, wire.Unavailable), true)
		time.Sleep(2 * time.Minute)
		w.want("wills", w.sentWills(), "[slow]")
	})
}

func TestWillIsSentOnceIfItsDeletionFails(t *testing.T) {
	inWorld(t, func(w *world) {
		failures := 0
		w.change(func() {
			w.fate = func(c *mqttstate.Command) fate {
				if c.Sweep == nil || len(c.Sweep.Sent) == 0 || failures == 2 {
					return arrives
				}
				failures++
				return lost
			}
		})
		w.connect(1, "a", will("once", 0)).Close(true, Never)
		w.connect(1, "a", Options{CleanStart: true})
		w.want("wills", w.sentWills(), "[once]")
		w.change(func() { w.want("failures", failures, 2) })
	})
}

func TestFlushWaitsForWhatIsHeld(t *testing.T) {
	inWorld(t, func(w *world) {
		const needs = flushWait / 2
		time.AfterFunc(needs, w.nodes[1].HoldFlush())
		start := time.Now()
		w.nodes[1].Flush(w.t.Context())
		took := time.Since(start) // virtual time
		w.want("waited", took >= needs && took < flushWait, true)
	})
}
