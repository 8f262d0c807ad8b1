package embedded

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/testdata/kit/seed"
)

const loadedIDs = 120

func numberedID(i int) wire.ClientID { return wire.ClientID{ID: fmt.Sprint("doc-", i)} }

// withStates returns a state in which all numbered ids but every tenth have a value, with its number as its version.
func withStates(t *testing.T, fs vfs.FS, size int) *State {
	s := openState(t, fs)
	t.Cleanup(func() { _ = s.Close() })
	apply := func(ops ...store.Op) {
		if _, err := s.Apply(s.Index()+1, time.UnixMilli(0), ops); err != nil {
			t.Fatal(err)
		}
	}
	apply(store.Op{Kind: store.Upgrade})
	for i := range loadedIDs {
		if i%10 != 0 {
			load := store.LoadStateOp(numberedID(i))
			load.ID = 1 << 40
			apply(load, (&store.Saving{Version: load.ID, Next: uint64(i), Value: make([]byte, size)}).Op(numberedID(i)))
		}
	}
	apply(store.QuotaSetting{Bytes: int64(loadedIDs * (size + 120))}.Op())
	return s
}

// Members of 0.10.0 apply such an entry as a whole, and all must have the same rows and answers.
func TestManyLoadsInParts(t *testing.T) {
	random, at := rand.New(rand.NewPCG(seed.Of(t), 1)), time.UnixMilli(5)
	var ops []store.Op
	for range 300 {
		i := random.IntN(loadedIDs)
		op := store.LoadStateOp(numberedID(i))
		if random.IntN(4) == 0 {
			op = (&store.Saving{Version: uint64(i), Next: 1000, Value: make([]byte, random.IntN(3)*1000)}).Op(numberedID(i))
		}
		ops = append(ops, op)
	}
	ops = append(ops, store.LoadStateOp(numberedID(1)))

	whole := withStates(t, vfs.NewMem(), 500)
	index := whole.Index() + 1
	b := whole.newBatch(index, at, ops)
	defer b.b.Close()
	want, err := whole.applyBatch(b)
	if err != nil {
		t.Fatal(err)
	}
	for _, doneBeforeCrash := range []int{0, 3} {
		s := withStates(t, vfs.NewMem(), 500)
		loads, _, err := s.takeLoads(ops)
		if err == nil && doneBeforeCrash > 0 {
			err = s.applyPart(index, at, loads[:doneBeforeCrash], doneBeforeCrash)
		}
		if err != nil {
			t.Fatal(err)
		}
		if got, err := s.Apply(index, at, ops); err != nil || !slices.Equal(got, want) {
			t.Fatalf("the answers are %v (%v), want %v", got, err, want)
		}
		same(t, whole, s)
	}
}

func TestLoadsKeepNoValuesInOneBatch(t *testing.T) {
	const size = 50_000
	s := withStates(t, vfs.NewMem(), size)
	var oldLoads, loads []store.Op
	for i := range loadedIDs {
		oldLoads, loads = append(oldLoads, store.LoadStateOp(numberedID(i))), append(loads, store.FenceStateOp(numberedID(i)))
	}
	_, rest, err := s.takeLoads(oldLoads)
	if err != nil || !hasTooManyLoads(oldLoads) {
		t.Fatalf("the entry is applied as a whole: %v", err)
	}
	for name, ops := range map[string][]store.Op{"the rest of an entry of 0.10.0": rest, "loads": loads} {
		b := s.newBatch(s.Index()+1, time.UnixMilli(5), ops)
		read := 0
		b.ReadAttribute = func(namespace hash, key []byte, whole bool) (store.Attribute, bool) {
			n, exists := b.readAttribute(namespace, key, whole)
			read += len(n.Value)
			return n, exists
		}
		if _, err := s.applyBatch(b); err != nil {
			t.Fatal(err)
		}
		if read > size || b.b.Len() > size {
			t.Errorf("%s: %d bytes are read, and %d written", name, read, b.b.Len())
		}
		_ = b.b.Close()
	}
}
