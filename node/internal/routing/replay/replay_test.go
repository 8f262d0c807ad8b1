package replay

import (
	"encoding/hex"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"imroute/mesh/wire"
	"imroute/node/clock"
	"imroute/node/own"
)

func cast(counter uint64, size int) *own.Cast {
	return own.NewCast(&wire.Forward{Kind: wire.ToGroup, To: "room", From: "ann", Instance: 1, Counter: counter, Payload: make([]byte, size)}, 0, nil)
}

// A list that calls itself complete has exactly what follows the client's count, whatever has been evicted.
func TestListIsCompleteOrSaysSo(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		sv := &Service{memory: memory{limit: rapid.SampledFrom([]int{4 << 10, 64 << 20}).Draw(t, "limit"), rings: map[string]*ring{}}}
		l := &List{client: &Client{sv: sv}, ring: sv.memory.ringOf("")}
		l.ring.first = 1<<32 - 100
		added := uint64(0)
		for _, burst := range rapid.SliceOfN(rapid.IntRange(0, 1500), 1, 4).Draw(t, "bursts") {
			for range burst {
				added++
				l.Add(cast(added, 10))
			}
			l.trim()
			if used := sv.memory.expire(clock.Now()); used > sv.memory.limit {
				t.Fatalf("%d bytes are used", used)
			}
		}
		missed := rapid.Uint64Range(0, added).Draw(t, "missed")
		b := replyBuilder{Reply: Reply{Lists: make([]listReply, 1)}, memory: &sv.memory, indexes: map[messageKey]uint32{}}
		b.addMessages(&b.Lists[0], l, added-missed)
		answers, err := b.answers(1)
		if err != nil {
			t.Fatal(err)
		}
		a := answers[0]
		for i, m := range slices.Backward(a.messages) {
			if want := added - uint64(len(a.messages)-1-i); m.Frame.Frame().ID != want {
				t.Fatalf("message %d is in the place of %d", m.Frame.Frame().ID, want)
			}
		}
		fits := missed <= maxMessages && sv.memory.limit > 1<<20
		if a.Complete != (uint64(len(a.messages)) == missed) || fits && !a.Complete {
			t.Fatalf("%d of %d messages, complete: %t", len(a.messages), missed, a.Complete)
		}
		l.free()
		if used := sv.memory.expire(clock.Now() + 2*maxAge); used != 0 {
			t.Fatalf("%d bytes are left", used)
		}
	})
}

func TestOpenSessionsGetEqualShares(t *testing.T) {
	sv := &Service{memory: memory{limit: 1 << 20, rings: map[string]*ring{}}}
	var lists []*List
	for _, sessions := range []int{16, 256} {
		for len(lists) < sessions {
			lists = append(lists, &List{client: &Client{sv: sv}, ring: sv.memory.ringOf("")})
		}
		sv.memory.connected.Store(int64(sessions))
		for _, l := range lists {
			l.trim()
		}
		for i := range maxMessages {
			c := cast(uint64(i+1), 0)
			for _, l := range lists {
				l.Add(c)
			}
		}
		if first, last := lists[0].count, lists[sessions-1].count; first != last || last != (1<<16)/sessions {
			t.Errorf("of %d lists, the first has %d messages and the last %d", sessions, first, last)
		}
	}
}

var (
	sampleRequest = Request{stepFetch, 5, []listKey{{wire.ClientID{Tenant: "acme", ID: "bob"}, 7, 8, 9}}}
	sampleReply   = Reply{
		[]listReply{{true, true, []string{"room"}, []string{"club"}, []uint32{0}}},
		[]messageReply{{cast(1, 2).Frame.Append(nil, 1)[wire.LengthBytes:], -1}},
	}
)

// Nodes of different releases exchange these.
func TestFrozenSamples(t *testing.T) {
	for want, value := range map[string]any{
		"a3010302050381a401a2016461636d650263626f62020703080409": sampleRequest,
		"a20181a501f502f5038164726f6f6d048164636c75620581000281a2015828" +
			"05030001040300000000000000000100000000000000010000000000000001726f6f6d616e6e00000220": sampleReply,
		"a10103": FlushRequest{3},
		"78204141414141414141414145414141414141414141416741414141414141414144": ticket{source{1, 2}, 3}.String(),
	} {
		if b, err := wire.Marshal(value); err != nil || hex.EncodeToString(b) != want {
			t.Errorf("want %s, got %x (%v)", want, b, err)
		}
	}
}

func FuzzTicket(f *testing.F) {
	f.Add(ticket{source{1, 2}, 3}.String())
	f.Fuzz(func(t *testing.T, text string) {
		if parsed, ok := parseTicket(text); ok {
			if again, _ := parseTicket(parsed.String()); again != parsed || parsed.serial == 0 {
				t.Fatalf("%q is %v, and then %v", text, parsed, again)
			}
		}
	})
}

func FuzzReply(f *testing.F) {
	sample, _ := wire.Marshal(sampleReply)
	f.Add(sample)
	f.Fuzz(func(t *testing.T, b []byte) {
		var r Reply
		if wire.Unmarshal(b, &r) != nil {
			return
		}
		answers, _ := r.answers(2)
		for _, a := range answers {
			for _, m := range a.messages {
				if m.Frame.Frame().Ack != wire.AckNone {
					t.Fatal("a replay asks for an ack")
				}
			}
		}
	})
}
