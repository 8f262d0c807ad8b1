package embedded

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"reflect"
	"runtime"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/node/internal/store/storetest"
	"imroute/testdata/kit/seed"
	"imroute/testdata/kit/wait"
)

var cutSeeds = flag.Int("cuts", 8, "the length of TestPowerCuts; 1000 takes some minutes")

func openState(t testing.TB, fs vfs.FS) *State {
	t.Helper()
	s, err := OpenState(StateConfig{Dir: "history", FS: fs, Log: slog.New(slog.DiscardHandler), Fatal: func(err error) { panic(err) }})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestConversations(t *testing.T) {
	seen := map[hash]string{}
	for name, c := range map[string]hash{
		"alice, bob": conversation("t", "alice", store.Address{Name: "bob"}), "alic, ebob": conversation("t", "alic", store.Address{Name: "ebob"}),
		"another tenant": conversation("", "alice", store.Address{Name: "bob"}), "group": conversation("t", "bob", store.Address{Kind: wire.ToGroup, Name: "alice"}),
		"group of another tenant": conversation("ta", "bob", store.Address{Kind: wire.ToGroup, Name: "lice"}),
	} {
		if other, ok := seen[c]; ok {
			t.Errorf("%s is %s", name, other)
		}
		seen[c] = name
	}
	if conversation("t", "bob", store.Address{Name: "alice"}) != conversation("t", "alice", store.Address{Name: "bob"}) {
		t.Error("the direction matters")
	}
}

// entry is an entry of the log, which survives every crash.
type entry struct {
	at      time.Time
	ops     []store.Op
	answers []store.Answer // of the member that never crashed
}

// TestPowerCuts applies random ops at two members. The power of one of them is cut at random
// moments. After each cut that member goes on from its own index. In the end both must have given
// the same answers, and have the same rows.
func TestPowerCuts(t *testing.T) {
	seeds := *cutSeeds
	first := seed.Of(t)
	for i := range uint64(seeds) {
		seed := first + i
		t.Run(fmt.Sprint(seed), func(t *testing.T) { powerCuts(t, rand.New(rand.NewPCG(seed, 1))) })
	}
}

func powerCuts(t *testing.T, random *rand.Rand) {
	fs := vfs.NewCrashableMem()
	steady, cut := openState(t, vfs.NewMem()), openState(t, fs)
	nextOp := storetest.Chatter(random)
	var log []entry
	catchUp := func() {
		for i := int(cut.Index()); i < len(log); i++ {
			got, err := cut.Apply(uint64(i+1), log[i].at, log[i].ops)
			if err != nil {
				t.Fatal(err)
			}
			if !reflect.DeepEqual(got, log[i].answers) {
				t.Fatalf("entry %d is answered %+v, want %+v", i+1, got, log[i].answers)
			}
		}
	}
	for range 80 {
		e := entry{at: time.UnixMilli(random.Int64N(1 << 40))}
		for range 1 + random.IntN(20) {
			e.ops = append(e.ops, nextOp())
		}
		var err error
		if e.answers, err = steady.Apply(uint64(len(log)+1), e.at, e.ops); err != nil {
			t.Fatal(err)
		}
		log = append(log, e)
		catchUp()
		switch random.IntN(12) {
		case 0:
			if err := cut.Flush(); err != nil {
				t.Fatal(err)
			}
		case 1: // power
			after := fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: random.IntN(101), RNG: random})
			if err := cut.Close(); err != nil {
				t.Fatal(err)
			}
			fs = after
			cut = openState(t, fs)
			if cut.Index() > uint64(len(log)) {
				t.Fatalf("the state has entry %d of %d", cut.Index(), len(log))
			}
			catchUp()
		}
	}
	if again, err := cut.Apply(cut.Index(), time.Now(), log[0].ops); err != nil || again != nil {
		t.Errorf("an old entry is answered %+v, %v", again, err)
	}
	same(t, steady, cut)
	for _, s := range []*State{steady, cut} {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}
}

