package embedded

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"imroute/node/internal/store"
	"imroute/raftfsm"
)

func TestVersionsFollowDurableOps(t *testing.T) {
	begin := store.Renewal{Begins: true}.Op()
	a, b := openState(t, vfs.NewMem()), openState(t, vfs.NewMem())
	defer a.Close()
	defer b.Close()
	for _, s := range []*State{a, b} {
		applyNext(t, s, begin)
		if applyNext(t, s, store.PushMark{}.Op(), store.Op{Kind: store.Check}); len(s.versions) != 0 {
			t.Errorf("maintenance has left the versions %x", s.versions)
		}
		applyNext(t, s, hello)
		applyNext(t, s, begin)
	}
	next := hello
	next.ID++
	if applyNext(t, a, next); !a.versions.Include(b.versions) || b.versions.Include(a.versions) {
		t.Errorf("after a message in one copy: %x and %x", a.versions, b.versions)
	}
	next.Payload = []byte("other")
	if applyNext(t, b, next); a.versions.Include(b.versions) || b.versions.Include(a.versions) {
		t.Errorf("after a message in each: %x and %x", a.versions, b.versions)
	}
}

func TestFrozenVersions(t *testing.T) {
	sample, _ := os.ReadFile("../../../../testdata/formats/10/store-versions.txt")
	var frozen []byte
	if _, err := fmt.Sscanf(string(sample), "%x", &frozen); err != nil {
		t.Fatal(err)
	}
	for row, want := range map[string]raftfsm.Versions{
		string(frozen):     {0x0102030405060708, 9},
		string(frozen[:1]): raftfsm.UnknownVersions(), // as release 0.9.0 leaves it
	} {
		fs := vfs.NewMem()
		s := openState(t, fs)
		applyNext(t, s, hello)
		if err := errors.Join(s.db.Set([]byte{rowFormat}, []byte(row), pebble.NoSync), s.Flush(), s.Close()); err != nil {
			t.Fatal(err)
		}
		s = openState(t, fs)
		if !slices.Equal(s.versions, want) {
			t.Errorf("the row %x has %x", row, s.versions)
		}
		_ = s.Close()
	}
}
