package raftgroup

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/hashicorp/raft"

	"imroute/testdata/kit/wait"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// tailRig is a log of one segment, with one entry in each write.
type tailRig struct {
	dir, file string
	content   []byte
	ends      [][]byte // the file endFile after each number of entries
}

const tailEntries = 5

var tailConfig = Config{SegmentBytes: smallSegment}.withDefaults()

func newTailRig(t testing.TB) *tailRig {
	r := &tailRig{dir: t.TempDir(), ends: [][]byte{nil}}
	log, err := openSegments(r.dir, tailConfig)
	must(t, err)
	for i := range uint64(tailEntries) {
		must(t, log.StoreLog(seal(&raft.Log{Index: i + 1, Term: 1, Data: []byte("an order")})))
		end, err := os.ReadFile(filepath.Join(r.dir, endFile))
		must(t, err)
		r.ends = append(r.ends, end)
	}
	must(t, log.Close())
	files, _ := filepath.Glob(filepath.Join(r.dir, segmentsDir, "*"))
	r.file = files[0]
	r.content, err = os.ReadFile(r.file)
	must(t, err)
	return r
}

// open returns the last entry of a log with this segment, whose end was recorded up to an entry.
// A refusal must leave the segment as it is.
func (r *tailRig) open(t *testing.T, content []byte, recorded int) (uint64, error) {
	must(t, os.WriteFile(filepath.Join(r.dir, endFile), r.ends[recorded], 0o600))
	must(t, os.WriteFile(r.file, content, 0o600))
	if content == nil {
		must(t, os.Remove(r.file))
	}
	log, err := openSegments(r.dir, tailConfig)
	if err != nil {
		if now, _ := os.ReadFile(r.file); !bytes.Equal(now, content) || !errors.Is(err, ErrDamaged) {
			t.Fatalf("the file was changed, or this is no damage: %v", err)
		}
		return 0, err
	}
	defer log.Close()
	return log.LastIndex()
}

func TestDamagedTailLosesNoEntry(t *testing.T) {
	r := newTailRig(t)
	check := func(what string, content []byte, recorded int) {
		if last, err := r.open(t, content, recorded); err == nil && last != tailEntries {
			t.Errorf("%s, end recorded at %d: the log opens with %d entries", what, recorded, last)
		}
	}
	lastWrite := endOfEntries(r.content, tailEntries-1)
	for at := 0; at < endOfEntries(r.content, tailEntries); at += 4 {
		flipped := bytes.Clone(r.content)
		flipped[at] ^= 1
		check(fmt.Sprint("a flip at ", at), flipped, tailEntries)
		check(fmt.Sprint("a cut at ", at), r.content[:at], 1)
		if at < lastWrite {
			check(fmt.Sprint("a flip at ", at), flipped, 0)
		}
	}
	check("zeros", make([]byte, smallSegment), 1)
	check("no file", nil, 1)
}

func TestTornWriteIsNoDamage(t *testing.T) {
	r := newTailRig(t)
	for _, whole := range []uint64{0, tailEntries - 1} {
		from, to := endOfEntries(r.content, whole), endOfEntries(r.content, whole+1)
		for at := from + frameHeader; at < to; at += frameHeader {
			for _, lost := range [][2]int{{from, at}, {at, to}} {
				torn := slices.Concat(r.content[:to], make([]byte, smallSegment-to))
				clear(torn[lost[0]:lost[1]])
				if last, err := r.open(t, torn, int(whole)); err != nil || last != whole {
					t.Errorf("without the bytes %v: %d entries, %v", lost, last, err)
				}
				if now, _ := os.ReadFile(r.file); len(bytes.TrimRight(now, "\x00")) > from {
					t.Errorf("without the bytes %v: the rest of the write stays", lost)
				}
			}
		}
	}
	for _, unfinished := range [][]byte{nil, {}} {
		if _, err := r.open(t, unfinished, 0); err != nil {
			t.Errorf("a segment that was being created: %v", err)
		}
	}
}

func FuzzSegmentTail(f *testing.F) {
	f.Add(newTailRig(f).content[:512], uint64(2))
	f.Fuzz(func(_ *testing.T, b []byte, entries uint64) {
		hasLaterWrite(b[endOfEntries(b, entries):], entries)
	})
}

func TestSegmentsOutliveTheirList(t *testing.T) {
	r := newTailRig(t)
	must(t, os.Remove(r.file))
	r.file = filepath.Join(r.dir, segmentsDir, "00000000000000000009-0000000000000009.wal")
	must(t, os.Remove(filepath.Join(r.dir, boltFile)))
	if _, err := r.open(t, r.content, 0); err == nil {
		t.Error("the log opens")
	}
}

func TestBoltForgetsNothing(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, boltFile)
	n := single(t, dir)
	mustPropose(t, n, 1)
	older, err := os.ReadFile(file)
	must(t, err)
	mustPropose(t, n, 2)
	must(t, n.Close())
	must(t, os.WriteFile(file, older, 0o600))
	refused(t, dir, "older pages")

	for from, to := range map[string]string{
		keyVote: "Votd", bucketLog: "logr",
		"\x02\x00\x03\x00\x00\x00\x00\x00": "\x02\x00\x02\x00\x00\x00\x00\x00", // the count of a leaf
	} {
		must(t, os.WriteFile(filepath.Join(dir, endFile), nil, 0o600))
		must(t, os.WriteFile(file, bytes.ReplaceAll(older, []byte(from), []byte(to)), 0o600))
		refused(t, dir, fmt.Sprintf("%q", to))
	}
}

// A state in memory replaces damaged entries and snapshots.
func TestCheckRepairs(t *testing.T) {
	dir := t.TempDir()
	n := single(t, dir)
	unpaced := func(int) error { return nil }
	repairs := func() {
		t.Helper()
		if err := n.check(unpaced); !errors.Is(err, ErrDamaged) {
			t.Fatalf("the check returns %v", err)
		}
		must(t, n.Check(within(t), unpaced))
	}
	_, index := mustPropose(t, n, 1)
	mustPropose(t, n, 2)
	must(t, n.check(unpaced))
	must(t, n.disk.db.StoreLog(&raft.Log{Index: index})) // without a checksum
	repairs()
	must(t, os.Truncate(filepath.Join(n.snaps.dir, n.snaps.last().ID+snapSuffix), 10))
	repairs()
	must(t, n.Close())
	n = open(t, newHub(), 1, dir)
	waitLeads(t, n)
	if sum, _ := mustPropose(t, n, 4); sum != 7 {
		t.Errorf("the sum is %d", sum)
	}
}

func TestNoVoteBelowFloor(t *testing.T) {
	dir := t.TempDir()
	must(t, single(t, dir).Close())
	for _, floor := range []uint64{100, 0} { // the folder remembers it
		n := open(t, newHub(), 1, dir, func(c *Config) { c.VoteFloor = floor })
		term := n.Term()
		wait.Until(t, "two elections", func() bool { return n.IsLeader() || n.Term() >= term+2 })
		if n.IsLeader() {
			t.Error("the member leads on the strength of an old configuration")
		}
		must(t, n.Close())
	}
}
