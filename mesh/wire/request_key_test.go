package wire

import (
	"math"
	"reflect"
	"testing"
)

func TestKeyCheckTravels(t *testing.T) {
	for _, payload := range [][]byte{nil, []byte("pay")} {
		m := Forward{
			To: "account-7", From: "ann/phone", Instance: 1, Counter: 2, LeftMS: 3, Terms: LiveTerms(true, false, true),
			Uninvited: true, Relay: 4, Payload: payload,
		}
		m.ScopeKey(17, m.From, "ann", math.MaxUint64, true)
		var got Forward
		body := AppendForward(nil, &m)
		if err := DecodeForward(body, &got); err != nil || !reflect.DeepEqual(got, m) || len(body) > ForwardSize(&m) {
			t.Errorf("%d bytes decode as %+v, want %+v: %v", len(body), got, m, err)
		}
		f := DeliverFrame(&m, 5)
		direct, general := AppendDeliver(nil, &m, 5), AppendFrame(nil, &f)
		if string(direct) != string(general) || len(direct) > min(DeliverSize(&m), FrameSize(&f)) || f.FormerKey == 0 {
			t.Errorf("the deliver of %+v is %x, and as a frame %x", m, direct, general)
		}
	}
}

func TestDigestCoversAllContent(t *testing.T) {
	digests := map[uint64]bool{}
	all := []uint64{
		Digest(1, []byte("ab"), "", nil),
		Digest(2, []byte("ab"), "", nil),
		Digest(1, []byte("a"), "b", nil),
		Digest(1, []byte("ab"), "", []Ref{{To: "bob", Seq: 1}}),
		Digest(1, []byte("ab"), "", []Ref{{To: "bob", Seq: 2}}),
		Digest(1, []byte("ab"), "", []Ref{{Kind: ToGroup, To: "bob", Seq: 1}}),
	}
	for i, digest := range all {
		if digests[digest] || digest >= 1<<digestBits {
			t.Errorf("digest %d is %x", i, digest)
		}
		digests[digest] = true
	}
}
