package gateway

import (
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"imroute/testdata/kit/seed"
)

func TestTimersBehaveLikeThoseOfTheRuntime(t *testing.T) {
	random := rand.New(rand.NewPCG(seed.Of(t), 1))
	synctest.Test(t, func(t *testing.T) {
		var c alarmClock
		var pairs [20]struct {
			ours   *alarm
			theirs *time.Timer
			ahead  atomic.Int64 // calls of ours, less those of theirs
		}
		for i := range pairs {
			p := &pairs[i]
			p.ours = c.AfterFunc(time.Second, func() { p.ahead.Add(1) })
			p.theirs = time.AfterFunc(time.Second, func() { p.ahead.Add(-1) })
		}
		for step := range 5000 {
			p, same := &pairs[random.IntN(len(pairs))], true
			switch d := time.Duration(random.IntN(30)-1) * time.Second; random.IntN(4) {
			case 0:
				same = p.ours.Stop() == p.theirs.Stop()
			case 1:
				<-time.After(time.Second)
			default:
				same = p.ours.Reset(d) == p.theirs.Reset(d)
			}
			synctest.Wait()
			for i := range pairs {
				same = same && pairs[i].ahead.Load() == 0
			}
			if !same {
				t.Fatalf("the timers differ after step %d", step)
			}
		}
	})
}
