package raftfsm

import (
	"bytes"
	"errors"
	"os"
	"testing"

	"imroute/mesh/wire"
)

// A snapshot encodes a ban as an entry does.
func TestFrozenBanWithItsStart(t *testing.T) {
	want := Ban{Client: wire.ClientID{ID: "mallory"}, BeganUnix: 1_800_000_000, EndsUnix: 1_800_003_600}
	entry, err := Encode(&Command{Kind: KindBan, Ban: want})
	frozen, err2 := os.ReadFile("../testdata/formats/8/log/table-entry")
	if err := errors.Join(err, err2); err != nil || !bytes.Equal(entry, frozen) {
		t.Fatalf("the entry is %x, want %x: %v", entry, frozen, err)
	}
	if c, err := decode(frozen, ClockFeatureLevel); err != nil || c.Ban != want {
		t.Errorf("it is read as %+v: %v", c, err)
	}
	if _, err := decode(frozen, ClockFeatureLevel-1); !errors.Is(err, ErrTooNew) {
		t.Errorf("an earlier release reads it with %v", err)
	}
}