// same compares all rows of two members.
func same(t *testing.T, a, b *State) {
	t.Helper()
	of := func(s *State) *pebble.Iterator {
		it, err := s.db.NewIter(nil)
		if err != nil {
			t.Fatal(err)
		}
		return it
	}
	x, y := of(a), of(b)
	defer x.Close()
	defer y.Close()
	rows := 0
	for okX, okY := x.First(), y.First(); okX || okY; okX, okY = x.Next(), y.Next() {
		if !okX || !okY || !bytes.Equal(x.Key(), y.Key()) || !bytes.Equal(x.Value(), y.Value()) {
			t.Fatalf("row %d differs: %t %t", rows, okX, okY)
		}
		rows++
	}
	if rows < 100 {
		t.Errorf("only %d rows", rows)
	}
}

// A copy is marked with an entry that is not before its last one, although entries are applied
// while it is made. Otherwise its receiver would take itself for damaged after a restart.
func TestCopyWhileApplying(t *testing.T) {
	fs := vfs.NewMem()
	s := openState(t, fs)
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for i := uint64(1); ; i++ {
			select {
			case <-stop:
				return
			default:
			}
			if _, err := s.Apply(i, time.UnixMilli(1), []store.Op{{Kind: store.Send, From: "a", To: store.Address{Name: "b"}, Sender: 1, ID: i}}); err != nil {
				t.Error(err)
				return
			}
		}
	}()
	for i := range 20 {
		dir := fmt.Sprint("copy", i)
		index, err := s.copyTo(dir)
		if err != nil {
			t.Fatal(err)
		}
		c, err := OpenState(StateConfig{Dir: dir, FS: fs, Log: slog.New(slog.DiscardHandler), Fatal: func(err error) { panic(err) }})
		if err != nil {
			t.Fatal(err)
		}
		if c.Index() > index {
			t.Errorf("the copy has entry %d, and its mark is %d", c.Index(), index)
		}
		if err := c.Close(); err != nil {
			t.Fatal(err)
		}
	}
	close(stop)
	<-stopped
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}

// BenchmarkApply stores messages of 4,096 senders, 256 of them in each entry of the log.
func BenchmarkApply(b *testing.B) {
	s := openState(b, vfs.NewMem())
	defer s.Close()
	ids, payload := make([]uint64, 4096), make([]byte, 300)
	ops := make([]store.Op, 256)
	for entry := uint64(1); b.Loop(); entry++ {
		for i := range ops {
			n := (int(entry)*997 + i*31) % len(ids)
			ids[n]++
			ops[i] = store.Op{Kind: store.Send, From: fmt.Sprint("s", n), To: store.Address{Name: fmt.Sprint("r", n)}, Sender: uint64(n) * 1e9, ID: ids[n], Payload: payload}
		}
		if _, err := s.Apply(entry, time.Now(), ops); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N*len(ops)), "µs/message")
}

// TestDeletingFreesSpace: a full store gets space by deleting alone, without new messages. Its size
// is right after a restart.
func TestDeletingFreesSpace(t *testing.T) {
	files := vfs.NewMem()
	s := openState(t, files)
	apply := func(op store.Op) {
		t.Helper()
		if _, err := s.Apply(s.index+1, time.Now(), []store.Op{op}); err != nil {
			t.Fatal(err)
		}
	}
	bob, text := store.Address{Name: "bob"}, make([]byte, 1<<20)
	for id := range uint64(80) {
		_, _ = rand.NewChaCha8([32]byte{byte(id)}).Read(text) // never fails
		apply(store.Op{Kind: store.Send, From: "alice", To: bob, Sender: 1, ID: id + 1, Payload: text})
		if size := s.Size(); id == 0 && size < 1<<20 {
			t.Errorf("before a flush, 1 MiB counts as %d bytes", size)
		}
	}
	if err := errors.Join(s.Flush(), s.Close()); err != nil {
		t.Fatal(err)
	}
	s = openState(t, files)
	full := s.Size()
	if full < 80<<20 {
		t.Errorf("after a restart, 80 MiB count as %d bytes", full)
	}
	apply(store.Op{Kind: store.Forget, From: "alice", To: bob, Seq: 79})
	if err := s.Free(t.Context()); err != nil {
		t.Fatal(err)
	}
	wait.For(t, "a compaction", func() error {
		if size := s.Size(); size > full/4 {
			return fmt.Errorf("%d of %d bytes are left", size, full)
		}
		return nil
	})
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}

