package raftgroup

import (
	"encoding/binary"
	"os"
	"testing"
)

func TestFrozenEndAndFloor(t *testing.T) {
	const dir = "../../testdata/formats/7/log"
	if got := readEnd(dir); got != (logEnd{scope: 3, index: 41}) {
		t.Errorf("the log ends at %+v", got)
	}
	sealed, err := os.ReadFile(dir + "/vote-floor")
	if err != nil {
		t.Fatal(err)
	}
	if floor, err := openValue(keyFloor, sealed); err != nil || binary.BigEndian.Uint64(floor) != 42 {
		t.Errorf("the floor is %x: %v", floor, err)
	}
}
