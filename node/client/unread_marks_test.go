package client

import (
	"testing"
	"testing/synctest"

	"imroute/mesh/wire"
)

func TestMarksAreBatchedInOrderAndRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, "a:1")
		var fc *fakeConn
		c := open(t, n.config("a:1"), func() { fc = n.nodes["a:1"].welcome(1) })
		defer shut(t, c)
		k, shop, garage := &marks{c: c}, ToClient("shop"), ToClient("garage")
		answer := func(with Address, seq uint64, code wire.Code) {
			t.Helper()
			f := fc.want(wire.TypeMark)
			if f.To != with.to || f.Seq != seq {
				t.Fatalf("the mark is %s %d, want %s %d", f.To, f.Seq, with.to, seq)
			}
			fc.result(f.ID, code)
		}

		k.add(shop, 1) // it leaves at once
		k.add(shop, 2)
		k.add(shop, 3)
		k.add(garage, 1)
		last := uint64(4)
		for k.add(shop, last) {
			last++
		}
		if done := last + 1; done != maxUnmarked {
			t.Fatalf("the handler must wait after %d messages", done)
		}
		answer(shop, 1, wire.OK)
		k.wait(t.Context())
		for _, code := range []wire.Code{wire.Unavailable, wire.OK} {
			answer(shop, 3, wire.OK)
			answer(garage, 1, code)
			answer(shop, last, wire.OK)
		}
		synctest.Wait()
		c.mu.Lock()
		defer c.mu.Unlock()
		if k.unmarked != 0 || k.runs != nil || len(fc.frames) > 0 {
			t.Errorf("%d messages are unmarked, in %v", k.unmarked, k.runs)
		}
	})
}