// TestForgottenHeads: a device gets a message whose head is no longer in memory. Here marks fill
// that memory, and their conversations have no recent change.
func TestForgottenHeads(t *testing.T) {
	s := openState(t, vfs.NewMem())
	defer s.Close()
	apply := func(op store.Op) {
		t.Helper()
		if _, err := s.Apply(s.index+1, time.Now(), []store.Op{op}); err != nil {
			t.Fatal(err)
		}
	}
	apply(store.Op{Kind: store.Send, From: "carol", To: store.Address{Name: "dave"}, Sender: 1, ID: 1})
	since := s.Last()
	apply(store.Op{Kind: store.Send, From: "alice", To: store.Address{Name: "bob"}, Sender: 2, ID: 1})
	for range 2 {
		for i := 0; len(s.heads.young) < mostHeads; i++ {
			s.heads.young[hash{byte(i), byte(i >> 8), byte(i >> 16)}] = store.Top{}
		}
		apply(store.Op{Kind: store.Read, From: "dave", To: store.Address{Name: "carol"}, Seq: 1})
	}
	if r, err := s.Ask(store.SyncQuery{User: "bob", Since: since, Limit: 10}, 0); err != nil || len(r.Changes) != 1 {
		t.Errorf("bob gets %+v, %v", r, err)
	}
}

func openDisk(b *testing.B, dir string) *State {
	s, err := OpenState(StateConfig{Dir: dir, FS: vfs.Default, Log: slog.New(slog.DiscardHandler), Fatal: func(err error) { panic(err) }})
	if err != nil {
		b.Fatal(err)
	}
	return s
}

// BenchmarkUsersAway reports how much memory a user takes who is away and has a message and a mark.
// The first 100,000 users fill the caches, and the next 300,000 are measured.
func BenchmarkUsersAway(b *testing.B) {
	s := openDisk(b, b.TempDir())
	defer s.Close()
	id := 0
	come := func(users int) uint64 {
		for range users / 1000 {
			var ops []store.Op
			for range 1000 {
				id++
				user := fmt.Sprint("u", id)
				ops = append(ops, store.Op{Kind: store.Send, From: "news", To: store.Address{Name: user}, Sender: 1, ID: uint64(id), Payload: make([]byte, 50)},
					store.Op{Kind: store.Read, From: user, To: store.Address{Name: "news"}, Seq: 1})
			}
			if _, err := s.Apply(s.index+1, time.Now(), ops); err != nil {
				b.Fatal(err)
			}
		}
		if err := s.Flush(); err != nil {
			b.Fatal(err)
		}
		runtime.GC()
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return m.HeapAlloc
	}
	before := come(100_000)
	for b.Loop() {
		after := come(300_000)
		b.ReportMetric((float64(after)-float64(before))/300_000, "bytes/user")
		before = after
	}
}

// BenchmarkComeBack: a device comes back to 1,000 conversations, 20 of them changed. The first
// answer after a restart reads the disk.
func BenchmarkComeBack(b *testing.B) {
	dir := b.TempDir()
	s := openDisk(b, dir)
	id, since := uint64(0), store.At(0)
	say := func(conversations int) {
		ops := make([]store.Op, conversations)
		for i := range ops {
			id++
			ops[i] = store.Op{Kind: store.Send, From: fmt.Sprint("s", i), To: store.Address{Name: "bob"}, Sender: uint64(i + 1), ID: id, Payload: make([]byte, 300)}
		}
		if _, err := s.Apply(s.index+1, time.Now(), ops); err != nil {
			b.Fatal(err)
		}
	}
	for range 100 {
		say(1000)
	}
	since = s.Last()
	say(20)
	if err := errors.Join(s.Flush(), s.Close()); err != nil {
		b.Fatal(err)
	}
	s = openDisk(b, dir)
	defer s.Close()
	ask := func() {
		r, err := s.Ask(store.SyncQuery{User: "bob", Since: since, Limit: 100, Groups: true}, 0)
		if err != nil || len(r.Heads) != 20 || len(r.Changes) != 20 {
			b.Fatal(len(r.Heads), len(r.Changes), err)
		}
	}
	began := time.Now()
	ask()
	first := time.Since(began)
	for b.Loop() {
		ask()
	}
	b.ReportMetric(float64(first.Microseconds())/1e3, "ms/first")
}
