package bench

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"imroute/node/client"
)

// runGroup measures ten seconds of a group whose members get what arrives lets through.
func runGroup(o groupCommand, arrives func(member int, seq uint32) bool) (r Result, sent int) {
	m := newGroupMeter(o.load())
	m.nap = time.Sleep
	m.link = func(_, _ int, b []byte, _ func(client.Result)) error {
		sent++
		for i := range o.members {
			if arrives(i, readStamp(b).seq) {
				m.received(i, b)
			}
		}
		return nil
	}
	m.sending.Go(m.toGroup)
	m.measure(&r, nil, func() { time.Sleep(10 * time.Second) })
	m.finish(context.Background(), &r)
	return r, sent
}

func TestGroupCountsDeliveries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, _ := runGroup(groupCommand{members: 50, size: 64, rate: 100}, func(int, uint32) bool { return true })
		if r.Offered != 5000 || r.Rate < 4990 || r.Rate > 5010 || len(r.Problems) > 0 {
			t.Errorf("%+v", r)
		}
		r, _ = runGroup(groupCommand{members: 50, size: 64, rate: 100}, func(i int, seq uint32) bool { return i != 7 || seq != 3 })
		if r.Lost != 1 || len(r.Problems) != 1 {
			t.Errorf("one delivery is missing: %+v", r)
		}
	})
}

func TestGroupWaitsForTheSlowestMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, sent := runGroup(groupCommand{members: 50, size: 64, window: 8}, func(i int, _ uint32) bool { return i != 49 })
		if sent != 8 || r.Lost != 8 {
			t.Errorf("%d messages were sent: %+v", sent, r)
		}
	})
}
