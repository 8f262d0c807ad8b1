package gateway

import (
	"bytes"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/ownership"
)

func roomMulticast(id uint64, payload string, rc *receipts) *ownership.Multicast {
	f := wire.Frame{From: "ann", To: "room", Kind: wire.ToGroup, Instance: 7, ID: id, Ack: wire.AckOwner, Payload: []byte(payload)}
	return &ownership.Multicast{Frame: wire.NewShared(&f), Ack: wire.AckOwner, Receipt: rc, Ref: id}
}

func heapInUse() int {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // empties the pools
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

// A slow reader holds no copy of a large message that others get too.
func TestLargeMulticastIsNotCopied(t *testing.T) {
	payload := strings.Repeat("ä", wire.MaxPayload/2)
	onEachSlowLine(t, func(t *testing.T, c *slowClient) {
		var rc receipts
		large := roomMulticast(2, payload, &rc)
		large.Frame.SizeJSON(1) // made once for all
		before := heapInUse()
		for _, multicast := range []*ownership.Multicast{roomMulticast(1, "before", &rc), large, roomMulticast(3, "after", &rc)} {
			c.session.DeliverMulticast(multicast)
		}
		c.await(wire.TypeDeliver)
		time.Sleep(time.Second)
		if grown := heapInUse() - before; grown > len(payload)/4 {
			t.Errorf("the session holds %d bytes", grown)
		}
		if f := c.await(wire.TypeDeliver); string(f.Payload) != payload || f.Epoch != 1 || f.To != "room" {
			t.Errorf("got %d bytes for %q with epoch %d", len(f.Payload), f.To, f.Epoch)
		}
		after := c.await(wire.TypeDeliver)
		if synctest.Wait(); string(after.Payload) != "after" || rc.of(2) != wire.Delivered {
			t.Errorf("then came %q, and the sender is told %v", after.Payload, rc.of(2))
		}
		runtime.KeepAlive(large)
	})
}

func TestLargeMulticastComesInParts(t *testing.T) {
	r := newRig(t, nil)
	c := r.dialWS()
	c.write(loginWithProgress)
	readText(t, c.ws)
	payload := strings.Repeat("😀", 50_000)
	r.node.session(t, "bob").DeliverMulticast(roomMulticast(1, payload, new(receipts)))
	var whole bytes.Buffer
	for range decodeText(t, readText(t, c.ws)).Count {
		whole.Write(readText(t, c.ws))
	}
	if f := decodeText(t, whole.Bytes()); string(f.Payload) != payload {
		t.Errorf("got %.100s", whole.Bytes())
	}
}
