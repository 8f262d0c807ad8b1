package wire

import (
	"bytes"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func extendedForward() Forward {
	return Forward{
		Tenant: "acme", To: strings.Repeat("long/", 60), From: "ann", Incarnation: 2, Instance: 3, Counter: 4, Kind: ToShare,
		Share: "#:#*workers", Props: []byte{1, 2, 3}, Payload: []byte("hello"),
	}
}

func TestFrozenExtension(t *testing.T) {
	frozen, err := os.ReadFile("../../testdata/formats/4/filters/forward")
	if err != nil {
		t.Fatal(err)
	}
	want := extendedForward()
	if b := AppendForward(nil, &want); !bytes.Equal(b, frozen) || len(b) > ForwardSize(&want) || !want.NamesFit() {
		t.Errorf("encoded as %x, want %x", b, frozen)
	}
	var got Forward
	if err := DecodeForward(frozen, &got); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, got.Clone()); diff != "" {
		t.Error(diff)
	}
	for n := range len(frozen) - len(want.Payload) {
		if err := DecodeForward(frozen[:n], &got); !errors.Is(err, ErrMalformed) || !cmp.Equal(got, Forward{}) {
			t.Fatalf("%d bytes: %+v, %v", n, got, err)
		}
	}
}

func TestSharedKeepsTheExtension(t *testing.T) {
	m := extendedForward()
	s := NewShared(&Frame{From: m.From, To: m.To, Kind: ToTopic, Props: m.Props, Payload: m.Payload})
	clear(m.Props)
	want := extendedForward()
	if f := s.Frame(); f.To != want.To || !bytes.Equal(f.Props, want.Props) || !bytes.Equal(f.Payload, want.Payload) {
		t.Errorf("%+v", f)
	}
	calls := 0
	for range 2 {
		if got := s.Memo(func(*Frame) any { calls++; return calls }); got != 1 {
			t.Errorf("Memo returned %v", got)
		}
	}
}
